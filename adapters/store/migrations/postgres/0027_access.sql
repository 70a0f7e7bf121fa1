-- What users have set on the page Settings, as JSON.
CREATE TABLE preferences (
    name TEXT COLLATE "C" PRIMARY KEY,
    value TEXT NOT NULL
);

-- The password, logins, tokens of programs, and links that set the password. `hash` is the password's Argon2 string, or
-- the SHA-256 of a random secret. Only tokens have a name.
CREATE TABLE credentials (
    hash TEXT COLLATE "C" PRIMARY KEY,
    kind TEXT COLLATE "C" NOT NULL,
    name TEXT COLLATE "C" UNIQUE,
    created_at_ms BIGINT NOT NULL,
    ends_at_ms BIGINT
);

CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON preferences
    EXECUTE FUNCTION refuse_writes_without_current_token();

CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON credentials
    EXECUTE FUNCTION refuse_writes_without_current_token();
