//! Reads the inputs of an [`Update`], and writes its results.

use std::collections::VecDeque;

use futures_util::future::join;
use serde::Deserialize;
use symphony_adapters::{sql::DatabaseError, task};
use symphony_model::{
    alert::Rules,
    item::{Item, weight::Weight},
    records::Token,
    update::Update,
};
use tokio::sync::oneshot;

use crate::{
    alerts::{raised, watches},
    changes::history::{self, NewChanges},
    items::{
        row::{self, Stored},
        row_locks,
    },
    query::value,
    search::segments,
    store::Store,
    write::Write,
};

/// Returns up to 500 items that an earlier release has written. Such a release has moved `stored_at_ms`, but neither
/// `derived_at_ms` nor `summarized_at_ms`: see the module `row`.
const BEHIND: &str = "
    SELECT id, summarized_at_ms IS NULL OR summarized_at_ms <> stored_at_ms AS has_old_notes,
        (SELECT MAX(id) FROM changes WHERE item_id = items.id) AS change_id
    FROM items WHERE derived_at_ms IS NULL OR derived_at_ms <> stored_at_ms ORDER BY id LIMIT 500";

/// Tells the nodes that keep items in memory that items have moved to another site or group without a change.
pub const REGROUP: &str = "UPDATE change_ids SET regrouped = regrouped + 1";

/// Fewest items that another thread prepares. Waking it costs as much as preparing some.
const THREAD_ITEMS_MIN: usize = 16;

#[derive(Deserialize)]
struct BehindRow {
    id: String,
    has_old_notes: bool,
    /// The item's latest change.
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

        let rules = Rules::default();
        let mut write = self.write(token).await?;
        let mut steps = Steps::new(rows.iter().map(|row| row.id.clone()));
        while let Some(Step { mut update, .. }) = steps.next(&mut write, &rules).await? {
            let outdated: Vec<_> =
                rows.iter().filter(|row| row.has_old_notes && update.states.contains_key(&row.id)).collect();
            let latest_ids: Vec<_> = outdated.iter().filter_map(|row| row.change_id).collect();
            let latest = history::with_ids(&mut write, &latest_ids, Weight::UNLIMITED).await?.rows;

            // The rows get other texts, and keep their times.
            if let Some(at_ms) = update.states.values().map(|state| state.stored_at_ms).min() {
                segments::drop_from(&mut write, at_ms).await?;
            }
            update.catch_up(outdated.iter().map(|row| row.id.as_str()), &latest);
            save(&mut write, update).await?;
        }
        write.finish(REGROUP, &[]).await.map(|_| rows.len())
    }

    /// Returns whether [`Store::catch_up_items`] has work left.
    pub(crate) async fn has_items_behind(&self) -> Result<bool, DatabaseError> {
        Ok(!self.read(BEHIND, &[]).await?.is_empty())
    }
}

/// Items that a transaction changes a few at a time, because their stored states may be large.
pub(crate) struct Steps {
    /// The ids of the items that no step has had yet.
    ids: VecDeque<String>,
    /// How many items the next step asks for. The first step asks for all, and each later one by the sizes just seen.
    len: usize,
}

/// Some items of [`Steps`]. Save the update before the next step.
pub(crate) struct Step<'a> {
    /// The ids of these items, including the items that are not stored yet.
    pub(crate) ids: Vec<String>,
    pub(crate) update: Update<'a>,
}

impl Steps {
    pub(crate) fn new(ids: impl Iterator<Item = String>) -> Self {
        Self { ids: ids.collect(), len: usize::MAX }
    }

    /// Works like [`read`] for as many of the remaining items as fit into [`Weight::STEP_MAX`].
    pub(crate) async fn next<'a>(
        &mut self,
        write: &mut Write,
        rules: &'a Rules,
    ) -> Result<Option<Step<'a>>, DatabaseError> {
        if self.ids.is_empty() {
            return Ok(None);
        }
        // The lock keeps other transactions from changing items. With it comes the id of the latest change, from which
        // the update numbers its own.
        let last_id = history::lock(write).await?;

        let len = self.len.min(self.ids.len());
        let mut ids: Vec<_> = self.ids.drain(..len).collect();
        let stored = row::read(write, &value::keys(ids.iter())?, Weight::STEP_MAX).await?;
        let found = &stored.states;
        self.len = found.len_next;
        if found.is_cut {
            // The query has stopped at the weight limit, so a missing row does not show that an item is new. Those ids wait
            // for a later step.
            let is_read = |id: &String| found.rows.iter().any(|state| state.item.id == value::text(id));
            self.ids.extend(ids.extract_if(.., |id| !is_read(id)));
        }

        let update = begin_update(write, stored, rules, last_id).await?;
        Ok(Some(Step { ids, update }))
    }
}

/// Reads the items with the [`value::keys`] `ids`. No other transaction changes any item until this one ends.
pub async fn read<'a>(write: &mut Write, ids: String, rules: &'a Rules) -> Result<Update<'a>, DatabaseError> {
    let last_id = history::lock(write).await?;
    let stored = row::read(write, &ids, Weight::UNLIMITED).await?;
    begin_update(write, stored, rules, last_id).await
}

/// Reads the watches of the items, and begins their update. `last_id` is the id of the latest change.
async fn begin_update<'a>(
    write: &mut Write,
    Stored { states, has_watches }: Stored,
    rules: &'a Rules,
    last_id: i64,
) -> Result<Update<'a>, DatabaseError> {
    let mut watches = Vec::new();
    if has_watches {
        let ids = value::keys(states.rows.iter().map(|state| &state.item.id))?;
        watches = write.session.run(watches::OF_ITEMS, &[&ids]).await?.all()?;
    }
    let mut update = Update::new(states.rows, &watches, rules, last_id, write.now_ms);
    update.observer = write.extension.observer();
    Ok(update)
}

/// Shows the application the items that an update is about to receive.
pub(crate) async fn announce(
    write: &mut Write,
    update: &mut Update<'_>,
    coming: &[&Item],
) -> Result<(), DatabaseError> {
    write.extension.clone().before_changes(write, update, coming).await
}

/// Writes the items, their changes and their alerts.
pub async fn save(write: &mut Write, update: Update<'_>) -> Result<(), DatabaseError> {
    let Update { states, mut changes, mut alerts, list, rules, .. } = update;
    let extension = write.extension.clone();

    row_locks::check(write, &states).await?;

    // While the database stores the changes, another thread turns the items into JSON, and frees their memory.
    let (sender, receiver) = oneshot::channel();
    let is_worth_thread = states.len() >= THREAD_ITEMS_MIN;
    let of_thread = extension.clone();
    let preparing = task::blocking_if(is_worth_thread, move || {
        let batches = row::Batches::new(&states, &list.export_times, &*of_thread);
        // Nobody receives them if the writing has failed.
        drop(sender.send(batches));
    });

    let writing = async {
        let new_changes = NewChanges::new(&changes)?;
        // Only alerts need the changes from here on, and those of a large item take much memory.
        if alerts.is_empty() {
            changes.clear();
        }
        if let Some(new_changes) = new_changes {
            new_changes.insert(write).await?;
        }

        let batches = write.wait_for(receiver).await?;
        let batches = batches.map_err(|_| DatabaseError::Unavailable("the items cannot be prepared".into()))?;
        batches?.write(write).await?;

        if !alerts.is_empty() {
            extension.after_changes(write, &mut alerts, &changes, rules).await?;
        }
        raised::insert(write, &alerts).await
    };

    // A failure of the thread drops the sender, so `writing` reports that too.
    let (_, written) = join(preparing, writing).await;
    written
}
