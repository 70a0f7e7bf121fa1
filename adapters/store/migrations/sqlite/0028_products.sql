-- The brand with the manufacturer's number, and whether the item can be bought.
ALTER TABLE items ADD COLUMN mpn TEXT;
ALTER TABLE items ADD COLUMN stock TEXT;
CREATE INDEX items_by_mpn ON items (mpn, id) WHERE mpn IS NOT NULL AND gone_at_ms IS NULL;

-- Equals `stored_at_ms` while the columns from here on are current. Earlier releases leave them as they are, and the
-- leader catches up.
ALTER TABLE items ADD COLUMN derived_at_ms INTEGER;
CREATE INDEX items_to_derive ON items (id) WHERE derived_at_ms IS NULL OR derived_at_ms <> stored_at_ms;

-- The items that users have joined or parted, each with the key of its product.
CREATE TABLE matches (
    item_id TEXT PRIMARY KEY,
    product TEXT NOT NULL
) STRICT;
CREATE INDEX matches_by_product ON matches (product);

-- Rises when items get another product or site without a change.
ALTER TABLE change_ids ADD COLUMN regrouped INTEGER NOT NULL DEFAULT 0;

-- The lower, the better the news.
ALTER TABLE alerts ADD COLUMN rank INTEGER NOT NULL DEFAULT 0;

-- Until this time, no request goes to the `webhook` of this row.
ALTER TABLE mails ADD COLUMN paused_until_ms INTEGER;
CREATE INDEX mails_pausing ON mails (paused_until_ms) WHERE paused_until_ms IS NOT NULL;

CREATE TRIGGER guard_matches_insert BEFORE INSERT ON matches WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on matches without the current token');
END;
CREATE TRIGGER guard_matches_update BEFORE UPDATE ON matches WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on matches without the current token');
END;
CREATE TRIGGER guard_matches_delete BEFORE DELETE ON matches WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on matches without the current token');
END;
