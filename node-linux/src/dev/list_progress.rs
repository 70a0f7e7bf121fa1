//! Follows the price lists of `dev --once` from the FTP folder and from URLs into the database.

use std::time::Instant;

use symphony_client::WebClient;
use symphony_model::{feed::ListState, pipeline::StageName, records::FileState};
use symphony_store::{DatabaseError, Store};

use super::Pipeline;

/// What a pass needs to know about lists, beside the database.
pub(super) struct ListSources {
    pub(super) client: WebClient,
    pub(super) manager_url: String,
    /// The [`final_failures`] at the start. They are not the fault of this pass.
    pub(super) earlier_failures: Vec<Failure>,
}

/// A version of a file that is not tried again.
#[derive(PartialEq)]
pub(super) enum Failure {
    Refused { id: i64, path: String, reason: String },
    GivenUp(FileState),
}

/// The progress of the lists.
#[derive(Default)]
pub(super) struct ListProgress {
    /// When the manager had delivered all files.
    fetched_at: Option<Instant>,
}

impl ListProgress {
    /// Returns what the lists wait for, for people. The text changes whenever they make progress.
    pub(super) async fn missing(&mut self, pipeline: &Pipeline) -> Result<Option<String>, DatabaseError> {
        let read_at = *pipeline.nodes.lists_read.borrow();
        // `read_at` is the start of the leader's latest search that found no list left to read. The lists are done after
        // three steps:
        // 1. The leader has searched once, which defines the links to fetch.
        // 2. The manager has delivered all files, at `fetched_at`.
        // 3. A search that began after that has found nothing left.
        if read_at.is_some() && self.fetched_at.is_none() {
            if let Some(unfetched) = unfetched(pipeline).await? {
                return Ok(Some(unfetched));
            }
            self.fetched_at = Some(Instant::now());
        }
        if self.fetched_at.is_some() && read_at > self.fetched_at {
            return Ok(None);
        }
        Ok(Some(match pipeline.database.next_received_list().await? {
            Some(next) => format!("the list {} after row {}", next.list.path, next.list.stored_row),
            None => "the leader's search for lists".to_owned(),
        }))
    }
}

/// Returns why lists are not stored.
pub(super) async fn faults(Pipeline { database, lists, .. }: &Pipeline) -> Result<Vec<String>, DatabaseError> {
    let mut faults = Vec::new();
    for failure in final_failures(database).await?.iter().filter(|found| !lists.earlier_failures.contains(found)) {
        faults.push(match failure {
            Failure::Refused { path, reason, .. } => format!("the list {path} is refused: {reason}"),
            Failure::GivenUp(file) => format!("{} cannot be fetched; the page Problems says why", file.path),
        });
    }
    for list in database.held_or_refused_lists().await?.iter().filter(|list| list.state == ListState::Held) {
        faults.push(format!("the list {} waits for a decision on the page Problems", list.path));
    }
    for link in database.failing_links().await? {
        faults.push(format!("the list of the feed {} cannot be fetched: {}", link.feed, link.error));
    }
    Ok(faults)
}

/// Returns the refused lists, and the files that were given up.
pub(super) async fn final_failures(database: &Store) -> Result<Vec<Failure>, DatabaseError> {
    let mut failures: Vec<_> = database.files_given_up().await?.into_iter().map(Failure::GivenUp).collect();
    for list in database.held_or_refused_lists().await?.into_iter().filter(|list| list.state == ListState::Refused) {
        failures.push(Failure::Refused {
            id: list.id,
            path: list.path,
            reason: list.report.refusal.unwrap_or_default(),
        });
    }
    Ok(failures)
}

/// Returns what the manager has yet to fetch.
async fn unfetched(Pipeline { database, health, lists, .. }: &Pipeline) -> Result<Option<String>, DatabaseError> {
    if let Some(link) = database.due_link().await? {
        return Ok(Some(format!("the list of the feed {}", link.feed)));
    }
    // The backlog is also 0 before the first listing.
    let is_listed = health.side_task("ftp").is_up();
    let report = lists.client.pipeline(&lists.manager_url).await.ok().filter(|_| is_listed);
    Ok(match report.and_then(|report| report.stage(StageName::Files)?.backlog) {
        Some(0) => None,
        Some(count) => Some(format!("{count} files in the FTP folder")),
        None => Some("a listing of the FTP folder".to_owned()),
    })
}
