//! After an upgrade, reads a feed's previous list again with the new reader.
//!
//! A value that differs only because the reader has changed is then a correction, and not a change by the supplier.

use std::ops::ControlFlow;

use symphony_adapters::task;
use symphony_feed::{Scope, TableReader};
use symphony_model::{
    change::reading::LIST_READER,
    feed::ListState,
    lists::{FeedMemory, FormerList, FormerRow, LastList, ReceivedList},
    records::Token,
};
use symphony_store::{DatabaseError, Store};

use crate::stored_file;

/// Unfinished attempts after which a list is read without the former list. Reading the former list may be what kills the
/// leaders, for example by using up their memory.
const ATTEMPTS_MAX: i64 = 2;

/// Returns what is known of `last`, the list that was stored before `list`. Returns none if the present reader has read
/// `last`.
///
/// Gives `last` its outline and its columns of numbers, if it lacks them.
pub(super) async fn read(
    database: &Store,
    reader: &'static dyn TableReader,
    token: &Token,
    list: &ReceivedList,
    last: Option<&mut LastList>,
) -> Result<Option<FormerList>, DatabaseError> {
    let Some(last) = last.filter(|last| last.reader != Some(LIST_READER)) else { return Ok(None) };
    let has_leftovers = last.may_have_leftovers();
    let unknown = if has_leftovers { FormerList::UnknownWithLeftovers } else { FormerList::Unknown };
    let sha256 = match sha256(database, token, list, last).await? {
        Some(sha256) if sha256 == list.sha256 => return Ok(Some(FormerList::Same)),
        Some(sha256) if list.attempts < ATTEMPTS_MAX => sha256,
        _ => return Ok(Some(unknown)),
    };

    let content = stored_file::content(database, &sha256).await?;
    database.count_list_attempts(token, list.id, list.attempts + 1).await?;
    let settings = list.settings.clone();
    let memory = FeedMemory::Reading(last.reading.clone());
    let read = move || {
        let (report, checked) = symphony_feed::check_next(reader, content, &settings, Scope::Whole, &memory);
        let mut rows = Vec::new();
        let read = checked?.items(0, |_, item| {
            rows.push(FormerRow::new(&item));
            ControlFlow::Continue(())
        });
        read.ok().map(|()| FormerList::from_rows(rows, report.bad_rows == 0 || has_leftovers)).zip(report.reading)
    };
    let Ok(Some((former, reading))) = task::blocking(read).await else { return Ok(Some(unknown)) };
    last.complete(reading);
    Ok(Some(former))
}

/// Returns the hash of the last list's file. Releases up to 0.2.1 have not noted it, and it can be looked up only until
/// the next list is begun. So it is kept for a leader that continues that list.
async fn sha256(
    database: &Store,
    token: &Token,
    list: &ReceivedList,
    last: &LastList,
) -> Result<Option<String>, DatabaseError> {
    if last.sha256.is_some() || list.state == ListState::Storing {
        return Ok(last.sha256.clone());
    }
    let feed = &list.settings.name;
    let sha256 = database.last_stored_list(feed).await?.map(|stored| stored.sha256);
    let last = LastList { sha256, ..last.clone() };
    database.keep_last_list(token, feed, &last).await?;
    Ok(last.sha256)
}
