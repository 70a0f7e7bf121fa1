-- Fills the tables with $ROWS items, ten changes for each, and a report for every ten items. The site `tiny` has the
-- oldest rows, and the latest fifth of the items is gone, so that a list that lacks an index has far to read.
TRUNCATE items, search_segments, search_parts, changes_packed, sites, files, file_ledger;

CREATE TEMPORARY TABLE made ON COMMIT DROP AS
SELECT n, left(encode(sha256(n::TEXT::BYTEA), 'hex'), 16) AS id,
    CASE WHEN n <= 60 THEN 'tiny' WHEN n % 10 = 0 THEN 'other' ELSE 'shop' END AS site,
    CASE WHEN n % 7 = 0 THEN 'USD' ELSE 'EUR' END AS currency,
    100 + abs(hashint8(n::BIGINT * 3)) % 900 AS amount,
    CASE WHEN n % 2 = 0 THEN 100 + abs(hashint8(n::BIGINT * 5)) % 900 END AS old_amount,
    (EXTRACT(EPOCH FROM now()) * 1000)::BIGINT AS now_ms
FROM generate_series(1, $ROWS) AS n;

INSERT INTO items (id, site, url, title, fields, search_text, scraped_at_ms, first_stored_at_ms, stored_at_ms, term,
    revision, summarized_at_ms, derived_at_ms, gone_at_ms, sort_title, price_currency, price_micros, old_price, price_changed_at_ms,
    price_change)
SELECT id, site, 'http://shop/products/' || n, 'Product ' || n,
    jsonb_build_object('category', 'Lamps', 'serial', 'serial-' || n, 'availability', 'in_stock',
        'price', jsonb_build_object('amount', amount::TEXT, 'currency', currency))
        || CASE n WHEN $ONE THEN '{"odd one": true}'::JSONB ELSE '{}'::JSONB END,
    'product ' || n || E'\nlamps\nserial-' || n || CASE n WHEN $ONE THEN E'\nzeppelin' ELSE '' END
        || CASE hashint4(n) % 100 WHEN 0 THEN E'\nairship' ELSE '' END || E'\n' || amount,
    n, n, n, 1, 1, n, n, CASE WHEN n > $ROWS * 0.8 THEN now_ms END, 'product ' || n, currency, amount * 1000000,
    '{"amount":"' || old_amount || '","currency":"' || currency || '"}',
    CASE WHEN old_amount IS NOT NULL THEN now_ms - n % 337 * 3600000::BIGINT END,
    (amount - old_amount) * 10000 / old_amount
FROM made ORDER BY n;

INSERT INTO changes_packed (id, kind, item_id, site, at_ms, stored_at_ms, title, url, amount, old_amount, currency, detail)
SELECT ROW_NUMBER() OVER (ORDER BY site <> 'tiny', round, id),
    CASE WHEN round = 1 THEN 'new' WHEN round = 2 AND n <= 60 THEN 'gone' ELSE 'changed' END,
    id, site, now_ms - (11 - round) * 86400000, now_ms,
    'Product ' || n, 'http://shop/products/' || n, amount + 10 - round, amount + 11 - round, currency, ''
FROM made, generate_series(1, 10) AS round;
UPDATE change_ids SET last = $ROWS * 10, deleted = 0;

INSERT INTO sites (name, started_at_ms, stored_at_ms, result_started_at_ms, result, digested)
SELECT DISTINCT site, now_ms, now_ms, now_ms, '{"complete":true}', $ROWS * 10 FROM made;

INSERT INTO files (sha256, path, size, content_type, modified_at_ms, stored_at_ms, term, content)
SELECT id, CASE WHEN n <= 10 THEN '/list-' || n ELSE '/shop-20270115T080000Z-' || left(id, 8) END || '.csv', 0,
    'text/csv', n, now_ms - $ROWS + n, 1, ''
FROM made WHERE n <= $ROWS / 10;
INSERT INTO file_ledger (path, size, modified_at_ms, sha256, stored_at_ms, term)
SELECT path, size, modified_at_ms, sha256, stored_at_ms, term FROM files;
