-- The history of items. Ids rise in the order of the commits, without gaps: see `change_ids`.
CREATE TABLE changes (
    id INTEGER PRIMARY KEY,
    kind TEXT NOT NULL,
    item_id TEXT NOT NULL,
    site TEXT NOT NULL,
    at_ms INTEGER NOT NULL,
    stored_at_ms INTEGER NOT NULL,
    -- `ChangedValues`, as JSON.
    detail TEXT NOT NULL
) STRICT;

-- The prices in the inbox become the first changes.
INSERT INTO changes (id, kind, item_id, site, at_ms, stored_at_ms, detail)
SELECT ROW_NUMBER() OVER (ORDER BY prices.at_ms, item_id, message_id),
    CASE WHEN old_price IS NULL AND prices.stored_at_ms = first_stored_at_ms THEN 'new' ELSE 'changed' END,
    item_id, site, prices.at_ms, prices.stored_at_ms,
    json_object('title', title, 'url', url, 'price', json(price), 'old_price', json(old_price),
        'fields', json_object('price', json_object('old', json(old_price), 'new', json(price))))
FROM (
    SELECT message_id, item_id, scraped_at_ms AS at_ms, stored_at_ms, price,
        LAG(price) OVER (PARTITION BY item_id ORDER BY scraped_at_ms, message_id) AS old_price
    FROM inbox WHERE price IS NOT NULL AND scraped_at_ms IS NOT NULL
) AS prices JOIN items ON items.id = item_id
WHERE old_price IS NULL OR old_price <> price;

CREATE INDEX changes_by_item ON changes (item_id, id);
CREATE INDEX changes_by_site ON changes (site, kind, id);
CREATE INDEX changes_by_kind ON changes (kind, id);

-- One row. A transaction locks it before it reads the items that it changes, and holds the lock until it commits. So a
-- reader that sees an id sees all lower ones.
CREATE TABLE change_ids (
    last INTEGER NOT NULL,
    -- Retention has deleted the changes up to this id.
    deleted INTEGER NOT NULL,
    -- The changes up to this id have come from the inbox. No digest reports them.
    imported INTEGER NOT NULL
) STRICT;
INSERT INTO change_ids (last, deleted, imported) SELECT COALESCE(MAX(id), 0), 0, COALESCE(MAX(id), 0) FROM changes;

-- When the item was found to be gone, by the scraper's clock.
ALTER TABLE items ADD COLUMN gone_at_ms INTEGER;
-- The start of the title, in lower case and without accents.
ALTER TABLE items ADD COLUMN sort_title TEXT;
-- The price, with its amount in millionths.
ALTER TABLE items ADD COLUMN price_currency TEXT;
ALTER TABLE items ADD COLUMN price_micros INTEGER;
-- The last price that differs from the present one, as JSON; when it ended; and the change in hundredths of a percent,
-- if the two can be compared.
ALTER TABLE items ADD COLUMN old_price TEXT;
ALTER TABLE items ADD COLUMN price_changed_at_ms INTEGER;
ALTER TABLE items ADD COLUMN price_change INTEGER;
-- The last price and stock that the item has shown, as JSON, while it shows none.
ALTER TABLE items ADD COLUMN last_known TEXT;
-- Equals `stored_at_ms` while the columns above and `search_text` are current. Earlier releases leave them as they are,
-- and the leader catches up.
ALTER TABLE items ADD COLUMN summarized_at_ms INTEGER;
CREATE INDEX items_to_summarize ON items (id) WHERE summarized_at_ms IS NULL OR summarized_at_ms <> stored_at_ms;

-- The sites whose runs a scraper reports.
CREATE TABLE sites (
    name TEXT PRIMARY KEY,
    -- Start of the latest run, by the scraper's clock. It is in progress if this is after `result_started_at_ms`.
    started_at_ms INTEGER NOT NULL,
    -- When the latest message was stored.
    stored_at_ms INTEGER NOT NULL,
    -- The latest run that has ended: its start, and its `RunResult` as JSON.
    result_started_at_ms INTEGER,
    result TEXT,
    -- Whether a run that brought items has ended.
    is_known INTEGER NOT NULL DEFAULT 0,
    -- Digests cover the changes up to this id. The next one is written by `digest_due_at_ms`.
    digested INTEGER NOT NULL,
    digest_due_at_ms INTEGER
) STRICT;

-- Alerts that users have set on the page of an item.
CREATE TABLE watches (
    item_id TEXT NOT NULL,
    recipient TEXT NOT NULL,
    -- Money, as JSON.
    price_below TEXT,
    back_in_stock INTEGER NOT NULL,
    PRIMARY KEY (item_id, recipient)
) STRICT;

-- The first stage of the outbox: alerts, written with their changes. The leader bundles those of a channel into a row of
-- `mails`, and deletes them in the same transaction.
CREATE TABLE alerts (
    -- Name and recipients of the rule, as JSON, so that an alert outlives its rule; and a hash of them.
    channel TEXT NOT NULL,
    channel_hash TEXT NOT NULL,
    change_id INTEGER NOT NULL,
    -- The events that the rule has found, as JSON.
    events TEXT NOT NULL,
    -- The site whose first run must end before the alert is sent; empty otherwise.
    held_for TEXT NOT NULL,
    due_at_ms INTEGER NOT NULL,
    PRIMARY KEY (channel_hash, change_id)
) STRICT;
CREATE INDEX alerts_due ON alerts (held_for, due_at_ms);

-- A mail with its own recipients, one on each line, or its own HTML. With a `webhook`, the body is JSON for that URL.
ALTER TABLE mails ADD COLUMN recipients TEXT;
ALTER TABLE mails ADD COLUMN html TEXT;
ALTER TABLE mails ADD COLUMN webhook TEXT;

CREATE TRIGGER guard_changes_insert BEFORE INSERT ON changes WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on changes without the current token');
END;
CREATE TRIGGER guard_changes_update BEFORE UPDATE ON changes WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on changes without the current token');
END;
CREATE TRIGGER guard_changes_delete BEFORE DELETE ON changes WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on changes without the current token');
END;

CREATE TRIGGER guard_change_ids_insert BEFORE INSERT ON change_ids WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on change_ids without the current token');
END;
CREATE TRIGGER guard_change_ids_update BEFORE UPDATE ON change_ids WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on change_ids without the current token');
END;
CREATE TRIGGER guard_change_ids_delete BEFORE DELETE ON change_ids WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on change_ids without the current token');
END;

CREATE TRIGGER guard_sites_insert BEFORE INSERT ON sites WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on sites without the current token');
END;
CREATE TRIGGER guard_sites_update BEFORE UPDATE ON sites WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on sites without the current token');
END;
CREATE TRIGGER guard_sites_delete BEFORE DELETE ON sites WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on sites without the current token');
END;

CREATE TRIGGER guard_watches_insert BEFORE INSERT ON watches WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on watches without the current token');
END;
CREATE TRIGGER guard_watches_update BEFORE UPDATE ON watches WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on watches without the current token');
END;
CREATE TRIGGER guard_watches_delete BEFORE DELETE ON watches WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on watches without the current token');
END;

CREATE TRIGGER guard_alerts_insert BEFORE INSERT ON alerts WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on alerts without the current token');
END;
CREATE TRIGGER guard_alerts_update BEFORE UPDATE ON alerts WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on alerts without the current token');
END;
CREATE TRIGGER guard_alerts_delete BEFORE DELETE ON alerts WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on alerts without the current token');
END;
