-- When each site is due, and which scraper had it last. `Turn` describes the columns.
CREATE TABLE turns (
    -- The site's permanent id.
    site TEXT COLLATE "C" PRIMARY KEY,
    due_at_ms BIGINT,
    served_at_ms BIGINT,
    holder TEXT,
    is_large BIGINT NOT NULL,
    rest_until_ms BIGINT NOT NULL
);

-- What a scraper has learnt about a site and its items do not show: how their pages are reached, and their other ids.
CREATE TABLE site_notes (
    site TEXT COLLATE "C" PRIMARY KEY,
    hash TEXT NOT NULL,
    notes TEXT NOT NULL
);

CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON turns
    EXECUTE FUNCTION refuse_writes_without_current_token();

CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON site_notes
    EXECUTE FUNCTION refuse_writes_without_current_token();

-- The number by which the server knew the table `changes` when the latest one was stored. A restore from a dump gives the
-- table another.
ALTER TABLE change_ids ADD COLUMN home BIGINT NOT NULL DEFAULT 'changes'::regclass::oid::bigint;
ALTER TABLE change_ids ALTER COLUMN home DROP DEFAULT;
