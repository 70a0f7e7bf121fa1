//! The time at which a site's latest run started.
//!
//! The leader orders runs and items by their times. So a run starts later than the run before it and than every message
//! before it, even if the clock was set back. A run whose times are far from the database's clock goes by that clock.

use std::{io, path::Path};

use symphony_model::{
    clock::{is_ahead, is_far_ahead},
    work::Routine,
};

use super::{files, ledger::Ledger};

const FILE: &str = "run-start";

/// Returns the start of a new run, which is `earliest_ms` or later. When this returns, it is on the disk. Blocks.
pub(crate) fn advance(folder: &Path, ledger: &Ledger, earliest_ms: i64) -> io::Result<i64> {
    let path = folder.join(FILE);
    let before = files::read(&path)?.and_then(|content| str::from_utf8(&content).ok()?.trim().parse().ok());
    let at_ms = after(before, ledger, earliest_ms);
    write(folder, at_ms)?;
    Ok(at_ms)
}

/// Returns the first time from `earliest_ms` on that follows the start of the previous run, and all messages.
fn after(previous_ms: Option<i64>, ledger: &Ledger, earliest_ms: i64) -> i64 {
    let published = ledger.published.values().map(|published| published.scraped_at_ms);
    let pending = ledger.pending.values().map(|publication| publication.item.scraped_at_ms);
    published.chain(pending).chain(previous_ms).map(|at_ms| at_ms.saturating_add(1)).fold(earliest_ms, i64::max)
}

/// Returns the start of a routine run, which needs no file because the leader knows the previous one. Returns none if
/// items wait in the journal or the clocks disagree, so that the run must pass its start through the queue.
pub(crate) fn for_routine(routine: &Routine, ledger: &Ledger, now_ms: i64) -> Option<i64> {
    let start_ms = after(Some(routine.previous_start_ms), ledger, now_ms);
    let database_now_ms = routine.baseline.now_ms;
    let clocks_agree = !is_ahead(start_ms, database_now_ms) && !is_ahead(database_now_ms, now_ms);
    (clocks_agree && ledger.pending.is_empty()).then_some(start_ms)
}

/// Returns whether a run must go by the database's clock. An old start alone is no reason: it may have waited in the
/// queue.
pub(crate) fn needs_database_clock(start_ms: i64, own_now_ms: i64, database_now_ms: i64) -> bool {
    is_far_ahead(start_ms.max(own_now_ms), database_now_ms) || is_far_ahead(database_now_ms, own_now_ms)
}

/// Replaces the start of the latest run. Blocks.
pub(crate) fn write(folder: &Path, at_ms: i64) -> io::Result<()> {
    files::replace(&folder.join(FILE), |file| writeln!(file, "{at_ms}")).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::ledger::tests::{item, publication};

    #[test]
    fn a_routine_run_needs_clocks_that_agree_and_a_journal_without_waiting_items() {
        let baseline =
            symphony_model::work::BaselinePage { items: Vec::new(), next: None, notes: None, now_ms: 60_000 };
        let routine = Routine { previous_start_ms: 59_000, baseline, may_skip_queue: false };
        let mut ledger = Ledger::default();
        let starts = [60_100, 58_000, 50_000, 70_000].map(|now_ms| for_routine(&routine, &ledger, now_ms));
        assert_eq!(starts, [Some(60_100), Some(59_001), None, None]);

        let waiting = publication(&mut ledger, item("a", "1", 2000));
        ledger.pending.insert(waiting.id(), waiting);
        assert_eq!(for_routine(&routine, &ledger, 60_100), None);
    }

    #[test]
    fn a_run_keeps_its_own_clock_while_that_is_near_the_database() {
        let is_needed = |(start, own): (i64, i64)| needs_database_clock(start * 60_000, own * 60_000, 0);
        assert_eq!([(0, 0), (5, 5), (-90, 0)].map(is_needed), [false; 3]);
        assert_eq!([(90, 0), (0, 90), (0, -90)].map(is_needed), [true; 3]);
    }

    #[test]
    fn a_run_starts_after_earlier_runs_and_messages_whichever_time_the_clock_shows() {
        let folder = tempfile::tempdir().unwrap();
        let mut ledger = Ledger::default();
        assert_eq!([900, 400, 400].map(|clock| advance(folder.path(), &ledger, clock).unwrap()), [900, 901, 902]);
        publication(&mut ledger, item("a", "1", 2000));
        assert_eq!([400, 5000].map(|clock| advance(folder.path(), &ledger, clock).unwrap()), [2001, 5000]);
    }
}
