-- See `Fingerprint`. It counts while `derived_at_ms` equals `stored_at_ms`.
ALTER TABLE items ADD COLUMN fingerprint INTEGER;

-- `search_text` has the words before a mark, and the amounts after it. That of an earlier release is all words. A new
-- price changes only the small index of the amounts.
DROP TRIGGER items_text_insert;
DROP TRIGGER items_text_update;
DROP TRIGGER items_text_delete;
ALTER TABLE items_text RENAME TO items_text_words;
CREATE VIRTUAL TABLE items_text_amounts USING fts5 (amounts, content = '', columnsize = 0, tokenize = 'trigram');
INSERT INTO items_text_amounts (rowid, amounts) SELECT number, '' FROM items;

CREATE TRIGGER items_text_insert AFTER INSERT ON items
BEGIN
    INSERT INTO items_text_words (rowid, search_text, names) VALUES (NEW.number,
        substr(NEW.search_text, 1, instr(NEW.search_text || char(11, 12, 11), char(11, 12, 11)) - 1),
        (SELECT char(10) || group_concat(key, char(10)) || char(10) FROM json_each(NEW.fields)));
    INSERT INTO items_text_amounts (rowid, amounts) VALUES (NEW.number,
        substr(NEW.search_text, instr(NEW.search_text || char(11, 12, 11), char(11, 12, 11)) + 3));
END;
CREATE TRIGGER items_text_delete AFTER DELETE ON items
BEGIN
    INSERT INTO items_text_words (items_text_words, rowid, search_text, names) VALUES ('delete', OLD.number,
        substr(OLD.search_text, 1, instr(OLD.search_text || char(11, 12, 11), char(11, 12, 11)) - 1),
        (SELECT char(10) || group_concat(key, char(10)) || char(10) FROM json_each(OLD.fields)));
    INSERT INTO items_text_amounts (items_text_amounts, rowid, amounts) VALUES ('delete', OLD.number,
        substr(OLD.search_text, instr(OLD.search_text || char(11, 12, 11), char(11, 12, 11)) + 3));
END;
CREATE TRIGGER items_text_words_update AFTER UPDATE OF search_text, fields ON items
WHEN substr(NEW.search_text, 1, instr(NEW.search_text || char(11, 12, 11), char(11, 12, 11)) - 1)
    <> substr(OLD.search_text, 1, instr(OLD.search_text || char(11, 12, 11), char(11, 12, 11)) - 1)
    OR (SELECT char(10) || group_concat(key, char(10)) || char(10) FROM json_each(NEW.fields))
    IS NOT (SELECT char(10) || group_concat(key, char(10)) || char(10) FROM json_each(OLD.fields))
BEGIN
    INSERT INTO items_text_words (items_text_words, rowid, search_text, names) VALUES ('delete', OLD.number,
        substr(OLD.search_text, 1, instr(OLD.search_text || char(11, 12, 11), char(11, 12, 11)) - 1),
        (SELECT char(10) || group_concat(key, char(10)) || char(10) FROM json_each(OLD.fields)));
    INSERT INTO items_text_words (rowid, search_text, names) VALUES (NEW.number,
        substr(NEW.search_text, 1, instr(NEW.search_text || char(11, 12, 11), char(11, 12, 11)) - 1),
        (SELECT char(10) || group_concat(key, char(10)) || char(10) FROM json_each(NEW.fields)));
END;
CREATE TRIGGER items_text_amounts_update AFTER UPDATE OF search_text ON items WHEN NEW.search_text <> OLD.search_text
BEGIN
    INSERT INTO items_text_amounts (items_text_amounts, rowid, amounts) VALUES ('delete', OLD.number,
        substr(OLD.search_text, instr(OLD.search_text || char(11, 12, 11), char(11, 12, 11)) + 3));
    INSERT INTO items_text_amounts (rowid, amounts) VALUES (NEW.number,
        substr(NEW.search_text, instr(NEW.search_text || char(11, 12, 11), char(11, 12, 11)) + 3));
END;

-- Earlier releases ask `items_text MATCH …` for candidates, and would miss the amounts. This gives them all items, which
-- they then compare themselves. The column `rank` of FTS5 takes any MATCH without choosing rows.
CREATE VIRTUAL TABLE items_text_any USING fts5 (text, content = '');
INSERT INTO items_text_any (rowid, text) VALUES (1, 'any');
CREATE VIEW items_text AS SELECT number AS rowid, rank AS items_text FROM items_text_any CROSS JOIN items;

-- A row with a title is packed: see `PackedChange`. The others have all of their JSON in `detail`.
ALTER TABLE changes RENAME TO changes_packed;
ALTER TABLE changes_packed ADD COLUMN old_at_ms INTEGER;
ALTER TABLE changes_packed ADD COLUMN title TEXT;
ALTER TABLE changes_packed ADD COLUMN url TEXT;
ALTER TABLE changes_packed ADD COLUMN amount TEXT;
ALTER TABLE changes_packed ADD COLUMN old_amount TEXT;
ALTER TABLE changes_packed ADD COLUMN currency TEXT;
ALTER TABLE changes_packed ADD COLUMN price_field TEXT;
ALTER TABLE changes_packed ADD COLUMN other_fields TEXT;
ALTER TABLE changes_packed ADD COLUMN stock TEXT;

-- Each index ends with the id anyway.
DROP INDEX changes_by_item;
DROP INDEX changes_by_site;
DROP INDEX changes_by_kind;
CREATE INDEX changes_by_item ON changes_packed (item_id);
CREATE INDEX changes_by_site ON changes_packed (site, kind);
CREATE INDEX changes_by_kind ON changes_packed (kind);

-- All releases read this, and earlier ones also write it.
CREATE VIEW changes AS
SELECT id, kind, item_id, site, at_ms, stored_at_ms, CASE WHEN title IS NULL THEN detail ELSE
    '{"title":' || json_quote(title) || ',"url":' || json_quote(url) || ',"fields":{'
    || iif(price_field IS NULL, COALESCE(other_fields, ''), json_quote(price_field) || ':{'
        || COALESCE('"old":' || old_price || ',', '') || '"new":' || price || '}' || COALESCE(',' || other_fields, ''))
    || '}' || COALESCE(',"price":' || price, '') || COALESCE(',"old_price":' || old_price, '')
    || COALESCE(',"stock":"' || stock || '","old_stock":"' || stock || '"', '')
    || COALESCE(',"old_at_ms":' || old_at_ms, '') || detail || '}' END AS detail
FROM (
    SELECT *, iif(amount IS NULL, NULL, json_object('amount', amount, 'currency', currency)) AS price,
        iif(old_amount IS NULL, NULL, json_object('amount', old_amount, 'currency', currency)) AS old_price
    FROM changes_packed
);

CREATE TRIGGER insert_whole INSTEAD OF INSERT ON changes
BEGIN
    INSERT INTO changes_packed (id, kind, item_id, site, at_ms, stored_at_ms, detail)
    VALUES (NEW.id, NEW.kind, NEW.item_id, NEW.site, NEW.at_ms, NEW.stored_at_ms, NEW.detail);
END;
CREATE TRIGGER delete_packed INSTEAD OF DELETE ON changes
BEGIN
    DELETE FROM changes_packed WHERE id = OLD.id;
END;
