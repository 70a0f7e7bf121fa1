//! Brings back the items of a feed of changes that is added again. No single list has all of them, and retention may have
//! deleted the earlier lists.

use serde::Deserialize;
use symphony_model::{alert::Rules, feed::FeedSettings, records::Token};
use symphony_protocols::sql::DatabaseError;

use crate::definitions::names;
use crate::items::update;
use crate::query::value;
use crate::store::Store;

/// Returns a row if the feed has been removed since its last list: a removal appends a space to the settings. The row has
/// the time from which retired items count. Those that a whole list has not brought back were no longer on offer.
const REMOVED_SINCE: &str = r#"
    SELECT CASE WHEN settings LIKE '%"changes_only":true%' THEN 0 ELSE started_at_ms END FROM price_lists
    WHERE settings LIKE '% ' AND id = (
        SELECT id FROM price_lists WHERE feed = $1 AND started_at_ms > 0 AND state IN ('stored', 'storing', 'waiting')
        ORDER BY started_at_ms DESC LIMIT 1)"#;

const RETIRED: &str = "
    SELECT id, stored_at_ms FROM items
    WHERE site = $1 AND retired_at_ms = gone_at_ms AND retired_at_ms >= $2 AND (stored_at_ms, id) > ($3, $4)
    ORDER BY stored_at_ms, id LIMIT 500";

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
        let Some(since_ms) = self.read(REMOVED_SINCE, &[&name]).await?.value::<i64>()? else { return Ok(()) };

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
