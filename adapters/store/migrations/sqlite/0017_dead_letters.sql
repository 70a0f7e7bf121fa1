-- Messages that can never be stored. They are kept here, because RabbitMQ counts each reading of one as a delivery.
CREATE TABLE dead_letters (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    -- SHA-256 of the letter. It recognises one that is taken from the queue twice.
    digest TEXT NOT NULL UNIQUE,
    message_id TEXT NOT NULL,
    -- If the body is an item.
    item_id TEXT,
    content_type TEXT NOT NULL,
    reason TEXT NOT NULL,
    rejected_at_ms INTEGER,
    size INTEGER NOT NULL,
    term INTEGER NOT NULL,
    body BLOB NOT NULL
) STRICT;

CREATE INDEX dead_letters_by_item ON dead_letters (item_id) WHERE item_id IS NOT NULL;

CREATE TRIGGER guard_dead_letters_insert BEFORE INSERT ON dead_letters WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on dead_letters without the current token');
END;
CREATE TRIGGER guard_dead_letters_update BEFORE UPDATE ON dead_letters WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on dead_letters without the current token');
END;
CREATE TRIGGER guard_dead_letters_delete BEFORE DELETE ON dead_letters WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on dead_letters without the current token');
END;
