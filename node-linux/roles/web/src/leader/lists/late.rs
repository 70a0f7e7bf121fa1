//! Finds what newer lists have set, so that a late list with `changes_only` can apply the rest of its changes.

use std::{ops::ControlFlow, sync::Arc};

use symphony_adapters::task;
use symphony_feed::{CheckedList, Scope, TableReader};
use symphony_model::lists::{FeedMemory, KeptEncoding, ListFields, ListReading};
use symphony_store::{DatabaseError, Store};

use super::unreadable;
use crate::stored_file;

/// Most rows of all newer lists together. Their ids are in memory.
const NEWER_ROWS_MAX: u64 = 100_000;

/// Reads the `newer` lists again, one at a time. Returns none if they are too long, or one can no longer be read.
pub(super) async fn set_by(
    database: &Store,
    reader: &'static dyn TableReader,
    newer: &[i64],
    memory: &FeedMemory,
) -> Result<Option<ListFields>, DatabaseError> {
    let mut fields = ListFields::default();
    let mut rows = 0;
    for id in newer {
        let Some(list) = database.received_list(*id).await? else { return Ok(None) };
        rows += list.report.items;
        if rows > NEWER_ROWS_MAX {
            return Ok(None);
        }
        let kept_encoding = KeptEncoding::from_list(&list);
        let own = list.report.reading.map(|reading| ListReading { kept_encoding, ..reading });
        let memory = own.map_or_else(|| memory.clone(), FeedMemory::Reading);
        let content = stored_file::content(database, &list.sha256).await?;
        let checking = move || symphony_feed::check_next(reader, content, &list.settings, Scope::Whole, &memory);
        let Ok((_, Some(checked))) = task::blocking(checking).await else { return Ok(None) };
        fields = task::blocking(move || with_items_of(checked, fields)).await.ok().flatten().ok_or_else(unreadable)?;
    }
    Ok(Some(fields))
}

/// Adds the fields that a list sets for each of its items. Returns none if it cannot be read.
fn with_items_of(mut list: CheckedList, mut fields: ListFields) -> Option<ListFields> {
    let names: Arc<[String]> = list.fields().into();
    let read = list.items(0, |_, item| {
        fields.newer.entry(item.id).or_default().push(Arc::clone(&names));
        ControlFlow::Continue(())
    });
    read.ok().map(|()| fields)
}
