-- One row with a random value, which the leader replaces regularly. That shows whether it can commit. A node that reads
-- another value than its leader has another database, or a copy. The prefix marks bookkeeping, which the fence does not
-- guard.
CREATE TABLE _sqlx_pulse (id INTEGER PRIMARY KEY, pulse TEXT NOT NULL);
INSERT INTO _sqlx_pulse (id, pulse) VALUES (1, hex(randomblob(16)));
