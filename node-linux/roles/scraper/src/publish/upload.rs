//! Uploads the files of each run. They stay in the state folder until they are uploaded.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use symphony_adapters::{backoff::Backoff, task};
use thiserror::Error;
use time::{OffsetDateTime, macros::format_description};
use tokio::{
    fs, io,
    sync::{Notify, watch},
    time::timeout,
};

use super::report::Report;
use crate::{
    hash::Hash128,
    progress::Progress,
    state::{files, folder::OUTGOING},
};

/// Most waiting files of a site. If the file server is unavailable for longer, no further files are written. The first
/// run after that writes the current data.
const WAITING_MAX: usize = 200;

/// Most bytes of waiting files of a site.
const WAITING_SIZE_MAX: u64 = 1024 * 1024 * 1024;

const UPLOAD_TIMEOUT: Duration = Duration::from_secs(300);
const BACKOFF_FIRST: Duration = Duration::from_millis(500);
// The error of the last attempt marks the FTP server as failed until the next one.
const BACKOFF_LONGEST: Duration = Duration::from_secs(20);

/// Uploads files.
#[async_trait]
pub trait Upload: Send + Sync + 'static {
    /// Uploads a file completely or not at all. The same file may be uploaded again.
    ///
    /// # Errors
    /// [`UploadError`]. The scraper keeps the file and tries again.
    async fn upload(&self, name: &str, content: Vec<u8>) -> Result<(), UploadError>;

    /// Uploads a local file. By default, this reads it into memory for [`Self::upload`].
    ///
    /// # Errors
    /// The same.
    async fn upload_file(&self, name: &str, file: &Path) -> Result<(), UploadError> {
        self.upload(name, fs::read(file).await.map_err(|error| UploadError(error.to_string()))?).await
    }
}

/// An upload failed.
#[derive(Debug, Error)]
#[error("{0}")]
pub struct UploadError(pub String);

/// The last files that were written.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Last {
    /// Hash of the items of the run.
    data: String,
    /// Hash of all known items at that time.
    #[serde(default)]
    known: String,
    /// Time in the file names, in seconds since the Unix epoch.
    stamp: i64,
}

/// The waiting files of a site.
#[derive(Clone)]
pub(crate) struct Outgoing {
    folder: PathBuf,
    last: PathBuf,
    mark: PathBuf,
}

impl Outgoing {
    pub(crate) fn new(state: &Path) -> Self {
        Self { folder: state.join(OUTGOING), last: state.join("delivered.json"), mark: state.join("mark") }
    }

    /// Writes the files of a run, and returns their names. Writes nothing if the data are the same as last time, or if
    /// the run is incomplete and the `known` items have not changed. Blocks.
    pub(crate) fn put(
        &self,
        slug: &str,
        report: &Report<'_>,
        data: Hash128,
        known: Hash128,
    ) -> io::Result<Vec<String>> {
        let last = self.read_last()?;
        let data = data.to_string();
        let known = known.to_string();
        let is_unchanged = |last: &Last| last.data == data || (!report.statistics.complete && last.known == known);
        if last.as_ref().is_some_and(is_unchanged) {
            tracing::debug!(site = report.site, "nothing has changed since the last upload");
            return Ok(Vec::new());
        }

        std::fs::create_dir_all(&self.folder)?;
        files::remove_parts(&self.folder)?;
        let waiting = files::list(&self.folder)?;
        if waiting.len() >= WAITING_MAX || waiting.iter().map(|file| file.size).sum::<u64>() >= WAITING_SIZE_MAX {
            tracing::warn!(
                site = report.site,
                files = waiting.len(),
                "too much waits for its upload: nothing is added"
            );
            return Ok(Vec::new());
        }

        // Two runs within a second need different names, so the stamp is later than the last one. The first has no lower
        // bound.
        let earliest = last.map_or(i64::MIN, |last| last.stamp.saturating_add(1));
        let stamp = report.started_at.unix_timestamp().max(earliest);
        let name = format!("{slug}-{}-{}", file_stamp(stamp)?, self.mark()?);
        let mut names = Vec::new();
        for part in &report.parts() {
            let [json, csv] = ["json", "csv"].map(|ending| format!("{name}{}.{ending}", part.suffix()));
            files::replace(&self.folder.join(&json), |file| report.write_json(part, file))?;
            files::replace(&self.folder.join(&csv), |file| report.write_csv(part, file))?;
            names.extend([json, csv]);
        }
        files::replace(&self.last, |file| Ok(serde_json::to_writer(file, &Last { data, known, stamp })?))?;
        Ok(names)
    }

    /// Lets the next report be written even if it has the data of the last one. Blocks.
    pub(crate) fn forget_last_data(&self) -> io::Result<()> {
        let Some(Last { stamp, .. }) = self.read_last()? else { return Ok(()) };
        files::replace(&self.last, |file| Ok(serde_json::to_writer(file, &Last { stamp, ..Last::default() })?))
    }

    fn read_last(&self) -> io::Result<Option<Last>> {
        Ok(files::read(&self.last)?.and_then(|bytes| serde_json::from_slice(&bytes).ok()))
    }

    /// Returns the part of the file names that distinguishes this scraper from another with the same site.
    fn mark(&self) -> io::Result<String> {
        if let Some(mark) = files::read(&self.mark)?.and_then(|mark| String::from_utf8(mark).ok()) {
            return Ok(mark);
        }
        let mark = format!("{:08x}", rand::random::<u32>());
        files::replace(&self.mark, |file| file.write_all(mark.as_bytes()))?;
        Ok(mark)
    }
}

/// The folders of the sites that may have waiting files.
#[derive(Default)]
pub(crate) struct WaitingFolders {
    /// How often each folder was added. The uploader drops a folder only if this count is as before its uploads, so that it
    /// misses no file that a run has written meanwhile.
    folders: Mutex<BTreeMap<PathBuf, u64>>,
    arrived: Notify,
}

impl WaitingFolders {
    pub(crate) fn add(&self, folder: PathBuf) {
        *self.lock().entry(folder).or_default() += 1;
        self.arrived.notify_one();
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<PathBuf, u64>> {
        self.folders.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Uploads the waiting files of all sites.
pub(crate) struct Uploader {
    pub(crate) waiting: Arc<WaitingFolders>,
    pub(crate) upload: Arc<dyn Upload>,
    pub(crate) progress: Arc<watch::Sender<Progress>>,
}

impl Uploader {
    /// Uploads until dropped.
    pub(crate) async fn run_forever(&self) {
        let mut backoff = Backoff::new(BACKOFF_FIRST, BACKOFF_LONGEST);
        loop {
            let result = self.upload_all().await;
            self.progress.send_modify(|progress| progress.upload_error = result.clone().err());
            match result {
                Ok(()) => {
                    backoff.reset();
                    self.waiting.arrived.notified().await;
                }
                Err(reason) => {
                    let delay = backoff.next_wait();
                    tracing::warn!(reason, ?delay, "not everything is uploaded");
                    tokio::time::sleep(delay).await;
                }
            }
        }
    }

    /// Uploads until no file is left, with at most `attempts` attempts.
    ///
    /// # Errors
    /// The reason of the last failure. The files stay for the next start.
    pub(crate) async fn finish(&self, attempts: u32) -> Result<(), String> {
        let mut backoff = Backoff::new(BACKOFF_FIRST, BACKOFF_LONGEST);
        let mut result = self.upload_all().await;
        for _ in 1..attempts {
            if result.is_ok() {
                break;
            }
            tokio::time::sleep(backoff.next_wait()).await;
            result = self.upload_all().await;
        }
        result
    }

    /// Tries to upload each file once. A failed file does not stop the others.
    async fn upload_all(&self) -> Result<(), String> {
        let mut result = Ok(());
        let sites = self.waiting.lock().clone();
        for (site, additions) in sites {
            let outgoing = Outgoing::new(&site);
            let mut is_empty = true;
            let folder = outgoing.folder.clone();
            let waiting =
                task::blocking(move || files::list(&folder)).await.flatten().map_err(|error| error.to_string())?;
            for name in waiting.into_iter().map(|file| file.name) {
                if let Err(reason) = self.upload_one(&outgoing.folder.join(&name), &name).await {
                    tracing::debug!(name, reason, "not uploaded yet");
                    metrics::counter!("symphony_scraper_upload_failures_total").increment(1);
                    self.progress.send_modify(|progress| progress.totals.upload_failures += 1);
                    result = Err(format!("{name}: {reason}"));
                    is_empty = false;
                }
            }
            let mut sites = self.waiting.lock();
            if is_empty && sites.get(&site) == Some(&additions) {
                sites.remove(&site);
            }
        }
        result
    }

    async fn upload_one(&self, path: &Path, name: &str) -> Result<(), String> {
        let bytes = fs::metadata(path).await.map_err(|error| error.to_string())?.len();
        match timeout(UPLOAD_TIMEOUT, self.upload.upload_file(name, path)).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => return Err(error.to_string()),
            Err(_) => return Err(format!("not done after {UPLOAD_TIMEOUT:?}")),
        }
        // The end of a single run drops this future. With an `await` here, the file could be removed but not counted.
        std::fs::remove_file(path).map_err(|error| error.to_string())?;
        tracing::info!(name, bytes, "uploaded");
        metrics::counter!("symphony_scraper_files_uploaded_total").increment(1);
        self.progress.send_modify(|progress| progress.totals.files_uploaded += 1);
        Ok(())
    }
}

/// Returns a time as file names have it, such as `20261123T180518Z`.
fn file_stamp(seconds: i64) -> io::Result<String> {
    let at = OffsetDateTime::from_unix_timestamp(seconds).map_err(io::Error::other)?;
    at.format(format_description!("[year][month][day]T[hour][minute][second]Z")).map_err(io::Error::other)
}
