-- Sites, feeds and rules. A row is never deleted.
CREATE TABLE definitions (
    kind TEXT NOT NULL,
    id TEXT NOT NULL,
    name TEXT NOT NULL,
    state TEXT NOT NULL,
    is_busy INTEGER NOT NULL,
    -- Rises with each write of any row, so that a reader finds what is new.
    revision INTEGER NOT NULL,
    -- The whole `Definition`, as JSON.
    body TEXT NOT NULL,
    PRIMARY KEY (kind, id)
) STRICT;
CREATE INDEX definitions_by_name ON definitions (kind, name, state);
CREATE INDEX definitions_by_revision ON definitions (revision);
CREATE INDEX definitions_paused ON definitions (kind, name) WHERE state = 'paused';
CREATE INDEX definitions_removed ON definitions (kind, name) WHERE state = 'removed';
CREATE INDEX definitions_busy ON definitions (name) WHERE is_busy = 1;

-- Finds definitions by their names and their sources. See `Definition::keys`.
CREATE TABLE definition_keys (
    key TEXT NOT NULL,
    kind TEXT NOT NULL,
    id TEXT NOT NULL,
    PRIMARY KEY (key, kind, id)
) STRICT;

-- The processes that have declared their files, with a digest of what they have declared.
CREATE TABLE definition_sources (
    id TEXT PRIMARY KEY,
    digest TEXT NOT NULL
) STRICT;

-- One row: the latest revision, and a checksum of the revisions of all definitions. It tells a restored database.
CREATE TABLE definition_head (
    revision INTEGER NOT NULL,
    checksum INTEGER NOT NULL
) STRICT;
INSERT INTO definition_head (revision, checksum) VALUES (0, 0);

-- Equals `gone_at_ms` if the item is gone only because it is no longer tracked.
ALTER TABLE items ADD COLUMN retired_at_ms INTEGER;

-- The `Condition` after the latest run, and the time after which the site is overdue. They are current while
-- `judged_at_ms` equals `stored_at_ms`. Earlier releases leave them as they are, and the leader catches up.
ALTER TABLE sites ADD COLUMN condition INTEGER NOT NULL DEFAULT 0;
ALTER TABLE sites ADD COLUMN overdue_at_ms INTEGER;
ALTER TABLE sites ADD COLUMN judged_at_ms INTEGER NOT NULL DEFAULT 0;
CREATE INDEX sites_to_judge ON sites (name) WHERE judged_at_ms <> stored_at_ms;
CREATE INDEX sites_by_digest ON sites (digest_due_at_ms) WHERE digest_due_at_ms IS NOT NULL;

CREATE TRIGGER guard_definitions_insert BEFORE INSERT ON definitions
WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on definitions without the current token');
END;
CREATE TRIGGER guard_definitions_update BEFORE UPDATE ON definitions
WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on definitions without the current token');
END;
CREATE TRIGGER guard_definitions_delete BEFORE DELETE ON definitions
WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on definitions without the current token');
END;

CREATE TRIGGER guard_definition_keys_insert BEFORE INSERT ON definition_keys
WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on definition_keys without the current token');
END;
CREATE TRIGGER guard_definition_keys_update BEFORE UPDATE ON definition_keys
WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on definition_keys without the current token');
END;
CREATE TRIGGER guard_definition_keys_delete BEFORE DELETE ON definition_keys
WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on definition_keys without the current token');
END;

CREATE TRIGGER guard_definition_sources_insert BEFORE INSERT ON definition_sources
WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on definition_sources without the current token');
END;
CREATE TRIGGER guard_definition_sources_update BEFORE UPDATE ON definition_sources
WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on definition_sources without the current token');
END;
CREATE TRIGGER guard_definition_sources_delete BEFORE DELETE ON definition_sources
WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on definition_sources without the current token');
END;

CREATE TRIGGER guard_definition_head_insert BEFORE INSERT ON definition_head
WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on definition_head without the current token');
END;
CREATE TRIGGER guard_definition_head_update BEFORE UPDATE ON definition_head
WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on definition_head without the current token');
END;
CREATE TRIGGER guard_definition_head_delete BEFORE DELETE ON definition_head
WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on definition_head without the current token');
END;
