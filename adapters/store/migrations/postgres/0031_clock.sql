-- One row: the leader's latest reading of this database's clock, and the JSON of the steps that it has seen.
CREATE TABLE clock (
    id BIGINT PRIMARY KEY,
    read_at_ms BIGINT NOT NULL,
    steps TEXT NOT NULL
);

CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON clock
    EXECUTE FUNCTION refuse_writes_without_current_token();

-- Takes the place of the time of arrival when files are ordered. It is NULL unless the clock was set back.
ALTER TABLE file_ledger ADD COLUMN arrival_order BIGINT;
ALTER TABLE price_lists ADD COLUMN arrival_order BIGINT;
CREATE INDEX file_ledger_by_arrival ON file_ledger (COALESCE(arrival_order, stored_at_ms));
CREATE INDEX price_lists_by_arrival ON price_lists (COALESCE(arrival_order, arrived_at_ms));
