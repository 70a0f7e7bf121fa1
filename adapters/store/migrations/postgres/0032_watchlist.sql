-- What is known of each tracked product, by the name of its site. The last three columns are JSON. The row of a removed
-- product stays, so that the same address gets its name and its history again.
CREATE TABLE tracked_products (
    name TEXT PRIMARY KEY,
    url_key TEXT NOT NULL,
    shop TEXT NOT NULL,
    own_title TEXT,
    has_problem BIGINT NOT NULL,
    summary TEXT NOT NULL,
    baseline TEXT NOT NULL,
    history TEXT NOT NULL
);
CREATE INDEX tracked_products_by_shop ON tracked_products (shop);
CREATE INDEX tracked_products_with_problem ON tracked_products (name) WHERE has_problem = 1;

-- The picture of a tracked product, as a data: URL.
CREATE TABLE product_pictures (
    name TEXT PRIMARY KEY,
    size BIGINT NOT NULL,
    picture TEXT NOT NULL
);

CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON tracked_products
    EXECUTE FUNCTION refuse_writes_without_current_token();

CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON product_pictures
    EXECUTE FUNCTION refuse_writes_without_current_token();

-- The JSON of the change of a tracked product's offer, if that is reported in place of the change of its item.
ALTER TABLE alerts ADD COLUMN offer_change TEXT;
