//! The time at which a site's latest run started.
//!
//! The leader orders runs and items by their times. So a run starts later than the run before it and than every message
//! before it, even if the clock was set back.

use std::{io, path::Path};

use super::{files, ledger::Ledger};

const FILE: &str = "run-start";

/// Returns the start of a new run, which is `earliest_ms` or later. When this returns, it is on the disk. Blocks.
pub(crate) fn advance(folder: &Path, ledger: &Ledger, earliest_ms: i64) -> io::Result<i64> {
    let path = folder.join(FILE);
    let before = files::read(&path)?.and_then(|content| str::from_utf8(&content).ok()?.trim().parse().ok());
    let published = ledger.published.values().map(|published| published.scraped_at_ms);
    let pending = ledger.pending.values().map(|publication| publication.item.scraped_at_ms);
    let at_ms = published.chain(pending).chain(before).map(|at_ms| at_ms.saturating_add(1)).fold(earliest_ms, i64::max);
    files::replace(&path, |file| writeln!(file, "{at_ms}"))?;
    Ok(at_ms)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remember::ledger::tests::{item, publication};

    #[test]
    fn a_run_starts_after_earlier_runs_and_messages_whichever_time_the_clock_shows() {
        let (folder, mut ledger) = (tempfile::tempdir().unwrap(), Ledger::default());
        assert_eq!([900, 400, 400].map(|clock| advance(folder.path(), &ledger, clock).unwrap()), [900, 901, 902]);
        publication(&mut ledger, item("a", "1", 2000));
        assert_eq!([400, 5000].map(|clock| advance(folder.path(), &ledger, clock).unwrap()), [2001, 5000]);
    }
}
