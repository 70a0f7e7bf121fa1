-- Indexes by age: finding what is past its limit must not depend on how much is kept.
CREATE INDEX inbox_by_age ON inbox (stored_at_ms);
CREATE INDEX mails_by_age ON mails (settled_at_ms) WHERE settled_at_ms IS NOT NULL;

-- With the size, so that the sum of all sizes reads the index alone.
DROP INDEX files_by_stored_at;
CREATE INDEX files_by_stored_at ON files (stored_at_ms, sha256, size);

-- A ledger entry outlives the content: it is needed for as long as the file is on the FTP server. `gone_at_ms` is when the
-- file was first missing there.
ALTER TABLE file_ledger DROP CONSTRAINT file_ledger_sha256_fkey;
ALTER TABLE file_ledger ADD COLUMN gone_at_ms BIGINT;
CREATE INDEX file_ledger_present ON file_ledger (stored_at_ms, path) WHERE gone_at_ms IS NULL;
CREATE INDEX file_ledger_gone ON file_ledger (gone_at_ms) WHERE gone_at_ms IS NOT NULL;
