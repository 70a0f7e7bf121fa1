//! Lets the rows that the application keeps for a managed site follow that site.
//!
//! Their tables are in the one list of migrations, so the store renames and erases the rows even without the application.

/// These give the rows of the site `$1` the name `$2`.
pub(crate) const RENAME: [&str; 4] = [
    "DELETE FROM tracked_products WHERE name = $2 AND name <> $1",
    "UPDATE tracked_products SET name = $2 WHERE name = $1",
    "DELETE FROM product_pictures WHERE name = $2 AND name <> $1",
    "UPDATE product_pictures SET name = $2 WHERE name = $1",
];

/// Deletes what the removed site `$1` does not need if it is added again.
pub(crate) const REMOVE: &str = "DELETE FROM product_pictures WHERE name = $1";

/// These delete all rows of the site `$1`, which repeat its items. It gets new rows with its next run.
pub(crate) const ERASE: [&str; 2] = ["DELETE FROM tracked_products WHERE name = $1", REMOVE];
