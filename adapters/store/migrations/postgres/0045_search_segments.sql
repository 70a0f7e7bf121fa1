-- Writers lock this table before the items. Another order would end in a deadlock with them.
LOCK TABLE change_ids;

-- The search index leaves the write of items. The leader builds the new one while it serves: see `search::segments`.
DROP TRIGGER add_texts ON items;
DROP TRIGGER renew_text ON items;
DROP FUNCTION add_item_texts, renew_item_text;
DROP TABLE item_texts;
DROP INDEX items_by_amounts;

-- No query uses this.
DROP INDEX items_to_summarize;

CREATE TABLE search_segments (
    number BIGINT PRIMARY KEY,
    -- How many items it lists.
    len BIGINT NOT NULL,
    -- The term in which it was built.
    term BIGINT NOT NULL,
    -- The `stored_at_ms` and the `id` of the last of them. A segment without these is dropped, and waits to be deleted.
    last_at_ms BIGINT,
    last_id TEXT COLLATE "C"
);

CREATE TABLE search_parts (
    address BIGINT PRIMARY KEY,
    content BYTEA NOT NULL
) WITH (toast_tuple_target = 8160);
ALTER TABLE search_parts ALTER COLUMN content SET STORAGE EXTERNAL;

-- No segment ends after this time.
ALTER TABLE change_ids ADD COLUMN indexed_until_ms BIGINT NOT NULL DEFAULT 0;

CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON search_segments
    EXECUTE FUNCTION refuse_writes_without_current_token();
CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON search_parts
    EXECUTE FUNCTION refuse_writes_without_current_token();

-- The last release searches here while it runs beside this one.
CREATE VIEW item_texts AS
SELECT id, E'\n' || search_text || E'\n' AS words, jsonb_path_query_array(fields, '$.keyvalue().key') AS names FROM items;

-- Every account keeps its rights. The view gets no right to write, because that would reach the items.
DO $$
DECLARE
    statement TEXT;
BEGIN
    FOR statement IN
        SELECT format('GRANT %s ON %s TO %s', privilege_type, heir,
            CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END)
        FROM unnest(ARRAY['search_segments', 'search_parts', 'item_texts']) AS heir, pg_class, aclexplode(relacl)
        WHERE oid = 'items'::regclass
        AND (privilege_type = 'SELECT' OR (privilege_type IN ('INSERT', 'UPDATE', 'DELETE') AND heir <> 'item_texts'))
    LOOP
        EXECUTE statement;
    END LOOP;
END
$$;
