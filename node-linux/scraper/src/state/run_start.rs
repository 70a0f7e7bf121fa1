//! The time at which a site's latest run started.
//!
//! The leader orders runs and items by their times. So a run starts later than the run before it and than every message
//! before it, even if the clock was set back. A run whose times are far from the database's clock goes by that clock.

use std::{io, path::Path};

use symphony_model::clock::is_far_ahead;

use super::{files, ledger::Ledger};

const FILE: &str = "run-start";

/// Returns the start of a new run, which is `earliest_ms` or later. When this returns, it is on the disk. Blocks.
pub(crate) fn advance(folder: &Path, ledger: &Ledger, earliest_ms: i64) -> io::Result<i64> {
    let path = folder.join(FILE);
    let before = files::read(&path)?.and_then(|content| str::from_utf8(&content).ok()?.trim().parse().ok());
    let published = ledger.published.values().map(|published| published.scraped_at_ms);
    let pending = ledger.pending.values().map(|publication| publication.item.scraped_at_ms);
    let at_ms = published.chain(pending).chain(before).map(|at_ms| at_ms.saturating_add(1)).fold(earliest_ms, i64::max);
    write(folder, at_ms)?;
    Ok(at_ms)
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
