//! The one list of everything that needs a person. The Problems page, the menu and `GET /v1/status` show it.
//!
//! - `entry`: a problem with its cause and its remedy.
//! - `faults`, `sites`, `sources`, `alerts`, `silent_rules`, `storage`: find and word the problems of each subject.
//! - `summary`: the recent numbers, which every page needs.

mod alerts;
mod entry;
mod faults;
mod silent_rules;
mod sites;
mod sources;
mod storage;
mod summary;

use std::time::Duration;

use symphony_adapters::task;
use symphony_faults::{DATABASE, stages::within};
use symphony_store::DatabaseError;
use tokio::time::timeout;

pub use self::{
    alerts::lacks_mail_server,
    entry::{ProblemDetail, ProblemEntry, ProblemKind},
};
pub(crate) use self::{
    faults::faults_beside_stages,
    silent_rules::MetNeeds,
    summary::{ProblemSummary, RecentProblems},
};
use crate::WebState;

/// Longest wait for the header of a page. The pages for operators must work without the database.
pub(crate) const PAGE_WAIT_MAX: Duration = Duration::from_millis(300);
/// Longest wait for a database whose latest check has failed.
const OUTAGE_WAIT: Duration = Duration::from_secs(1);

/// Returns all problems. Those that silence the most alerts come first. Without the database, only the faults are known.
pub(crate) async fn read(web: &WebState) -> Vec<ProblemEntry> {
    let stored = unless_away(web, Box::pin(read_stored(web))).await;
    let damage = storage::damage(web);
    // Damage may well make the rest unreadable.
    let database_error = stored.as_ref().err().filter(|_| damage.is_none()).cloned();
    let mut stored = stored.unwrap_or_default();
    let mut faults = faults::read(web, database_error);
    faults::merge_mail_server(&mut faults, &mut stored);

    let entries = [Vec::from_iter(damage), faults, stored].concat();
    web.recent_problems.remember(ProblemSummary::new(&entries));
    entries
}

/// Reads from the database, but gives up soon if that is known to be away. The error is the reason in words.
pub(crate) async fn unless_away<T>(
    web: &WebState,
    reading: impl Future<Output = Result<T, DatabaseError>>,
) -> Result<T, String> {
    if *web.reaches_database.borrow() {
        return reading.await.map_err(|error| error.to_string());
    }
    within(OUTAGE_WAIT, reading).await.map_err(|late| web.health.error_of(DATABASE).unwrap_or(late))
}

/// Returns a summary that is at most a second old. If reading the problems takes too long, it returns the last known summary,
/// and the reading goes on for later pages.
pub(crate) async fn summary(web: &WebState) -> ProblemSummary {
    if web.recent_problems.claim_reading() {
        let web = web.clone();
        let reading = task::spawn(async move { drop(read(&web).await) });
        let _ = timeout(PAGE_WAIT_MAX, reading).await;
    }
    web.recent_problems.summary()
}

async fn read_stored(web: &WebState) -> Result<Vec<ProblemEntry>, DatabaseError> {
    let defined = web.definitions.current().await?;
    let numbers = web.database.number_columns().await?;

    let mut entries = alerts::stuck_notices(web).await?;
    entries.extend(web.application.problems(web).await?);
    entries.extend(sites::read(&web.database, &defined).await?);
    entries.extend(sources::links(&web.database).await?);
    entries.extend(sources::lists(&web.database).await?);
    entries.extend(sources::ambiguous_columns(&defined, &numbers));
    entries.extend(alerts::rules(&web.database, &defined).await?);
    entries.extend(silent_rules::read(web, &defined).await?);
    entries.extend(storage::dead(web).await?);
    Ok(entries)
}
