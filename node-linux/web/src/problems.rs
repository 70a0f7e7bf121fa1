//! The one list of everything that needs a person. The Problems page, the menu and `GET /v1/status` show it.
//!
//! - `entry`: a problem with its cause and its remedy.
//! - `sites`, `sources`, `alerts`, `storage`: find and word the problems of each subject.
//! - `summary`: the recent numbers, which every page needs.

mod alerts;
mod entry;
mod sites;
mod sources;
mod storage;
mod summary;

use std::time::Duration;

use symphony_protocols::task;
use symphony_store::DatabaseError;
use tokio::time::timeout;

pub(crate) use self::{
    alerts::lacks_mail_server,
    entry::{ProblemDetail, ProblemEntry, ProblemKind},
    summary::{ProblemSummary, RecentProblems},
};
use crate::WebState;

/// Longest wait for the header of a page. The pages for operators must work without the database.
pub(crate) const PAGE_WAIT_MAX: Duration = Duration::from_millis(300);

/// Returns all problems. Those that silence the most alerts come first.
pub(crate) async fn read(web: &WebState) -> Result<Vec<ProblemEntry>, DatabaseError> {
    let stored = Box::pin(read_stored(web)).await;
    let entries = match storage::damage(web) {
        // Damage may well make the rest unreadable.
        Some(damage) => [vec![damage], stored.unwrap_or_default()].concat(),
        None => stored?,
    };
    web.recent_problems.remember(ProblemSummary::new(&entries));
    Ok(entries)
}

/// Returns a summary of the last second, or else the last known one. A slow reading goes on for later pages.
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

    let mut entries = alerts::stuck_notices(web).await?;
    entries.extend(sources::products(web).await?);
    entries.extend(sites::read(&web.database, &defined).await?);
    entries.extend(sources::links(&web.database).await?);
    entries.extend(sources::lists(&web.database).await?);
    entries.extend(sources::shared_ids(&web.database).await?);
    entries.extend(alerts::rules(&web.database, &defined).await?);
    entries.extend(storage::dead(web).await?);
    Ok(entries)
}
