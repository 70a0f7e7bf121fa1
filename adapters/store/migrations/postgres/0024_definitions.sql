-- Sites, feeds and rules. A row is never deleted.
CREATE TABLE definitions (
    kind TEXT COLLATE "C" NOT NULL,
    id TEXT COLLATE "C" NOT NULL,
    name TEXT COLLATE "C" NOT NULL,
    state TEXT NOT NULL,
    is_busy BIGINT NOT NULL,
    -- Rises with each write of any row, so that a reader finds what is new.
    revision BIGINT NOT NULL,
    -- The whole `Definition`, as JSON.
    body TEXT NOT NULL,
    PRIMARY KEY (kind, id)
);
CREATE INDEX definitions_by_name ON definitions (kind, name, state);
CREATE INDEX definitions_by_revision ON definitions (revision);
CREATE INDEX definitions_paused ON definitions (kind, name) WHERE state = 'paused';
CREATE INDEX definitions_removed ON definitions (kind, name) WHERE state = 'removed';
CREATE INDEX definitions_busy ON definitions (name) WHERE is_busy = 1;

-- Finds definitions by their names and their sources. See `Definition::keys`.
CREATE TABLE definition_keys (
    key TEXT COLLATE "C" NOT NULL,
    kind TEXT COLLATE "C" NOT NULL,
    id TEXT COLLATE "C" NOT NULL,
    PRIMARY KEY (key, kind, id)
);

-- The processes that have declared their files, with a digest of what they have declared.
CREATE TABLE definition_sources (
    id TEXT COLLATE "C" PRIMARY KEY,
    digest TEXT NOT NULL
);

-- One row: the latest revision, and a checksum of the revisions of all definitions. It tells a restored database.
CREATE TABLE definition_head (
    revision BIGINT NOT NULL,
    checksum BIGINT NOT NULL
);
INSERT INTO definition_head (revision, checksum) VALUES (0, 0);

-- Equals `gone_at_ms` if the item is gone only because it is no longer tracked.
ALTER TABLE items ADD COLUMN retired_at_ms BIGINT;

-- The `Condition` after the latest run, and the time after which the site is overdue. They are current while
-- `judged_at_ms` equals `stored_at_ms`. Earlier releases leave them as they are, and the leader catches up.
ALTER TABLE sites ADD COLUMN condition BIGINT NOT NULL DEFAULT 0;
ALTER TABLE sites ADD COLUMN overdue_at_ms BIGINT;
ALTER TABLE sites ADD COLUMN judged_at_ms BIGINT NOT NULL DEFAULT 0;
CREATE INDEX sites_to_judge ON sites (name) WHERE judged_at_ms <> stored_at_ms;
CREATE INDEX sites_by_digest ON sites (digest_due_at_ms) WHERE digest_due_at_ms IS NOT NULL;

CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON definitions
    EXECUTE FUNCTION refuse_writes_without_current_token();

CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON definition_keys
    EXECUTE FUNCTION refuse_writes_without_current_token();

CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON definition_sources
    EXECUTE FUNCTION refuse_writes_without_current_token();

CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON definition_head
    EXECUTE FUNCTION refuse_writes_without_current_token();
