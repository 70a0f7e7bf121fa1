-- See `Fingerprint`. It counts while `derived_at_ms` equals `stored_at_ms`.
ALTER TABLE items ADD COLUMN fingerprint BIGINT;

-- Each update of an item adds it to all indexes of its table. So the large ones are on another, which a new price leaves
-- alone. `search_text` has the words before a mark, and the amounts after it. That of an earlier release is all words.
CREATE TABLE item_texts (
    id TEXT COLLATE "C" PRIMARY KEY,
    words TEXT NOT NULL,
    names JSONB NOT NULL
);
INSERT INTO item_texts SELECT id, E'\n' || split_part(search_text, E'\x0b\x0c\x0b', 1) || E'\n',
    jsonb_path_query_array(fields, '$.keyvalue().key') FROM items;
DROP INDEX items_by_text, items_by_field;
CREATE INDEX items_by_text ON item_texts USING gin (words gin_trgm_ops);
CREATE INDEX items_by_field ON item_texts USING gin (names);
CREATE INDEX items_by_amounts ON items USING gin (split_part(search_text, E'\x0b\x0c\x0b', 2) gin_trgm_ops);

CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON item_texts
    EXECUTE FUNCTION refuse_writes_without_current_token();

-- Triggers keep that table current, also for earlier releases. The row of a deleted item may stay: it matches nothing.
CREATE FUNCTION add_item_texts() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO item_texts SELECT id, E'\n' || split_part(search_text, E'\x0b\x0c\x0b', 1) || E'\n',
        jsonb_path_query_array(fields, '$.keyvalue().key') FROM added
    ON CONFLICT (id) DO UPDATE SET words = excluded.words, names = excluded.names;
    RETURN NULL;
END
$$;
CREATE TRIGGER add_texts AFTER INSERT ON items REFERENCING NEW TABLE AS added EXECUTE FUNCTION add_item_texts();

CREATE FUNCTION renew_item_text() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    UPDATE item_texts SET words = E'\n' || split_part(NEW.search_text, E'\x0b\x0c\x0b', 1) || E'\n',
        names = jsonb_path_query_array(NEW.fields, '$.keyvalue().key') WHERE id = NEW.id;
    RETURN NULL;
END
$$;
CREATE TRIGGER renew_text AFTER UPDATE OF search_text, fields ON items FOR EACH ROW
    WHEN (split_part(NEW.search_text, E'\x0b\x0c\x0b', 1) <> split_part(OLD.search_text, E'\x0b\x0c\x0b', 1)
        OR jsonb_path_query_array(NEW.fields, '$.keyvalue().key') <> jsonb_path_query_array(OLD.fields, '$.keyvalue().key'))
    EXECUTE FUNCTION renew_item_text();

-- A row with a title is packed: see `PackedChange`. The others have all of their JSON in `detail`.
ALTER TABLE changes RENAME TO changes_packed;
ALTER TABLE changes_packed ADD COLUMN old_at_ms BIGINT, ADD COLUMN title TEXT, ADD COLUMN url TEXT,
    ADD COLUMN amount TEXT, ADD COLUMN old_amount TEXT, ADD COLUMN currency TEXT, ADD COLUMN price_field TEXT,
    ADD COLUMN other_fields TEXT, ADD COLUMN stock TEXT;

-- Without the id, the index holds each item once.
DROP INDEX changes_by_item;
CREATE INDEX changes_by_item ON changes_packed (item_id);

-- Most changes have this kind, so the primary key finds them soon.
DROP INDEX changes_by_kind;
CREATE INDEX changes_by_kind ON changes_packed (kind, id) WHERE kind <> 'changed';

-- All releases read this, and earlier ones also write it.
CREATE VIEW changes AS
SELECT id, kind, item_id, site, at_ms, stored_at_ms, CASE WHEN title IS NULL THEN detail ELSE concat(
    '{"title":', to_json(title), ',"url":', to_json(url), ',"fields":{',
    concat_ws(',', to_json(price_field)::text || ':{' || COALESCE('"old":' || old_price || ',', '') || '"new":' || price || '}',
        other_fields),
    '}', ',"price":' || price, ',"old_price":' || old_price, ',"stock":"' || stock || '","old_stock":"' || stock || '"',
    ',"old_at_ms":' || old_at_ms, detail, '}') END AS detail
FROM (
    SELECT *, '{"amount":' || to_json(amount)::text || ',"currency":' || to_json(currency)::text || '}' AS price,
        '{"amount":' || to_json(old_amount)::text || ',"currency":' || to_json(currency)::text || '}' AS old_price
    FROM changes_packed
) AS packed;

CREATE RULE insert_whole AS ON INSERT TO changes DO INSTEAD
    INSERT INTO changes_packed (id, kind, item_id, site, at_ms, stored_at_ms, detail)
    VALUES (NEW.id, NEW.kind, NEW.item_id, NEW.site, NEW.at_ms, NEW.stored_at_ms, NEW.detail);
CREATE RULE delete_packed AS ON DELETE TO changes DO INSTEAD DELETE FROM changes_packed WHERE id = OLD.id;

-- Every account keeps its rights.
DO $$
DECLARE
    statement TEXT;
BEGIN
    FOR statement IN
        SELECT format('GRANT %s ON %s TO %s', privilege_type, heir,
            CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END)
        FROM (VALUES ('changes_packed'::regclass, 'changes'), ('items'::regclass, 'item_texts')) AS pairs (source, heir)
        JOIN pg_class ON oid = source, aclexplode(relacl)
        WHERE privilege_type IN ('SELECT', 'INSERT', 'UPDATE', 'DELETE')
    LOOP
        EXECUTE statement;
    END LOOP;
END
$$;

ANALYZE items, item_texts;
