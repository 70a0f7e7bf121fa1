-- The columns that lists read of all products. In the table, a long history gives each product a page of its own.
CREATE INDEX tracked_products_listed ON tracked_products (name, url_key, shop, own_title, summary);
