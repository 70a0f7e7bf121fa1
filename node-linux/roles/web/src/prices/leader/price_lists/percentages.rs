//! Finds the percentages in the workbooks that release 0.2.6 or an earlier one has stored.
//!
//! Those releases have not noted them. Without this, a limit such as `fill above 80` would stay silent until the next list.

use symphony_adapters::task;
use symphony_feed::Scope;
use symphony_model::{feed::FeedSettings, records::Token};
use symphony_prices::lists::FeedMemory;
use symphony_store::{DatabaseError, Store};

use crate::prices::stored_file;

/// Reads the last workbook of a feed again, unless its percentages are known. It changes no item.
pub(super) async fn complete(database: &Store, token: &Token, feed: &FeedSettings) -> Result<(), DatabaseError> {
    let last = database.last_list(&feed.name).await?;
    let Some(mut last) = last.filter(|last| !last.knows_percentages && last.reading.sheet.is_some()) else {
        return Ok(());
    };
    let Some(sha256) = &last.sha256 else { return Ok(()) };
    let content = stored_file::content(database, sha256).await?;

    // Note the attempt first. A file that needs too much memory must not kill one leader after the other.
    last.knows_percentages = true;
    database.keep_last_list(token, &feed.name, &last).await?;

    let settings = feed.without_link();
    let memory = FeedMemory::Reading(last.reading.clone());
    let read = move || symphony_feed::check_next(content, &settings, Scope::Whole, &memory).0.reading;
    // Retention may have deleted the file. The next list then tells.
    let Ok(Some(again)) = task::blocking(read).await else { return Ok(()) };
    last.reading.percentages = again.percentages;
    database.keep_last_list(token, &feed.name, &last).await
}
