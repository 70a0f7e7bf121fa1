//! Fetches new files from the FTP server, and uploads them to the leader.

mod cleanup;
mod listings;
mod report;
mod scan;
mod selection;
mod skipped;

use std::{
    collections::HashSet,
    mem,
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use metrics::{counter, gauge};
use sha2::{Digest as _, Sha256};
use symphony_client::WebClient;
use symphony_config as config;
use symphony_model::records::{FileState, Token};
use symphony_pipeline::{gauge::as_gauge, wording};
use symphony_protocols::{
    backoff::Backoff,
    ftp::{FtpClient, FtpError, FtpSettings, RemoteFile},
    http::{ClientError, Dependency},
    task,
    tls::Tls,
};
use symphony_store::{DatabaseError, Store};
use thiserror::Error;
use tokio::{
    sync::Notify,
    time::{Instant, sleep, timeout},
};
use tokio_util::sync::CancellationToken;

use self::{cleanup::Cleanup, listings::Listings, scan::Scan, selection::FileSelection, skipped::Skipped};
use super::backlog::Backlog;
use crate::{known_leader::KnownLeader, write_check::WriteCheck};

/// Largest file that the leader accepts, in bytes.
const FILE_SIZE_MAX: u64 = 64 * 1024 * 1024;
/// Time between the two listings that show whether a new file is complete.
const SECOND_LISTING_AFTER: Duration = Duration::from_secs(10);
/// Time after which a round starts no further file. The next round continues there.
const ROUND_TIME: Duration = Duration::from_secs(600);
/// Longest transfer of a file, including its upload.
const FILE_TIMEOUT: Duration = Duration::from_secs(1200);
/// Time after which an unfinished upload that does not change is shown as a problem.
const ABANDONED_AFTER: Duration = Duration::from_secs(3600);
/// Intervals of `manager.ftp_every` after which a file that keeps changing is shown as a problem. By default, these are ten
/// minutes, in which an upload of the largest file ends at 1 Mbit/s.
const CHANGING_INTERVALS_MAX: u32 = 20;

/// Replies of an FTP server that shuts down, cannot open the data connection, or has lost it (RFC 959, section 4.2).
const CONNECTION_CODES: [u32; 3] = [421, 425, 426];

/// Name of the lock that a manager holds while it fetches, so that no two managers fetch the same file.
const LOCK: &str = "symphony.files";

/// Fetches complete files, and uploads each of them once.
pub(crate) struct Files {
    pub(crate) settings: FtpSettings,
    pub(crate) folder: String,
    pub(crate) every: Duration,
    pub(crate) database: Store,
    pub(crate) client: WebClient,
    pub(crate) known_leader: KnownLeader,
    pub(crate) health: Dependency,
    pub(crate) listings: Listings,
    /// Files on the FTP server that were not stored at the end of the last round.
    pub(crate) backlog: Backlog,
    /// Notified after a round that has delivered files, each of which puts a mail into the outbox.
    pub(crate) delivered: Arc<Notify>,
    /// `ftp.depth`.
    depth: u8,
    selection: FileSelection,
    /// Remembers how long unfinished uploads have not changed.
    unfinished: Listings,
    skipped: Skipped,
    cleanup: Cleanup,
}

/// Result of a round.
enum RoundOutcome {
    /// Every file is delivered or has failed.
    NothingNew,
    /// Some files wait for another listing.
    Pending,
}

/// What a failed attempt costs a file.
#[derive(Debug, PartialEq, Eq)]
enum Setback {
    /// Later files pass it.
    PutBack,
    /// It keeps its place, unless this happens too often.
    Interrupted,
}

/// The leader's response to an upload.
pub(crate) enum Delivery {
    /// The leader with this token has the file.
    Stored(Token),
    /// It can never be stored, for this reason.
    Refused(String),
}

/// An error that ends a round. The next round tries again.
#[derive(Debug, Error)]
pub(crate) enum RoundError {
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

    /// Runs rounds until `shutdown`.
    pub(crate) async fn run(mut self, shutdown: CancellationToken) {
        let second_listing_after = self.every.min(SECOND_LISTING_AFTER);
        let mut backoff = Backoff::new(second_listing_after, self.every);
        loop {
            let result = tokio::select! {
                () = shutdown.cancelled() => return,
                result = self.round() => result,
            };
            if result.is_ok() {
                backoff.reset();
            }
            let pause = match result {
                Ok(RoundOutcome::NothingNew) => self.every,
                Ok(RoundOutcome::Pending) => second_listing_after,
                Err(error) => {
                    self.report(&error);
                    backoff.next_wait()
                }
            };
            tokio::select! {
                () = shutdown.cancelled() => return,
                () = sleep(pause) => {}
            }
        }
    }

    async fn round(&mut self) -> Result<RoundOutcome, RoundError> {
        let mut ftp = FtpClient::connect(&self.settings).await?;
        let result = self.poll(&mut ftp).await;
        ftp.quit().await;
        result
    }

    async fn poll(&mut self, ftp: &mut FtpClient) -> Result<RoundOutcome, RoundError> {
        let mut scan = Scan::run(ftp, &self.folder, self.depth, &self.selection).await?;
        if let Some(reason) = &scan.failure {
            self.health.down(reason);
        } else {
            self.health.up();
            let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
            gauge!("symphony_manager_ftp_look_timestamp_seconds").set(since_epoch.as_secs_f64());
        }
        let size = scan.files.iter().map(|file| file.size).fold(0, u64::saturating_add);
        gauge!("symphony_manager_ftp_bytes").set(as_gauge(size));
        let seen = self.fetch_new(ftp, &scan.files).await;
        self.backlog.set(scan.files.iter().filter(|file| !self.listings.is_done_with(file)).count());
        let Some(leader) = self.known_leader.current() else { return seen };
        // Also after a failed round, because the same file may end every round.
        let shown = self.show_skipped(&mut scan, &leader.token).await;
        let seen = seen?;
        shown?;
        if scan.failure.is_none() {
            for file in self.cleanup.run(ftp, &scan, &self.database, &leader.token).await? {
                self.fetch_and_deliver(ftp, &file).await?;
            }
        }
        Ok(seen)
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
        for file in self.unfinished.update(&scan.unfinished, Instant::now()) {
            let reason = "it has the name of an unfinished upload, and has not changed for an hour. Rename it if it is \
                          complete; otherwise delete it";
            reasons.insert(file.path, reason.to_owned());
        }
        let undecided: HashSet<_> =
            waiting.into_iter().chain(&scan.unfinished).map(|file| file.path.as_str()).collect();
        self.skipped.show(&scan.root, reasons, &undecided, &self.database, token).await
    }

    async fn fetch_new(&mut self, ftp: &mut FtpClient, listing: &[RemoteFile]) -> Result<RoundOutcome, RoundError> {
        let mut stable = self.listings.update(listing, Instant::now());
        if !stable.is_empty() {
            self.listings.dead = self.database.files_given_up().await?.into_iter().collect();
            stable.retain(|file| !self.listings.is_done_with(file));
        }
        if stable.is_empty() {
            return Ok(self.outcome(listing));
        }
        // Hold the lock until the leader has every file, so that the next manager sees them in the ledger.
        let Some(_lock) = self.database.try_lock(LOCK).await? else { return Ok(RoundOutcome::Pending) };
        let begun = Instant::now();
        for file in stable {
            if begun.elapsed() > ROUND_TIME {
                return Ok(RoundOutcome::Pending);
            }
            if self.database.has_file(&file.path, file.size, file.modified_at_ms).await? {
                self.listings.finish(&file);
            } else {
                // Further failures count against the file, so they must not be those of an outage.
                if self.listings.was_interrupted(&file) && !self.write_check().passes().await {
                    self.known_leader.request_search();
                    return Err(RoundError::Leader("none is ready, or the database does not commit".into()));
                }

                let delivered = timeout(FILE_TIMEOUT, self.fetch_and_deliver(ftp, &file)).await;
                let delivered = delivered.unwrap_or_else(|_| Err(RoundError::Timeout(file.path.clone())));
                let is_disk_full = delivered.is_err() && self.is_disk_full().await;
                match Setback::from_attempt(&delivered, is_disk_full) {
                    None => {}
                    Some(Setback::PutBack) => self.listings.put_back(&file, Instant::now(), self.every),
                    Some(Setback::Interrupted) => self.listings.note_interruption(&file, Instant::now(), self.every),
                }
                delivered?;
            }
        }
        self.delivered.notify_one();
        Ok(self.outcome(listing))
    }

    async fn is_disk_full(&self) -> bool {
        let Some(leader) = self.known_leader.current() else { return false };
        self.write_check().lacks_storage(&leader).await
    }

    fn write_check(&self) -> WriteCheck {
        WriteCheck {
            client: self.client.clone(),
            known_leader: self.known_leader.clone(),
            database: Some(self.database.clone()),
        }
    }

    fn outcome(&self, listing: &[RemoteFile]) -> RoundOutcome {
        if self.listings.knows_all(listing) { RoundOutcome::NothingNew } else { RoundOutcome::Pending }
    }

    /// Returns whether the file is delivered or given up.
    async fn fetch_and_deliver(&mut self, ftp: &mut FtpClient, file: &RemoteFile) -> Result<bool, RoundError> {
        if let Some(content) = self.fetch(ftp, file).await? {
            self.deliver(file, content).await?;
        }
        Ok(self.listings.is_done_with(file))
    }

    /// Returns the content of a file; none if only this file cannot be fetched.
    async fn fetch(&mut self, ftp: &mut FtpClient, file: &RemoteFile) -> Result<Option<Vec<u8>>, RoundError> {
        if self.known_leader.current().is_none() {
            self.known_leader.request_search();
            return Err(RoundError::Leader("none is known".into()));
        }
        match ftp.download(&file.path, FILE_SIZE_MAX).await {
            Ok(content) if u64::try_from(content.len()) == Ok(file.size) => Ok(Some(content)),
            Ok(content) => {
                tracing::info!(path = file.path, listed = file.size, fetched = content.len(), "the file still changes");
                self.listings.note_refusal(file, "the server sends another number of bytes than it lists".to_owned());
                Ok(None)
            }
            Err(error @ FtpError::TooLarge { .. }) => {
                self.give_up(file, &error.to_string()).await?;
                Ok(None)
            }
            Err(error) if is_about_file(&error) => {
                tracing::warn!(path = file.path, %error, "cannot fetch a file yet");
                self.listings.note_refusal(file, error.to_string());
                Ok(None)
            }
            Err(error) => {
                self.listings.note_refusal(file, error.to_string());
                Err(error.into())
            }
        }
    }

    async fn deliver(&mut self, file: &RemoteFile, content: Vec<u8>) -> Result<(), RoundError> {
        let (content, sha256) = with_sha256(content).await?;
        if let Delivery::Refused(reason) =
            upload(&self.client, &self.known_leader, &state(file), &sha256, content).await?
        {
            return self.give_up(file, &reason).await;
        }
        counter!("symphony_manager_files_total", "outcome" => "delivered").increment(1);
        self.listings.finish(file);
        Ok(())
    }

    /// Gives a file up: operators can see it, and other managers do not fetch it.
    async fn give_up(&mut self, file: &RemoteFile, reason: &str) -> Result<(), RoundError> {
        let leader = self.known_leader.current().ok_or_else(|| RoundError::Leader("none is known".into()))?;
        let state = state(file);
        let mail = wording::dead_file(&state, reason);
        match self.database.give_up_file(&leader.token, &state, reason, mail).await {
            Ok(()) => drop(self.listings.dead.insert(state)),
            Err(DatabaseError::Fenced(leader)) => {
                self.known_leader.follow_fence(leader);
                return Err(RoundError::Leader("another leads by now".into()));
            }
            // The path is too long for the database, so only this manager remembers it.
            Err(DatabaseError::Invalid(error)) => {
                tracing::error!(path = file.path, error, "gave up a file, but the database cannot store that");
                self.listings.finish(file);
            }
            Err(error) => return Err(error.into()),
        }
        tracing::error!(path = file.path, reason, "gave up a file");
        counter!("symphony_manager_files_total", "outcome" => "refused").increment(1);
        Ok(())
    }

    fn report(&self, error: &RoundError) {
        if let RoundError::Ftp(error) = error {
            self.health.down(error.to_string());
        }
        tracing::warn!(%error, "files not fetched; trying again");
    }
}

impl Setback {
    /// Judges the result of [`Files::fetch_and_deliver`].
    fn from_attempt(delivered: &Result<bool, RoundError>, is_disk_full: bool) -> Option<Self> {
        match delivered {
            Ok(true) => None,
            Ok(false) | Err(RoundError::Timeout(_)) => Some(Self::PutBack),
            // The attempts go on, because only they can show that the database has room again.
            Err(RoundError::Database(_) | RoundError::Leader(_)) if is_disk_full => None,
            Err(RoundError::Ftp(_) | RoundError::Database(_) | RoundError::Leader(_)) => Some(Self::Interrupted),
        }
    }
}

/// Uploads a file to the leader.
pub(crate) async fn upload(
    client: &WebClient,
    known_leader: &KnownLeader,
    FileState { path, size, modified_at_ms }: &FileState,
    sha256: &str,
    content: Vec<u8>,
) -> Result<Delivery, RoundError> {
    let leader = known_leader.current().ok_or_else(|| RoundError::Leader("none is known".into()))?;
    let posted =
        client.store_file(&leader.url, leader.token.term, path, *modified_at_ms, media_type(path), sha256, content);
    match known_leader.ask(&leader, posted).await {
        Ok(response) => {
            tracing::info!(path, size, sha256, outcome = ?response.outcome, "file delivered");
            Ok(Delivery::Stored(leader.token))
        }
        Err(ClientError::Refused { status, problem }) if problem.is_about_content() => {
            Ok(Delivery::Refused(format!("{status}: {}", problem.detail.unwrap_or(problem.title))))
        }
        Err(error) => {
            if let ClientError::NotLeader { leader, .. } = &error {
                known_leader.follow_node(leader.clone());
            }
            known_leader.request_search();
            Err(RoundError::Leader(format!("{}: {error}", leader.url)))
        }
    }
}

pub(crate) async fn with_sha256(content: Vec<u8>) -> Result<(Vec<u8>, String), RoundError> {
    let hashed = task::blocking(move || {
        let sha256 = hex::encode(Sha256::digest(&content));
        (content, sha256)
    });
    hashed.await.map_err(|error| RoundError::Leader(error.to_string()))
}

/// Returns whether a download has failed because of its file, so that the next file can be fetched.
fn is_about_file(error: &FtpError) -> bool {
    match error {
        FtpError::Refused { code, .. } => !CONNECTION_CODES.contains(code),
        _ => matches!(error, FtpError::Incomplete { .. } | FtpError::Changed(_) | FtpError::Name { .. }),
    }
}

fn state(file: &RemoteFile) -> FileState {
    FileState { path: file.path.clone(), size: file.size, modified_at_ms: file.modified_at_ms }
}

/// Returns the media type of a file by its name.
pub fn media_type(name: &str) -> &'static str {
    match name.rsplit_once('.').map(|(_, extension)| extension.to_ascii_lowercase()).as_deref() {
        Some("csv") => "text/csv",
        Some("json") => "application/json",
        Some("txt") => "text/plain",
        _ => "application/octet-stream",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn media_types_follow_the_name() {
        assert_eq!(media_type("run.CSV"), "text/csv");
        assert_eq!(media_type("run.json"), "application/json");
        assert_eq!(media_type("run"), "application/octet-stream");
    }

    #[test]
    fn a_full_disk_does_not_count_against_a_file() {
        let not_stored = Err(RoundError::Leader("503".into()));
        assert_eq!(Setback::from_attempt(&not_stored, true), None);
        assert_eq!(Setback::from_attempt(&not_stored, false), Some(Setback::Interrupted));
    }
}
