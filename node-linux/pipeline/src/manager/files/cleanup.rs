//! Deletes stored files from the FTP server, and removes missing files from the ledger.
//!
//! Only the database decides which files may be deleted: the ledger says when the leader committed each file. Each run
//! reads one page of the ledger, so its cost does not depend on the number of files.

use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

use metrics::counter;
use symphony_adapters::{
    backoff::Backoff,
    database::Database,
    ftp::{FtpClient, FtpError, RemoteFile},
};
use symphony_config::RetentionPolicy;
use symphony_model::records::{DeadFile, FileState, LedgerEntry, Token};

use super::RoundError;

/// Time between runs.
const EVERY: Duration = Duration::from_secs(10);
/// Most ledger entries and dead files in one run.
const PAGE: u32 = 200;
/// Younger files may be missing in the listing because they were uploaded after it: a round takes up to half an hour.
const LISTED_WITHIN: Duration = Duration::from_secs(3600);
/// Backoff after the server refused to delete a file.
const REFUSED_WAIT: (Duration, Duration) = (Duration::from_secs(60), Duration::from_secs(6 * 3600));

pub(super) struct Cleanup {
    /// How long stored and dead files stay on the server.
    policy: RetentionPolicy,
    next_at: Instant,
    /// End of the last page of the ledger.
    after: Option<LedgerEntry>,
    refusals: Backoff,
    /// When to try again, if the server refuses to delete.
    refused_until: Option<Instant>,
}

impl Cleanup {
    pub(super) fn new(policy: RetentionPolicy) -> Self {
        Self {
            policy,
            next_at: Instant::now(),
            after: None,
            refusals: Backoff::new(REFUSED_WAIT.0, REFUSED_WAIT.1),
            refused_until: None,
        }
    }

    /// Compares a page of the ledger with a listing of the server, and deletes old files there.
    pub(super) async fn run(
        &mut self,
        ftp: &mut FtpClient,
        listing: &[RemoteFile],
        (database, token): (&Database, &Token),
    ) -> Result<(), RoundError> {
        if Instant::now() < self.next_at {
            return Ok(());
        }
        self.next_at = Instant::now() + EVERY;
        let now_ms = database.now_ms().await?;
        let (policy, start_ms) = (self.policy.clone(), database.retention_start_ms().await?);
        // A file may have waited on the server during the upgrade.
        let limits = |file: &FileState, handled_ms: i64| policy.at(handled_ms.min(file.modified_at_ms), start_ms);
        let by_path: HashMap<&str, &RemoteFile> = listing.iter().map(|file| (file.path.as_str(), file)).collect();

        let page = database.ledger(self.after.as_ref(), PAGE).await?;
        let is_last = page.len() < usize::try_from(PAGE).unwrap_or(usize::MAX);
        self.after = page.last().filter(|_| !is_last).cloned();
        let mut gone = Vec::new();
        for LedgerEntry { file, stored_at_ms } in page {
            let is_older = |age| is_older(stored_at_ms, now_ms, age);
            let is_gone = match find(&by_path, &file) {
                Some(listed) => is_older(limits(&file, stored_at_ms).ftp) && self.delete(ftp, listed).await?,
                None => is_older(Some(LISTED_WITHIN)),
            };
            if is_gone {
                gone.push(file);
            }
        }
        if !gone.is_empty() {
            database.mark_gone(token, &gone).await?;
        }

        let (dead, _) = database.dead_files(PAGE).await?;
        let age = |dead: &DeadFile| limits(&dead.file, dead.given_up_at_ms).dead;
        for dead in dead.iter().filter(|dead| is_older(dead.given_up_at_ms, now_ms, age(dead))) {
            let is_gone = match find(&by_path, &dead.file) {
                Some(listed) => self.delete(ftp, listed).await?,
                None => true,
            };
            if is_gone {
                database.retry_files(token, Some(&dead.file.path)).await?;
            }
        }
        Ok(())
    }

    /// Returns whether the file is gone from the server.
    async fn delete(&mut self, ftp: &mut FtpClient, file: &RemoteFile) -> Result<bool, RoundError> {
        if self.refused_until.is_some_and(|until| Instant::now() < until) {
            return Ok(false);
        }
        match ftp.remove(file).await {
            Ok(()) => {
                tracing::debug!(path = file.path, "deleted from the FTP server");
                counter!("symphony_deleted_total", "kind" => "ftp_file").increment(1);
                self.refused_until = None;
                self.refusals.reset();
                Ok(true)
            }
            Err(error @ FtpError::Refused { .. }) => {
                if self.refused_until.is_none() {
                    tracing::warn!(
                        path = file.path,
                        %error,
                        "the FTP server does not let this account delete files: those that are stored stay there. Allow it, \
                         or set retention.ftp = \"forever\""
                    );
                }
                self.refused_until = Some(Instant::now() + self.refusals.next_wait());
                Ok(false)
            }
            // The file has changed, so it is fetched again.
            Err(FtpError::Changed(_)) => Ok(false),
            Err(error) => Err(error.into()),
        }
    }
}

/// Returns the file on the server, if it has not changed.
fn find<'a>(by_path: &HashMap<&str, &'a RemoteFile>, file: &FileState) -> Option<&'a RemoteFile> {
    let listed = by_path.get(file.path.as_str())?;
    ((listed.size, listed.modified_at_ms) == (file.size, file.modified_at_ms)).then_some(*listed)
}

/// Returns whether a time is older than a limit, if there is one.
fn is_older(at_ms: i64, now_ms: i64, age: Option<Duration>) -> bool {
    let age = age.and_then(|age| i64::try_from(age.as_millis()).ok());
    age.is_some_and(|age_ms| at_ms < now_ms.saturating_sub(age_ms))
}
