//! Fetches the lists of feeds with a `url`, and uploads them to the leader like files from the FTP server.

use std::time::Duration;

use futures_util::future::BoxFuture;
use metrics::counter;
use symphony_client::WebClient;
use symphony_model::{
    feed::link::{LinkFailure, LinkFile, LinkState, LinkValidators, ListLink},
    records::FileState,
};
use symphony_pipeline::wording;
use symphony_protocols::{backoff::Backoff, tls::Tls};
use symphony_store::Store;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::files::{
    TransferError,
    upload::{UploadOutcome, upload, with_sha256},
};
use crate::known_leader::KnownLeader;

/// Time between searches for a link that is due.
const EVERY: Duration = Duration::from_secs(1);

/// Longest wait after the leader or the database has failed. The next attempt fetches the file again.
const BACKOFF_MAX: Duration = Duration::from_secs(60);

/// Longest time for a link, with all its redirects. The lock of a manager ends after 15 minutes.
const LINK_TIMEOUT: Duration = Duration::from_secs(300);

/// Name of the lock that a manager holds while it fetches, so that no two managers fetch the same link.
const LOCK: &str = "symphony.links";

/// Returns the file behind a link; none if it is still the one with these validators.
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

    /// Returns whether there was a link to fetch.
    async fn fetch_next(&self) -> Result<bool, TransferError> {
        // Other parts report a database that does not answer.
        if self.known_leader.current().is_none() || !matches!(self.database.due_link().await, Ok(Some(_))) {
            return Ok(false);
        }
        let Some(_lock) = self.database.try_lock(LOCK).await? else { return Ok(false) };
        // Another manager may have fetched it before this one got the lock.
        let Some(mut state) = self.database.due_link().await? else { return Ok(false) };
        let response =
            tokio::time::timeout(LINK_TIMEOUT, (self.download)(&state.link, &state.validators, &self.tls)).await;
        let outcome = match response.unwrap_or_else(|_| Err(format!("it takes longer than {LINK_TIMEOUT:?}").into())) {
            Ok(Some(file)) => self.deliver(&mut state, file).await?,
            Ok(None) => Ok("unchanged"),
            Err(failure) => Err(failure),
        };
        let (label, wait) = match outcome {
            Ok(label) => (label, state.succeed()),
            Err(failure) => {
                tracing::warn!(feed = state.feed, reason = failure.reason, "cannot fetch the list of a link");
                ("failed", state.fail(failure))
            }
        };
        counter!("symphony_manager_links_total", "outcome" => label).increment(1);
        let mail = state.error.is_some().then(|| wording::failing_link(&state));
        self.database.note_link(&state, wait, mail).await?;
        Ok(true)
    }

    /// Uploads a file unless it is the last one again. Returns the outcome for the metric.
    async fn deliver(
        &self,
        state: &mut LinkState,
        LinkFile { content, validators, .. }: LinkFile,
    ) -> Result<Result<&'static str, LinkFailure>, TransferError> {
        let (content, sha256) = with_sha256(content).await?;
        let is_new = state.sha256.as_ref() != Some(&sha256);
        if is_new {
            // If this manager ends after the upload, the former file must not count as the stored one.
            let unknown = LinkState { sha256: None, validators: LinkValidators::default(), ..state.clone() };
            self.database.note_link(&unknown, Duration::ZERO, None).await?;

            // The last file that was fetched is the newest, also if the supplier has gone back to an earlier one.
            let modified_at_ms = self.database.now_ms().await?;
            let file = FileState { path: state.path(), size: content.len() as u64, modified_at_ms };
            match upload(&self.client, &self.known_leader, &file, &sha256, content).await? {
                // No listing of the FTP server ends the entry of the ledger, if there is no such server.
                UploadOutcome::Stored(token) => drop(self.database.mark_gone(&token, &[file]).await),
                UploadOutcome::Refused(reason) => {
                    return Ok(Err(format!("the leader refuses the file: {reason}").into()));
                }
            }
        }
        state.sha256 = Some(sha256);
        state.validators = validators;
        Ok(Ok(if is_new { "delivered" } else { "unchanged" }))
    }
}
