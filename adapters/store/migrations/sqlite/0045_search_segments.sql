-- The search index leaves the write of items. The leader builds the new one while it serves: see `search::segments`.
DROP TRIGGER items_text_insert;
DROP TRIGGER items_text_delete;
DROP TRIGGER items_text_words_update;
DROP TRIGGER items_text_amounts_update;
DROP VIEW items_text;
DROP TABLE items_text_words;
DROP TABLE items_text_amounts;

-- No query uses this.
DROP INDEX items_to_summarize;

CREATE TABLE search_segments (
    number INTEGER PRIMARY KEY,
    -- How many items it lists.
    len INTEGER NOT NULL,
    -- The term in which it was built.
    term INTEGER NOT NULL,
    -- The `stored_at_ms` and the `id` of the last of them. A segment without these is dropped, and waits to be deleted.
    last_at_ms INTEGER,
    last_id TEXT
) STRICT;

CREATE TABLE search_parts (
    address INTEGER PRIMARY KEY,
    content BLOB NOT NULL
) STRICT;

-- No segment ends after this time.
ALTER TABLE change_ids ADD COLUMN indexed_until_ms INTEGER NOT NULL DEFAULT 0;

-- The last release asks these for candidates while it runs beside this one. It gets all items, and compares them itself.
-- The column `rank` of FTS5 takes any MATCH without choosing rows.
CREATE VIEW items_text_words AS SELECT number AS rowid, rank AS items_text_words FROM items_text_any CROSS JOIN items;
CREATE VIEW items_text_amounts AS SELECT number AS rowid, rank AS items_text_amounts FROM items_text_any CROSS JOIN items;

CREATE TRIGGER guard_search_segments_insert BEFORE INSERT ON search_segments WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on search_segments without the current token');
END;
CREATE TRIGGER guard_search_segments_update BEFORE UPDATE ON search_segments WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on search_segments without the current token');
END;
CREATE TRIGGER guard_search_segments_delete BEFORE DELETE ON search_segments WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on search_segments without the current token');
END;

CREATE TRIGGER guard_search_parts_insert BEFORE INSERT ON search_parts WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on search_parts without the current token');
END;
CREATE TRIGGER guard_search_parts_update BEFORE UPDATE ON search_parts WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on search_parts without the current token');
END;
CREATE TRIGGER guard_search_parts_delete BEFORE DELETE ON search_parts WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on search_parts without the current token');
END;
