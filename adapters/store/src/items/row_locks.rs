//! Finds the items whose rows another client of PostgreSQL has locked, as an `UPDATE` does until its transaction ends.
//!
//! Only one transaction at a time changes items. If it waited for such a row, all other items would wait behind it. So it
//! fails after a moment, and its error names the item and the process.

use std::{collections::BTreeMap, time::Duration};

use symphony_adapters::sql::DatabaseError;
use symphony_model::change::{Dirty, ItemState};
use tokio::time::{Instant, sleep};

use crate::query::value;
use crate::write::Write;

/// Longest wait for a locked row. It outlasts a single statement of the other client.
const WAIT_MAX: Duration = Duration::from_millis(200);
/// Time between two checks during that wait.
const CHECK_EVERY: Duration = Duration::from_millis(25);

/// Returns the process that has locked the item `$1`; none if several share the lock.
const PROCESS: &str = "
    SELECT pid::bigint FROM items JOIN pg_locks ON transactionid = items.xmax AND granted WHERE id = $1 AND pid IS NOT NULL";

/// Fails if another client keeps a row locked that must be written.
pub(super) async fn check(write: &mut Write, states: &BTreeMap<String, ItemState>) -> Result<(), DatabaseError> {
    let Some(query) = write.session.dialect.locked_item.filter(|_| write.may_meet_lock) else { return Ok(()) };
    let is_rewritten = |state: &&ItemState| state.dirty != Dirty::Nothing && state.stored_keys.is_some();
    let ids: Vec<_> = states.values().filter(is_rewritten).map(|state| &state.item.id).collect();
    if ids.is_empty() {
        return Ok(());
    }

    let ids = value::keys(ids.into_iter())?;
    let deadline = Instant::now() + WAIT_MAX;
    while let Some(id) = write.session.run(query, &[&ids]).await?.value::<String>()? {
        if Instant::now() >= deadline {
            let process: Option<i64> = write.session.run(PROCESS, &[&id]).await?.value()?;
            let client =
                process.map_or_else(|| "another client".to_owned(), |pid| format!("PostgreSQL's process {pid}"));
            return Err(DatabaseError::Unavailable(format!("{client} has locked the item {id:?}")));
        }
        sleep(CHECK_EVERY).await;
    }
    Ok(())
}
