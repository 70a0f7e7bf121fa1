-- How often messages of one site have had the id of another site's item, and the latest such id.
CREATE TABLE item_moves (
    from_site TEXT NOT NULL,
    to_site TEXT NOT NULL,
    item_id TEXT NOT NULL,
    total INTEGER NOT NULL,
    is_accepted INTEGER NOT NULL,
    PRIMARY KEY (from_site, to_site)
) STRICT;

CREATE TRIGGER guard_item_moves_insert BEFORE INSERT ON item_moves WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on item_moves without the current token');
END;
CREATE TRIGGER guard_item_moves_update BEFORE UPDATE ON item_moves WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on item_moves without the current token');
END;
CREATE TRIGGER guard_item_moves_delete BEFORE DELETE ON item_moves WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on item_moves without the current token');
END;
