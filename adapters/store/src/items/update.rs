//! Reads the inputs of an [`Update`], and writes its results.

use futures_util::future::join;
use serde::Deserialize;
use symphony_model::{alert::Rules, records::Token, update::Update};
use symphony_protocols::{sql::DatabaseError, task};
use tokio::sync::oneshot;

use crate::alerts::raised;
use crate::alerts::watches;
use crate::changes::history;
use crate::items::matching;
use crate::items::moves;
use crate::items::row;
use crate::query::value;
use crate::store::Store;
use crate::write::Write;

/// Returns as many items that an earlier release has written as one transaction may update.
const BEHIND: &str = "
    SELECT id, summarized_at_ms IS NULL OR summarized_at_ms <> stored_at_ms AS has_old_notes,
        (SELECT MAX(id) FROM changes WHERE item_id = items.id) AS change_id
    FROM items WHERE derived_at_ms IS NULL OR derived_at_ms <> stored_at_ms ORDER BY id LIMIT 500";

#[derive(Deserialize)]
struct BehindRow {
    id: String,
    has_old_notes: bool,
    change_id: Option<i64>,
}

impl Store {
    /// Fills in the columns for sorting, searching and matching of some items that an earlier release has written. Returns how
    /// many. Call it until it returns 0.
    pub async fn catch_up_items(&self, token: &Token) -> Result<usize, DatabaseError> {
        let rows: Vec<BehindRow> = self.read(BEHIND, &[]).await?.all()?;
        if rows.is_empty() {
            return Ok(0);
        }
        let ids = value::keys(rows.iter().map(|row| &row.id))?;
        let rules = Rules::default();
        let mut write = self.write(token).await?;
        let outdated = || rows.iter().filter(|row| row.has_old_notes);
        let latest: Vec<_> = outdated().filter_map(|row| row.change_id).collect();
        let latest = history::with_ids(&mut write, &latest).await?;
        let mut update = read(&mut write, ids, &rules).await?;
        update.catch_up(outdated().map(|row| row.id.as_str()), &latest);
        save(&mut write, update).await?;
        write.finish(matching::REGROUP, &[]).await.map(|_| rows.len())
    }
}

/// Reads the items with the [`value::keys`] `ids`. No other transaction changes any item until this one ends.
pub(crate) async fn read<'a>(write: &mut Write, ids: String, rules: &'a Rules) -> Result<Update<'a>, DatabaseError> {
    let last_id = history::lock(write).await?;
    let states = row::read(write, &ids).await?;
    let watches =
        if states.is_empty() { Vec::new() } else { write.session.run(watches::OF_ITEMS, &[&ids]).await?.all()? };
    Ok(Update::new(states, &watches, rules, last_id, write.now_ms))
}

/// Writes the items, their changes and their alerts.
pub(crate) async fn save(write: &mut Write, update: Update<'_>) -> Result<(), DatabaseError> {
    let Update { states, changes, mut alerts, moves, export_times, .. } = update;
    let (sender, batches) = oneshot::channel();
    // While the database works, another thread prepares the items, and frees their memory.
    let preparing = task::blocking(move || drop(sender.send(row::Batches::new(&states, &export_times))));
    let writing = async {
        history::insert(write, &changes).await?;
        let batches = batches.await.map_err(|_| DatabaseError::Unavailable("the items cannot be prepared".into()))?;
        batches?.write(write).await?;
        moves::add(write, moves).await?;
        Box::pin(raised::drop_other_variants(write, &mut alerts, &changes)).await?;
        raised::drop_repeats(write, &mut alerts, &changes).await?;
        raised::insert(write, &alerts).await
    };
    join(preparing, writing).await.1
}
