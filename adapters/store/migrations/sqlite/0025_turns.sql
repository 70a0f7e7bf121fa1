-- When each site is due, and which scraper had it last. `Turn` describes the columns.
CREATE TABLE turns (
    -- The site's permanent id.
    site TEXT PRIMARY KEY,
    due_at_ms INTEGER,
    served_at_ms INTEGER,
    holder TEXT,
    is_large INTEGER NOT NULL,
    rest_until_ms INTEGER NOT NULL
) STRICT;

-- What a scraper has learnt about a site and its items do not show: how their pages are reached, and their other ids.
CREATE TABLE site_notes (
    site TEXT PRIMARY KEY,
    hash TEXT NOT NULL,
    notes TEXT NOT NULL
) STRICT;

CREATE TRIGGER guard_turns_insert BEFORE INSERT ON turns WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on turns without the current token');
END;
CREATE TRIGGER guard_turns_update BEFORE UPDATE ON turns WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on turns without the current token');
END;
CREATE TRIGGER guard_turns_delete BEFORE DELETE ON turns WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on turns without the current token');
END;

CREATE TRIGGER guard_site_notes_insert BEFORE INSERT ON site_notes WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on site_notes without the current token');
END;
CREATE TRIGGER guard_site_notes_update BEFORE UPDATE ON site_notes WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on site_notes without the current token');
END;
CREATE TRIGGER guard_site_notes_delete BEFORE DELETE ON site_notes WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on site_notes without the current token');
END;

-- Shows a restore on PostgreSQL. A copy of this file cannot be told from it.
ALTER TABLE change_ids ADD COLUMN home INTEGER NOT NULL DEFAULT 0;
