//! Hides the findings about the lists of a feed with a secret.
//!
//! A finding may quote the supplier's answer, and that may repeat the secret. Lists of sites are open to everybody, so they
//! hide these findings, unless they are read [for the owner](Store::for_reader).

use std::collections::HashSet;

use serde::Deserialize as _;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{feed::FeedSettings, run::RunResult};

use crate::definitions::rows::Row;
use crate::store::Store;

/// A removed feed keeps its last run, but not its settings.
const FEEDS: &str = "SELECT revision, body FROM definitions WHERE kind = 'feed' AND state <> 'undefined'";

const HIDDEN: &str = "The page of the list's file shows the problems after a login.";

/// Replaces the findings of those `runs` whose source is a feed with a secret by one that quotes nothing.
pub(crate) async fn hide_guarded(store: &Store, mut runs: Vec<(&String, &mut RunResult)>) -> Result<(), DatabaseError> {
    runs.retain(|(_, run)| !run.findings.is_empty());
    if runs.is_empty() || store.is_for_owner {
        return Ok(());
    }

    let feeds: Vec<Row> = store.read(FEEDS, &[]).await?.all()?;
    // A removed feed may have had a secret, and the settings of a later release may have any.
    let has_secret = |Row { body, .. }: &Row| {
        !body.exists() || FeedSettings::deserialize(&body.settings).ok().is_none_or(|it| it.has_secret())
    };
    let guarded: HashSet<_> = feeds.into_iter().filter(has_secret).map(|row| row.body.name).collect();

    for (_, run) in runs.into_iter().filter(|(name, _)| guarded.contains(*name)) {
        // The first is the gravest, and keeps its mark `broken`.
        run.findings.truncate(1);
        run.findings.iter_mut().for_each(|finding| HIDDEN.clone_into(&mut finding.text));
    }
    Ok(())
}
