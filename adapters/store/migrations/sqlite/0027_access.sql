-- What users have set on the page Settings, as JSON.
CREATE TABLE preferences (
    name TEXT PRIMARY KEY,
    value TEXT NOT NULL
) STRICT;

-- The password, logins, tokens of programs, and links that set the password. `hash` is the password's Argon2 string, or
-- the SHA-256 of a random secret. Only tokens have a name.
CREATE TABLE credentials (
    hash TEXT PRIMARY KEY,
    kind TEXT NOT NULL,
    name TEXT UNIQUE,
    created_at_ms INTEGER NOT NULL,
    ends_at_ms INTEGER
) STRICT;

CREATE TRIGGER guard_preferences_insert BEFORE INSERT ON preferences WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on preferences without the current token');
END;
CREATE TRIGGER guard_preferences_update BEFORE UPDATE ON preferences WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on preferences without the current token');
END;
CREATE TRIGGER guard_preferences_delete BEFORE DELETE ON preferences WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on preferences without the current token');
END;

CREATE TRIGGER guard_credentials_insert BEFORE INSERT ON credentials WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on credentials without the current token');
END;
CREATE TRIGGER guard_credentials_update BEFORE UPDATE ON credentials WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on credentials without the current token');
END;
CREATE TRIGGER guard_credentials_delete BEFORE DELETE ON credentials WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on credentials without the current token');
END;
