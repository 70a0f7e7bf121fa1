//! Fetches new files from the FTP server, and uploads them to the leader.
//!
//! Each cycle takes these steps on one connection:
//!
//! 1. `scan` lists the server, as far as `selection` wants its entries.
//! 2. `listings` compares that with the listing before, to tell which files are complete.
//! 3. `fetch` downloads those files, and `upload` sends each to the leader.
//! 4. `skipped` shows the operator what cannot be fetched.
//! 5. `cleanup` deletes old files from the server once they are stored. `report` recognises the scraper's own files.
//!    Any other file is compared with its stored copy first, and is fetched again if the two differ.
//!
//! These names count as unfinished uploads: `*.part`, `*.filepart`, `*.partial`, `*.tmp`, `*.temp`, `*.crdownload`,
//! `*.upload`, `*.uploading`, `*.writing`, `*.inprogress`, `*.incomplete`, `*._COPYING_`, `~$*`, and a UUID after the
//! extension.

mod cleanup;
mod fetch;
mod listings;
mod report;
mod scan;
mod selection;
mod skipped;
pub(crate) mod upload;

use std::{
    collections::HashSet,
    mem,
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use metrics::gauge;
use symphony_adapters::{
    backoff::Backoff,
    ftp::{FtpClient, FtpError, FtpSettings, RemoteFile},
    http::Dependency,
    tls::Tls,
};
use symphony_client::WebClient;
use symphony_config as config;
use symphony_model::records::{FileState, Token};
use symphony_routes::gauge::as_gauge;
use symphony_store::{DatabaseError, Store};
use thiserror::Error;
use tokio::{
    sync::Notify,
    time::{Instant, sleep},
};
use tokio_util::sync::CancellationToken;

use self::{cleanup::Cleanup, listings::Listings, scan::Scan, selection::FileSelection, skipped::Skipped};
use crate::{backlog::Backlog, known_leader::KnownLeader};

/// Largest file that the leader accepts, in bytes.
const FILE_SIZE_MAX: u64 = 64 * 1024 * 1024;
/// Time between the two listings that show whether a new file is complete.
const SECOND_LISTING_AFTER: Duration = Duration::from_secs(10);
/// Time after which a cycle starts no further file. The next cycle continues there.
const CYCLE_TIME: Duration = Duration::from_secs(600);
/// Longest transfer of a file, including its upload.
const FILE_TIMEOUT: Duration = Duration::from_secs(1200);
/// Time after which an unfinished upload that does not change is shown as a problem.
const ABANDONED_AFTER: Duration = Duration::from_secs(3600);
/// Intervals of `manager.ftp_every` after which a file that keeps changing is shown as a problem. By default, these are ten
/// minutes, in which an upload of the largest file ends at 1 Mbit/s.
const CHANGING_INTERVALS_MAX: u32 = 20;

/// Fetches complete files, and uploads each of them once.
pub(crate) struct Files {
    pub(crate) settings: FtpSettings,
    /// `ftp.folder`.
    pub(crate) folder: String,
    /// `manager.ftp_every`: the time between two cycles.
    pub(crate) every: Duration,
    pub(crate) database: Store,
    pub(crate) client: WebClient,
    pub(crate) known_leader: KnownLeader,
    pub(crate) health: Dependency,
    pub(crate) listings: Listings,
    /// Number of the files on the FTP server that were not stored at the end of the last cycle.
    pub(crate) backlog: Backlog,
    /// Wakes the sender of mails after a cycle with new files, because a stored file may have put a mail into the outbox.
    pub(crate) delivered: Arc<Notify>,
    /// `ftp.depth`.
    depth: u8,
    selection: FileSelection,
    /// Remembers how long unfinished uploads have not changed.
    unfinished: Listings,
    skipped: Skipped,
    cleanup: Cleanup,
}

/// Result of a cycle.
enum CycleOutcome {
    /// Every file is delivered or has failed.
    NothingPending,
    /// Some files wait for the next cycle, which therefore comes sooner.
    Pending,
}

/// An error of the FTP server, the database or the leader. It ends the cycle, and the next cycle tries again.
#[derive(Debug, Error)]
pub(crate) enum TransferError {
    #[error(transparent)]
    Ftp(#[from] FtpError),
    #[error(transparent)]
    Database(#[from] DatabaseError),
    #[error("no leader takes files: {0}")]
    Leader(String),
    #[error("{path} took longer than {FILE_TIMEOUT:?}", path = .0)]
    Timeout(String),
}

impl Files {
    pub(crate) fn new(
        config: &config::Config,
        tls: &Tls,
        database: Store,
        client: WebClient,
        known_leader: KnownLeader,
        health: Dependency,
    ) -> Self {
        Self {
            settings: config::ftp_client(&config.ftp, tls),
            folder: config.ftp.folder.clone(),
            every: config.manager.ftp_every,
            database,
            client,
            known_leader,
            health,
            listings: Listings::new(config.ftp.age_min),
            backlog: Backlog::default(),
            delivered: Arc::default(),
            depth: config.ftp.depth,
            selection: FileSelection::new(&config.ftp),
            unfinished: Listings::new(ABANDONED_AFTER),
            skipped: Skipped::default(),
            cleanup: Cleanup::new(config.retention.clone()),
        }
    }

    /// Runs cycles until `shutdown`.
    pub(crate) async fn run(mut self, shutdown: CancellationToken) {
        let second_listing_after = self.every.min(SECOND_LISTING_AFTER);
        let mut backoff = Backoff::new(second_listing_after, self.every);
        loop {
            let result = tokio::select! {
                () = shutdown.cancelled() => return,
                result = self.run_cycle() => result,
            };
            if result.is_ok() {
                backoff.reset();
            }

            let pause = match result {
                Ok(CycleOutcome::NothingPending) => self.every,
                Ok(CycleOutcome::Pending) => second_listing_after,
                Err(error) => {
                    self.log_failure(&error);
                    backoff.next_wait()
                }
            };
            tokio::select! {
                () = shutdown.cancelled() => return,
                () = sleep(pause) => {}
            }
        }
    }

    /// Connects to the server for one cycle.
    async fn run_cycle(&mut self) -> Result<CycleOutcome, TransferError> {
        let mut ftp = FtpClient::connect(&self.settings).await?;
        let result = self.list_and_fetch(&mut ftp).await;
        ftp.quit().await;
        result
    }

    /// Lists the server once, fetches its new files, and cleans up.
    async fn list_and_fetch(&mut self, ftp: &mut FtpClient) -> Result<CycleOutcome, TransferError> {
        let mut scan = Scan::run(ftp, &self.folder, self.depth, &self.selection).await?;
        self.update_health_and_metrics(&scan);

        let fetched = self.fetch_new(ftp, &scan.files).await;
        self.backlog.set(scan.files.iter().filter(|file| !self.listings.is_done_with(file)).count());

        // The remaining steps write to the database, which needs the leader's token.
        let Some(leader) = self.known_leader.current() else { return fetched };

        // Skipped files are shown even if fetching has failed, because the same file may end every cycle.
        let shown = self.show_skipped(&mut scan, &leader.token).await;
        let outcome = fetched?;
        shown?;

        // If `ftp.folder` could not be listed, the cleanup would take all its files for gone.
        if scan.failure.is_none() {
            // Before it deletes a file, the cleanup may find that the content has changed although size and time have
            // not. No listing shows that, so such a file is fetched here.
            let rewritten = self.cleanup.run(ftp, &scan, &self.database, &leader.token).await?;
            for file in rewritten {
                self.fetch_and_upload(ftp, &file).await?;
            }
        }
        Ok(outcome)
    }

    fn update_health_and_metrics(&self, scan: &Scan) {
        if let Some(reason) = &scan.failure {
            self.health.down(reason);
        } else {
            self.health.up();
            let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
            gauge!("symphony_manager_ftp_look_timestamp_seconds").set(since_epoch.as_secs_f64());
        }

        let size = scan.files.iter().map(|file| file.size).fold(0, u64::saturating_add);
        gauge!("symphony_manager_ftp_bytes").set(as_gauge(size));
    }

    /// Shows what the scan has skipped, the files that keep changing or that the server does not send, and abandoned uploads.
    async fn show_skipped(&mut self, scan: &mut Scan, token: &Token) -> Result<(), DatabaseError> {
        let mut reasons = mem::take(&mut scan.skipped);

        let waiting: Vec<_> = scan.files.iter().filter(|file| !self.listings.is_done_with(file)).collect();
        let patience = self.every.saturating_mul(CHANGING_INTERVALS_MAX);
        for file in &waiting {
            if self.listings.keeps_changing(file, patience) {
                let reason = "it keeps changing, so it never looks complete. Let its writer start a new file now and then, or \
                              upload it less often: it must stay the same for two listings, and for `ftp.age_min`. If you \
                              do not need it, add it to `ftp.exclude`";
                reasons.insert(file.path.clone(), reason.to_owned());
            } else if let Some(refusal) = self.listings.refusal(file) {
                reasons.insert(file.path.clone(), refusal.to_owned());
            }
        }

        // These listings have a minimum age of `ABANDONED_AFTER`, so they return the uploads that have stopped.
        for file in self.unfinished.update(&scan.unfinished, Instant::now()) {
            let reason = "it has the name of an unfinished upload, and has not changed for an hour. Rename it if it is \
                          complete; otherwise delete it";
            reasons.insert(file.path, reason.to_owned());
        }

        // A file that is shown as skipped stays so until it is done, even if this manager has no reason for it. Another
        // manager may know why it cannot be fetched.
        let undecided: HashSet<_> =
            waiting.into_iter().chain(&scan.unfinished).map(|file| file.path.as_str()).collect();
        self.skipped.show(&scan.root, reasons, &undecided, &self.database, token).await
    }

    fn log_failure(&self, error: &TransferError) {
        if let TransferError::Ftp(error) = error {
            self.health.down(error.to_string());
        }
        tracing::warn!(%error, "files not fetched; trying again");
    }
}

/// Returns what identifies a version of a file in the database.
fn file_state(file: &RemoteFile) -> FileState {
    FileState { path: file.path.clone(), size: file.size, modified_at_ms: file.modified_at_ms }
}
