//! Finds what newer lists have set, so that a late list with `changes_only` can apply the rest of its changes.

use std::sync::Arc;

use symphony_model::feed::{FeedMemory, ListFields};
use symphony_store::{DatabaseError, Store};

use super::import::{check, content, visit_items};

/// Most rows of all newer lists together. Their ids are in memory.
const NEWER_ROWS_MAX: u64 = 100_000;

/// Reads the `newer` lists again, one at a time. Returns none if they are too long, or one can no longer be read.
pub(super) async fn set_by(
    database: &Store,
    newer: &[i64],
    memory: &FeedMemory,
) -> Result<Option<ListFields>, DatabaseError> {
    let (mut fields, mut rows) = (ListFields::default(), 0);
    for id in newer {
        let Some(list) = database.price_list(*id).await? else { return Ok(None) };
        rows += list.report.items;
        if rows > NEWER_ROWS_MAX {
            return Ok(None);
        }
        let memory = list.report.reading.map_or_else(|| memory.clone(), FeedMemory::Reading);
        let content = content(database, &list.sha256).await?;
        let (_, Some(checked)) = check(content, list.settings, memory).await else { return Ok(None) };
        let names: Arc<[String]> = checked.fields().into();
        (_, fields) = visit_items(checked, fields, move |fields, item| {
            fields.newer.entry(item.id).or_default().push(Arc::clone(&names));
        })
        .await?;
    }
    Ok(Some(fields))
}
