-- Each version of a file that belongs to a feed. `PriceList` describes the columns.
CREATE TABLE price_lists (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    feed TEXT NOT NULL,
    path TEXT NOT NULL,
    sha256 TEXT NOT NULL,
    modified_at_ms INTEGER NOT NULL,
    arrived_at_ms INTEGER NOT NULL,
    state TEXT NOT NULL DEFAULT 'waiting',
    attempts INTEGER NOT NULL DEFAULT 0,
    started_at_ms INTEGER NOT NULL DEFAULT 0,
    stored_row INTEGER NOT NULL DEFAULT 0,
    -- JSON.
    settings TEXT NOT NULL,
    effect TEXT NOT NULL DEFAULT '{}',
    report TEXT NOT NULL DEFAULT '{}',
    UNIQUE (feed, modified_at_ms, sha256, path)
) STRICT;
CREATE INDEX price_lists_by_content ON price_lists (sha256);
CREATE INDEX price_lists_by_state ON price_lists (state, feed, modified_at_ms);

CREATE TRIGGER guard_price_lists_insert BEFORE INSERT ON price_lists WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on price_lists without the current token');
END;
CREATE TRIGGER guard_price_lists_update BEFORE UPDATE ON price_lists WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on price_lists without the current token');
END;
CREATE TRIGGER guard_price_lists_delete BEFORE DELETE ON price_lists WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on price_lists without the current token');
END;

-- The GTIN with 14 digits, by which offers of one product are found.
ALTER TABLE items ADD COLUMN gtin TEXT;
CREATE INDEX items_by_gtin ON items (gtin) WHERE gtin IS NOT NULL AND gone_at_ms IS NULL;
