-- What is known of each tracked product, by the name of its site. The last three columns are JSON. The row of a removed
-- product stays, so that the same address gets its name and its history again.
CREATE TABLE tracked_products (
    name TEXT PRIMARY KEY,
    url_key TEXT NOT NULL,
    shop TEXT NOT NULL,
    own_title TEXT,
    has_problem INTEGER NOT NULL,
    summary TEXT NOT NULL,
    baseline TEXT NOT NULL,
    history TEXT NOT NULL
) STRICT;
CREATE INDEX tracked_products_by_shop ON tracked_products (shop);
CREATE INDEX tracked_products_with_problem ON tracked_products (name) WHERE has_problem = 1;

-- The picture of a tracked product, as a data: URL.
CREATE TABLE product_pictures (
    name TEXT PRIMARY KEY,
    size INTEGER NOT NULL,
    picture TEXT NOT NULL
) STRICT;

CREATE TRIGGER guard_tracked_products_insert BEFORE INSERT ON tracked_products WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on tracked_products without the current token');
END;
CREATE TRIGGER guard_tracked_products_update BEFORE UPDATE ON tracked_products WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on tracked_products without the current token');
END;
CREATE TRIGGER guard_tracked_products_delete BEFORE DELETE ON tracked_products WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on tracked_products without the current token');
END;

CREATE TRIGGER guard_product_pictures_insert BEFORE INSERT ON product_pictures WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'INSERT on product_pictures without the current token');
END;
CREATE TRIGGER guard_product_pictures_update BEFORE UPDATE ON product_pictures WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'UPDATE on product_pictures without the current token');
END;
CREATE TRIGGER guard_product_pictures_delete BEFORE DELETE ON product_pictures WHEN NOT EXISTS (SELECT * FROM current_token)
BEGIN
    SELECT RAISE(ABORT, 'DELETE on product_pictures without the current token');
END;

-- The JSON of the change of a tracked product's offer, if that is reported in place of the change of its item.
ALTER TABLE alerts ADD COLUMN offer_change TEXT;
