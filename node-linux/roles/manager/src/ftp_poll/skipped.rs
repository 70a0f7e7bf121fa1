//! Shows what is on the FTP server and cannot be fetched, in the list of dead files.
//!
//! Unlike a file that was given up, such an entry is tried again and again, and leaves the list with its cause. Its row
//! has the size and time 0, so that it stands for no version of a file.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    mem,
};

use metrics::counter;
use symphony_model::records::{DeadFile, FileState, Token};
use symphony_notify::wording;
use symphony_store::{DatabaseError, Store};

/// Most entries in the list, beside the one that says that there are more.
const SKIPPED_MAX: usize = 1000;
/// Most dead files that a manager reads at once.
pub(super) const DEAD_READ_MAX: u32 = 100_000;
/// Longest path of an entry, in bytes. The database takes 2048.
const SHOWN_PATH_LEN_MAX: usize = 2000;

/// Keeps the list up to date.
#[derive(Default)]
pub(super) struct Skipped {
    /// The paths that the cycle before has skipped.
    before: HashSet<String>,
}

impl Skipped {
    /// Adds what two cycles in a row have skipped: a file may vanish during one. Removes an entry that is not skipped,
    /// unless its path is `undecided`, because another manager or an earlier process may know more about it.
    ///
    /// `reasons` are by path. `root` is the path of `ftp.folder`.
    pub(super) async fn show(
        &mut self,
        root: &str,
        reasons: BTreeMap<String, String>,
        undecided: &HashSet<&str>,
        database: &Store,
        token: &Token,
    ) -> Result<(), DatabaseError> {
        let reasons = bounded(root, reasons);
        let before = mem::replace(&mut self.before, reasons.keys().cloned().collect());
        let (dead, _) = database.dead_files(DEAD_READ_MAX).await?;
        let rows = dead.iter().filter(|dead| is_skipped(dead));
        let shown: HashMap<_, _> = rows.map(|dead| (dead.file.path.as_str(), dead.reason.as_str())).collect();
        for (path, reason) in reasons.iter().filter(|(path, _)| before.contains(*path)) {
            if shown.get(path.as_str()) != Some(&reason.as_str()) {
                let state = FileState { path: path.clone(), size: 0, modified_at_ms: 0 };
                database.give_up_file(token, &state, reason, wording::skipped(path, reason)).await?;
                tracing::warn!(path, reason, "not fetched from the FTP server");
                counter!("symphony_manager_files_total", "outcome" => "refused").increment(1);
            }
        }
        for path in shown.into_keys().filter(|path| !reasons.contains_key(*path) && !undecided.contains(path)) {
            // This only removes the entry from the list of dead files.
            database.retry_files(token, Some(path)).await?;
        }
        Ok(())
    }
}

/// Returns whether a dead file is an entry of this kind.
pub(super) fn is_skipped(dead: &DeadFile) -> bool {
    (dead.file.size, dead.file.modified_at_ms) == (0, 0)
}

/// Returns the entries as the database can keep them.
fn bounded(root: &str, reasons: BTreeMap<String, String>) -> BTreeMap<String, String> {
    let more = (reasons.len() > SKIPPED_MAX)
        .then(|| (format!("{root}*"), format!("more than {SKIPPED_MAX} entries are not fetched; these are the first")));
    let entries = reasons.into_iter().take(SKIPPED_MAX).chain(more).map(|(mut path, reason)| {
        while path.len() > SHOWN_PATH_LEN_MAX {
            path.pop();
        }
        (path, symphony_store::cut_reason(&reason))
    });
    entries.collect()
}
