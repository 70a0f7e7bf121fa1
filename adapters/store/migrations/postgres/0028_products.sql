-- Writers lock this table before the items. Another order would end in a deadlock with them.
LOCK TABLE change_ids;

-- The brand with the manufacturer's number, and whether the item can be bought.
ALTER TABLE items ADD COLUMN mpn TEXT COLLATE "C";
ALTER TABLE items ADD COLUMN stock TEXT;
CREATE INDEX items_by_mpn ON items (mpn, id) WHERE mpn IS NOT NULL AND gone_at_ms IS NULL;

-- Equals `stored_at_ms` while the columns from here on are current. Earlier releases leave them as they are, and the
-- leader catches up.
ALTER TABLE items ADD COLUMN derived_at_ms BIGINT;
CREATE INDEX items_to_derive ON items (id) WHERE derived_at_ms IS NULL OR derived_at_ms <> stored_at_ms;

-- The items that users have joined or parted, each with the key of its product.
CREATE TABLE matches (
    item_id TEXT COLLATE "C" PRIMARY KEY,
    product TEXT COLLATE "C" NOT NULL
);
CREATE INDEX matches_by_product ON matches (product);

-- Rises when items get another product or site without a change.
ALTER TABLE change_ids ADD COLUMN regrouped BIGINT NOT NULL DEFAULT 0;

-- The lower, the better the news.
ALTER TABLE alerts ADD COLUMN rank BIGINT NOT NULL DEFAULT 0;

-- Until this time, no request goes to the `webhook` of this row.
ALTER TABLE mails ADD COLUMN paused_until_ms BIGINT;
CREATE INDEX mails_pausing ON mails (paused_until_ms) WHERE paused_until_ms IS NOT NULL;

CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON matches
    EXECUTE FUNCTION refuse_writes_without_current_token();
