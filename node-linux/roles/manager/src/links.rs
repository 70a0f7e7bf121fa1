//! Fetches the price lists of feeds with a `url`, and uploads them to the leader like files from the FTP server.

use std::time::Duration;

use futures_util::future::BoxFuture;
use metrics::counter;
use symphony_adapters::{backoff::Backoff, tls::Tls};
use symphony_client::WebClient;
use symphony_model::{
    feed::link::{LinkFailure, LinkFile, LinkState, LinkValidators, ListLink},
    records::FileState,
};
use symphony_notify::wording;
use symphony_store::Store;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::ftp_poll::{
    TransferError,
    upload::{UploadOutcome, upload, with_sha256},
};
use crate::known_leader::KnownLeader;

/// Time between searches for a link that is due.
const EVERY: Duration = Duration::from_secs(1);

/// Longest wait after the leader or the database has failed. The next attempt fetches the file again.
const BACKOFF_MAX: Duration = Duration::from_secs(60);

/// Longest time for a link, with all its redirects. It must stay below the 15 minutes after which a manager's lock ends.
const LINK_TIMEOUT: Duration = Duration::from_secs(300);

/// Name of the lock that a manager holds while it fetches, so that no two managers fetch the same link.
const LOCK: &str = "symphony.links";

/// Returns the file behind a link; none if the validators show that the file has not changed.
pub type Download =
    for<'a> fn(&'a ListLink, &'a LinkValidators, &'a Tls) -> BoxFuture<'a, Result<Option<LinkFile>, LinkFailure>>;

/// Fetches one link after the other.
pub(crate) struct Links {
    pub(crate) download: Download,
    pub(crate) tls: Tls,
    pub(crate) database: Store,
    pub(crate) client: WebClient,
    pub(crate) known_leader: KnownLeader,
}

/// What has become of a request for a link.
enum LinkOutcome {
    /// The leader has stored a new file.
    Delivered,
    /// The link still has the file that was stored last.
    Unchanged,
    Failed(LinkFailure),
}

impl Links {
    /// Fetches the links that are due until `shutdown`.
    pub(crate) async fn run(self, shutdown: CancellationToken) {
        let mut backoff = Backoff::new(EVERY, BACKOFF_MAX);
        let cycles = async {
            loop {
                match self.fetch_next().await {
                    Ok(true) => backoff.reset(),
                    Ok(false) => {
                        sleep(EVERY).await;
                        self.database.rest().await;
                    }
                    Err(error) => {
                        tracing::warn!(%error, "the list of a link is not stored; trying again");
                        sleep(backoff.next_wait()).await;
                    }
                }
            }
        };
        shutdown.run_until_cancelled(cycles).await;
    }

    /// Fetches one link that is due, and stores when it is due again. Returns whether there was such a link.
    async fn fetch_next(&self) -> Result<bool, TransferError> {
        if self.known_leader.current().is_none() {
            return Ok(false);
        }
        // An error is ignored here, because other tasks report a database that does not answer.
        let Ok(Some(_)) = self.database.due_link().await else { return Ok(false) };

        let Some(_lock) = self.database.try_lock(LOCK).await? else { return Ok(false) };
        // Another manager may have fetched the link before this one got the lock.
        let Some(mut state) = self.database.due_link().await? else { return Ok(false) };

        let response = timeout(LINK_TIMEOUT, (self.download)(&state.link, &state.validators, &self.tls)).await;
        let outcome = match response {
            Ok(Ok(Some(file))) => self.upload_if_new(&mut state, file).await?,
            Ok(Ok(None)) => LinkOutcome::Unchanged,
            Ok(Err(failure)) => LinkOutcome::Failed(failure),
            Err(_) => LinkOutcome::Failed(format!("it takes longer than {LINK_TIMEOUT:?}").into()),
        };

        let label = outcome.label();
        let due_in = match outcome {
            LinkOutcome::Delivered | LinkOutcome::Unchanged => state.succeed(),
            LinkOutcome::Failed(failure) => {
                tracing::warn!(feed = state.feed, reason = failure.reason, "cannot fetch the list of a link");
                state.fail(failure)
            }
        };
        counter!("symphony_manager_links_total", "outcome" => label).increment(1);

        // The store sends this mail only when the failures become a problem, and not after each of them.
        let mail = state.error.is_some().then(|| wording::failing_link(&state));
        self.database.note_link(&state, due_in, mail).await?;
        Ok(true)
    }

    /// Uploads a file unless it has the content of the last one. Unless the leader refuses it, `state` then describes it.
    async fn upload_if_new(&self, state: &mut LinkState, file: LinkFile) -> Result<LinkOutcome, TransferError> {
        let LinkFile { content, validators, .. } = file;
        let (content, sha256) = with_sha256(content).await?;

        let is_new = state.sha256.as_ref() != Some(&sha256);
        if is_new {
            // The database forgets the former file first. If this manager crashed right after the upload, that file would
            // otherwise still count as the last one, and a return to it would go unnoticed.
            let without_file = LinkState { sha256: None, validators: LinkValidators::default(), ..state.clone() };
            self.database.note_link(&without_file, Duration::ZERO, None).await?;

            // The time of the fetch makes this file the newest, even if the supplier has gone back to an earlier one.
            let modified_at_ms = self.database.now_ms().await?;
            let file = FileState { path: state.path(), size: content.len() as u64, modified_at_ms };

            match upload(&self.client, &self.known_leader, &file, &sha256, content).await? {
                // The ledger lists the stored files. An entry can expire only after it is marked as gone, which happens
                // when a listing of the FTP server lacks the file. There may be no such server, so the entry is marked
                // here.
                UploadOutcome::Stored(token) => drop(self.database.mark_gone(&token, &[file]).await),
                UploadOutcome::Refused(reason) => {
                    return Ok(LinkOutcome::Failed(format!("the leader refuses the file: {reason}").into()));
                }
            }
        }

        state.sha256 = Some(sha256);
        state.validators = validators;
        Ok(if is_new { LinkOutcome::Delivered } else { LinkOutcome::Unchanged })
    }
}

impl LinkOutcome {
    /// Returns the label for the metric.
    fn label(&self) -> &'static str {
        match self {
            Self::Delivered => "delivered",
            Self::Unchanged => "unchanged",
            Self::Failed(_) => "failed",
        }
    }
}
