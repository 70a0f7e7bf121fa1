-- How often messages of one site have had the id of another site's item, and the latest such id.
CREATE TABLE item_moves (
    from_site TEXT NOT NULL,
    to_site TEXT NOT NULL,
    item_id TEXT NOT NULL,
    total BIGINT NOT NULL,
    is_accepted BIGINT NOT NULL,
    PRIMARY KEY (from_site, to_site)
);

CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON item_moves
    EXECUTE FUNCTION refuse_writes_without_current_token();
