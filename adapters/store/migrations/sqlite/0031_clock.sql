-- One row: the leader's latest reading of this database's clock, and the JSON of the steps that it has seen.
CREATE TABLE clock (
    id INTEGER PRIMARY KEY,
    read_at_ms INTEGER NOT NULL,
    steps TEXT NOT NULL
) STRICT;

CREATE TRIGGER guard_clock_insert BEFORE INSERT ON clock WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on clock without the current token');
END;
CREATE TRIGGER guard_clock_update BEFORE UPDATE ON clock WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on clock without the current token');
END;
CREATE TRIGGER guard_clock_delete BEFORE DELETE ON clock WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on clock without the current token');
END;

-- Takes the place of the time of arrival when files are ordered. It is NULL unless the clock was set back.
ALTER TABLE file_ledger ADD COLUMN arrival_order INTEGER;
ALTER TABLE price_lists ADD COLUMN arrival_order INTEGER;
CREATE INDEX file_ledger_by_arrival ON file_ledger (COALESCE(arrival_order, stored_at_ms));
CREATE INDEX price_lists_by_arrival ON price_lists (COALESCE(arrival_order, arrived_at_ms));
