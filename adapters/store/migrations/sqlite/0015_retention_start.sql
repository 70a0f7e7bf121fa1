-- When retention came to a database that had data before; no row otherwise. Older data stay until an operator sets a limit.
-- The prefix marks the bookkeeping of migrations, which the fence does not guard.
CREATE TABLE _sqlx_retention_start (at_ms INTEGER NOT NULL) STRICT;

-- For a database that release 0.1 has upgraded. A new database gets all its migrations at once.
INSERT INTO _sqlx_retention_start (at_ms)
SELECT unixepoch(retention.installed_on) * 1000 FROM _sqlx_migrations AS retention, _sqlx_migrations AS earlier
WHERE retention.version = 11 AND earlier.version = 10
    AND unixepoch(retention.installed_on) > unixepoch(earlier.installed_on) + 60;
