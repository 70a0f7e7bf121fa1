//! Hides the findings about the lists of feeds.
//!
//! A finding may quote a file, and visitors never see the content of one. So lists of sites hide these findings, unless they
//! are read [for the owner](Store::for_reader).

use std::collections::HashSet;

use symphony_adapters::sql::DatabaseError;
use symphony_model::run::RunResult;

use crate::definitions::rows::Row;
use crate::store::Store;

/// A removed feed keeps its last run.
const FEEDS: &str = "SELECT revision, body FROM definitions WHERE kind = 'feed' AND state <> 'undefined'";

const HIDDEN: &str = "The problems of the list are shown after a login.";

/// Replaces the findings of those `runs` whose source is a feed by one that quotes nothing.
pub(crate) async fn hide_guarded(store: &Store, mut runs: Vec<(&String, &mut RunResult)>) -> Result<(), DatabaseError> {
    runs.retain(|(_, run)| !run.findings.is_empty());
    if runs.is_empty() || store.is_for_owner {
        return Ok(());
    }

    let feeds: Vec<Row> = store.read(FEEDS, &[]).await?.all()?;
    let feeds: HashSet<_> = feeds.into_iter().map(|row| row.body.name).collect();
    for (_, run) in runs.into_iter().filter(|(name, _)| feeds.contains(*name)) {
        // The first is the gravest, and keeps its mark `broken`.
        run.findings.truncate(1);
        run.findings.iter_mut().for_each(|finding| HIDDEN.clone_into(&mut finding.text));
    }
    Ok(())
}
