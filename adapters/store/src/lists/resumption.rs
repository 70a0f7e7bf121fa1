//! Brings back the items of a feed of changes that is added again. No single list has all of them, and retention may have
//! deleted the earlier lists.

use serde::Deserialize;
use symphony_model::{alert::Rules, definition::FeedTable, feed::FeedSettings, records::Token};
use symphony_protocols::sql::DatabaseError;

use crate::definitions::{names, removed_feed};
use crate::items::update;
use crate::query::{row, value};
use crate::store::Store;

const LAST_LIST: &str = "
    SELECT settings, started_at_ms FROM price_lists
    WHERE feed = $1 AND started_at_ms > 0 AND state IN ('stored', 'storing', 'waiting') ORDER BY started_at_ms DESC LIMIT 1";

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
    /// Undoes the retirement of a feed with `changes_only`, in short transactions. Call it before its lists are renewed.
    pub async fn resume_feed(&self, token: &Token, feed: &FeedSettings) -> Result<(), DatabaseError> {
        if !feed.changes_only {
            return Ok(());
        }
        let name = feed.name.as_str();
        let last: Option<ListRow> = self.read(LAST_LIST, &[&name]).await?.first()?;
        let Some(last) = last.filter(|last| removed_feed::is_marked(&last.settings)) else { return Ok(()) };
        // The retired items that a whole list has not brought back were no longer on offer.
        let settings: FeedTable = row::parse(&last.settings)?;
        let since_ms = if settings.changes_only == Some(true) { 0 } else { last.started_at_ms };

        let rules = Rules::default();
        let mut after = RetiredRow { id: String::new(), stored_at_ms: i64::MIN };
        loop {
            let rows: Vec<RetiredRow> =
                self.read(RETIRED, &[&name, &since_ms, &after.stored_at_ms, &after.id]).await?.all()?;
            let Some(last) = rows.last() else { return Ok(()) };
            after = last.clone();

            let ids = value::keys(rows.iter().map(|row| &row.id))?;
            let mut write = self.write(token).await?;
            let mut update = update::read(&mut write, ids, &rules).await?;
            // The feed may have been removed once more.
            if names::for_messages(&mut write, &[(name, i64::MIN)]).await?.is_late(name, i64::MIN) {
                return write.commit().await;
            }
            update.resume();
            update::save(&mut write, update).await?;
            write.commit().await?;
        }
    }
}
