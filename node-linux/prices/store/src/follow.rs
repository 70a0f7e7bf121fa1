//! Lets the tracker's rows follow the sites and items of the pipeline.

use symphony_store::{DatabaseError, SourceEvent, write::Write};

/// These give the rows of the site `$1` the name `$2`.
const RENAME: [&str; 4] = [
    "DELETE FROM tracked_products WHERE name = $2 AND name <> $1",
    "UPDATE tracked_products SET name = $2 WHERE name = $1",
    "DELETE FROM product_pictures WHERE name = $2 AND name <> $1",
    "UPDATE product_pictures SET name = $2 WHERE name = $1",
];

/// Deletes what the removed site `$1` does not need if it is added again.
const REMOVE: &str = "DELETE FROM product_pictures WHERE name = $1";

/// These delete all rows of the site `$1`, which repeat its items. It gets new rows with its next run.
const ERASE: [&str; 2] = ["DELETE FROM tracked_products WHERE name = $1", REMOVE];

const ERASE_MATCHES: &str =
    "DELETE FROM matches WHERE item_id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

pub(crate) async fn follow(write: &mut Write, event: SourceEvent<'_>) -> Result<(), DatabaseError> {
    match event {
        SourceEvent::Renamed { from, to } => {
            for statement in RENAME {
                write.session.run(statement, &[&from, &to]).await?;
            }
        }
        SourceEvent::Removed(site) => {
            write.session.run(REMOVE, &[&site]).await?;
        }
        SourceEvent::Erased(site) => {
            for statement in ERASE {
                write.session.run(statement, &[&site]).await?;
            }
        }
        SourceEvent::ItemsErased(keys) => {
            write.session.run(ERASE_MATCHES, &[&keys]).await?;
        }
    }
    Ok(())
}
