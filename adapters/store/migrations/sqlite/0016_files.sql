-- The list of files shows a content under each path that the ledger has for it.
CREATE INDEX file_ledger_by_stored_at ON file_ledger (stored_at_ms);
CREATE INDEX file_ledger_by_content ON file_ledger (sha256, path, stored_at_ms, modified_at_ms);
