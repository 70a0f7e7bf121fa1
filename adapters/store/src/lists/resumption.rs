//! Brings back the items of a feed with `changes_only` that was removed, and is added again.
//!
//! The removal has retired all its items. A feed of whole lists gets its items back by reading its last list again.
//! But a list of changes names only a few items, and retention may have deleted the earlier lists. So the retirement
//! itself is undone.

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{alert::Rules, definition::FeedTable, feed::FeedSettings, records::Token};

use crate::items::update;
use crate::query::{row, value};
use crate::store::Store;
use crate::write::Write;
use crate::{definitions::names, lists::removed_feed};

/// Returns the list that the feed `$1` has most recently begun to store.
const LAST_LIST: &str = "
    SELECT settings, started_at_ms FROM price_lists
    WHERE feed = $1 AND started_at_ms > 0 AND state IN ('stored', 'storing', 'waiting') ORDER BY started_at_ms DESC LIMIT 1";

/// Returns the next 500 items of the feed `$1` that were retired at `$2` or later. `$3` and `$4` name the last item so
/// far.
const RETIRED: &str = "
    SELECT id, stored_at_ms FROM items
    WHERE site = $1 AND retired_at_ms = gone_at_ms AND retired_at_ms >= $2 AND (stored_at_ms, id) > ($3, $4)
    ORDER BY stored_at_ms, id LIMIT 500";

#[derive(Deserialize)]
struct ListRow {
    settings: String,
    started_at_ms: i64,
}

#[derive(Clone, Deserialize)]
struct RetiredRow {
    id: String,
    stored_at_ms: i64,
}

impl Store {
    /// Undoes the retirement of the items of a feed with `changes_only`, in short transactions.
    ///
    /// A removal leaves a mark in the settings that are stored with the feed's lists: see `removed_feed`. Call this
    /// before [`Store::renew_received_lists`], which replaces those settings, and so erases the mark.
    pub async fn resume_feed(&self, token: &Token, feed: &FeedSettings) -> Result<(), DatabaseError> {
        if !feed.changes_only {
            return Ok(());
        }
        let name = feed.name.as_str();
        let last_list: Option<ListRow> = self.read(LAST_LIST, &[&name]).await?.first()?;
        // Without the mark, the feed was not removed after its last list.
        let Some(last_list) = last_list.filter(|list| removed_feed::is_marked(&list.settings)) else { return Ok(()) };

        // The last list may have been a whole one, under other settings. An item that was retired before that list, and
        // still is, was missing from it. Such an item is no longer on offer.
        let last_settings: FeedTable = row::parse(&last_list.settings)?;
        let retired_since_ms = if last_settings.changes_only == Some(true) { 0 } else { last_list.started_at_ms };

        let no_rules = Rules::default();
        let mut after = RetiredRow { id: String::new(), stored_at_ms: i64::MIN };
        loop {
            let rows: Vec<RetiredRow> =
                self.read(RETIRED, &[&name, &retired_since_ms, &after.stored_at_ms, &after.id]).await?.all()?;
            let Some(last_row) = rows.last() else { return Ok(()) };
            after = last_row.clone();

            let ids = value::keys(rows.iter().map(|row| &row.id))?;
            let mut write = self.write(token).await?;
            let mut update = update::read(&mut write, ids, &no_rules).await?;
            // A user may have removed the feed once more since this call began.
            if is_removed(&mut write, name).await? {
                return write.commit().await;
            }

            update.resume();
            update::save(&mut write, update).await?;
            write.commit().await?;
        }
    }
}

/// Returns whether a feed is removed. The transaction must hold the lock of the changes.
async fn is_removed(write: &mut Write, feed: &str) -> Result<bool, DatabaseError> {
    // `for_messages` answers for messages, and takes one from after a removal as proof that the source is still read:
    // it then lifts the removal. So this asks about an imagined message with the earliest possible time. That precedes
    // any removal, so `is_late` only tells whether there is one.
    let names = names::for_messages(write, &[(feed, i64::MIN)]).await?;
    Ok(names.is_late(feed, i64::MIN))
}
