-- The feeds with a `url`. The leader writes the settings, and a manager what became of its requests. `LinkState` describes
-- the columns.
CREATE TABLE list_links (
    feed TEXT PRIMARY KEY,
    defined_at_ms INTEGER NOT NULL,
    due_at_ms INTEGER NOT NULL DEFAULT 0,
    sha256 TEXT,
    failures INTEGER NOT NULL DEFAULT 0,
    error TEXT,
    -- JSON.
    link TEXT NOT NULL,
    settings TEXT NOT NULL,
    validators TEXT NOT NULL DEFAULT '{}'
) STRICT;

-- How the last stored list of each feed was read, as the JSON of `LastList`.
CREATE TABLE last_lists (
    feed TEXT PRIMARY KEY,
    list TEXT NOT NULL
) STRICT;

-- Why a list is held, as a JSON array of sentences.
ALTER TABLE price_lists ADD COLUMN doubts TEXT NOT NULL DEFAULT '[]';

CREATE TRIGGER guard_list_links_insert BEFORE INSERT ON list_links WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on list_links without the current token');
END;
CREATE TRIGGER guard_list_links_update BEFORE UPDATE ON list_links WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on list_links without the current token');
END;
CREATE TRIGGER guard_list_links_delete BEFORE DELETE ON list_links WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on list_links without the current token');
END;

CREATE TRIGGER guard_last_lists_insert BEFORE INSERT ON last_lists WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on last_lists without the current token');
END;
CREATE TRIGGER guard_last_lists_update BEFORE UPDATE ON last_lists WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on last_lists without the current token');
END;
CREATE TRIGGER guard_last_lists_delete BEFORE DELETE ON last_lists WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on last_lists without the current token');
END;
