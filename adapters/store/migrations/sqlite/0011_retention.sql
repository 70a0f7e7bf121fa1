-- Indexes by age: finding what is past its limit must not depend on how much is kept.
CREATE INDEX inbox_by_age ON inbox (stored_at_ms);
CREATE INDEX mails_by_age ON mails (settled_at_ms) WHERE settled_at_ms IS NOT NULL;

-- With the size, so that the sum of all sizes reads the index alone.
DROP INDEX files_by_stored_at;
CREATE INDEX files_by_stored_at ON files (stored_at_ms, sha256, size);

-- A ledger entry outlives the content: it is needed for as long as the file is on the FTP server. `gone_at_ms` is when the
-- file was first missing there. SQLite drops a foreign key only with its table.
CREATE TABLE new_file_ledger (
    path TEXT NOT NULL,
    size INTEGER NOT NULL,
    modified_at_ms INTEGER NOT NULL,
    sha256 TEXT NOT NULL,
    stored_at_ms INTEGER NOT NULL,
    term INTEGER NOT NULL,
    gone_at_ms INTEGER,
    PRIMARY KEY (path, size, modified_at_ms, sha256)
) STRICT, WITHOUT ROWID;
INSERT INTO new_file_ledger (path, size, modified_at_ms, sha256, stored_at_ms, term)
SELECT path, size, modified_at_ms, sha256, stored_at_ms, term FROM file_ledger;
DROP TABLE file_ledger;
ALTER TABLE new_file_ledger RENAME TO file_ledger;
CREATE INDEX file_ledger_present ON file_ledger (stored_at_ms, path) WHERE gone_at_ms IS NULL;
CREATE INDEX file_ledger_gone ON file_ledger (gone_at_ms) WHERE gone_at_ms IS NOT NULL;

CREATE TRIGGER guard_file_ledger_insert BEFORE INSERT ON file_ledger WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on file_ledger without the current token');
END;
CREATE TRIGGER guard_file_ledger_update BEFORE UPDATE ON file_ledger WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on file_ledger without the current token');
END;
CREATE TRIGGER guard_file_ledger_delete BEFORE DELETE ON file_ledger WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on file_ledger without the current token');
END;
