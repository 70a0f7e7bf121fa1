-- The feeds with a `url`. The leader writes the settings, and a manager what became of its requests. `LinkState` describes
-- the columns.
CREATE TABLE list_links (
    feed TEXT COLLATE "C" PRIMARY KEY,
    defined_at_ms BIGINT NOT NULL,
    due_at_ms BIGINT NOT NULL DEFAULT 0,
    sha256 TEXT COLLATE "C",
    failures BIGINT NOT NULL DEFAULT 0,
    error TEXT,
    -- JSON.
    link TEXT NOT NULL,
    settings TEXT NOT NULL,
    validators TEXT NOT NULL DEFAULT '{}'
);

-- How the last stored list of each feed was read, as the JSON of `LastList`.
CREATE TABLE last_lists (
    feed TEXT COLLATE "C" PRIMARY KEY,
    list TEXT NOT NULL
);

-- Why a list is held, as a JSON array of sentences.
ALTER TABLE price_lists ADD COLUMN doubts TEXT NOT NULL DEFAULT '[]';

CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON list_links
    EXECUTE FUNCTION refuse_writes_without_current_token();

CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON last_lists
    EXECUTE FUNCTION refuse_writes_without_current_token();
