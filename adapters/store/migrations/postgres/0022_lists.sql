-- Lists of items are merged from one range of an index for each site. Present and gone items have separate indexes, so
-- that a list without gone items reads none, and an item is in only one index of each order.
CREATE INDEX items_present_by_time ON items (site, stored_at_ms, id) WHERE gone_at_ms IS NULL;
CREATE INDEX items_present_by_title ON items (site, sort_title, id)
    WHERE gone_at_ms IS NULL AND sort_title IS NOT NULL;
CREATE INDEX items_gone_by_title ON items (site, sort_title, id)
    WHERE gone_at_ms IS NOT NULL AND sort_title IS NOT NULL;
CREATE INDEX items_present_by_price ON items (site, price_currency, price_micros, id)
    WHERE gone_at_ms IS NULL AND price_micros IS NOT NULL;
CREATE INDEX items_gone_by_price ON items (site, price_currency, price_micros, id)
    WHERE gone_at_ms IS NOT NULL AND price_micros IS NOT NULL;
CREATE INDEX items_present_by_change ON items (site, price_change, id)
    WHERE gone_at_ms IS NULL AND price_micros IS NOT NULL AND price_change IS NOT NULL;
CREATE INDEX items_gone_by_change ON items (site, price_change, id)
    WHERE gone_at_ms IS NOT NULL AND price_micros IS NOT NULL AND price_change IS NOT NULL;

-- The largest falls of each hour.
CREATE INDEX items_fallen ON items ((price_changed_at_ms / 3600000), price_change, id)
    WHERE gone_at_ms IS NULL AND price_micros IS NOT NULL AND price_change < 0;
CREATE INDEX items_fallen_by_site ON items (site, (price_changed_at_ms / 3600000), price_change, id)
    WHERE gone_at_ms IS NULL AND price_micros IS NOT NULL AND price_change < 0;

-- The scraper's reports are listed apart from other files. They are told by their names.
CREATE INDEX files_by_kind ON files (
    (CAST(path ~ '-[0-9]{8}T[0-9]{6}Z-[0-9a-f]{8}(-part[0-9]{3}of[0-9]{3})?[.](csv|json)$' AS INTEGER)),
    stored_at_ms, sha256);
CREATE INDEX file_ledger_by_kind ON file_ledger (
    (CAST(path ~ '-[0-9]{8}T[0-9]{6}Z-[0-9a-f]{8}(-part[0-9]{3}of[0-9]{3})?[.](csv|json)$' AS INTEGER)),
    stored_at_ms);

-- Collects the statistics of the indexed expressions.
ANALYZE items, files, file_ledger;
