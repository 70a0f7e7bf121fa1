//! Scrapes sites: publishes new and changed items, and uploads the data of each run.
//!
//! `docs/scraping.md` describes which pages a run visits, and when an item counts as gone.
//!
//! Each site has a folder below [`config::Scraper::state`]:
//! - `pages/`: validators and content of each page;
//! - `journal.jsonl`: published items. An item is written here before it is published, and marked when the broker has
//!   confirmed it. After a crash, it is published again with the same message id. Its first line names the format of
//!   the folder;
//! - `items.jsonl`: the last seen values of each item, and `routes.jsonl`: the pages that lead to it;
//! - `outgoing/`: files that wait for their upload, and `delivered.json`: the last uploaded data. If a run finds the
//!   same items, nothing is uploaded;
//! - `run-start`: the time at which the latest run started;
//! - `mark`: a part of the file names that distinguishes this scraper from others.
//!
//! Beside these folders, the file `queue-mark` identifies the queue in RabbitMQ that has confirmed the items.

use std::{
    collections::{BTreeMap, HashSet},
    fs::File,
    io,
    path::Path,
    sync::Arc,
    time::Duration,
};

use futures_util::future::join_all;
use symphony_config::{self as config, Site};
use symphony_protocols::{broker::Broker, tls::Tls};
use tokio::sync::{Notify, Semaphore, watch};
use tokio_util::sync::CancellationToken;

use crate::{
    deliver::{
        queue_watch::QueueWatch,
        upload::{Delivery, Outgoing, Upload},
    },
    error::ScrapeError,
    progress::{Progress, findings::Finding},
    remember::journal,
    run::{SiteRunner, Surroundings},
};

/// Sites that are scraped at the same time.
const SITES_AT_ONCE: usize = 4;

/// Attempts to upload a file at the end of a single run.
const UPLOAD_ATTEMPTS: u32 = 6;

/// Time for uploads in progress after a shutdown.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(3);

/// The findings of each site's latest run.
pub type LatestFindings = BTreeMap<String, Vec<Finding>>;

/// What a scraper works with.
pub struct Connections {
    /// The authorities that sites are checked against.
    pub tls: Tls,
    /// Receives the items, and the messages about runs.
    pub broker: Arc<dyn Broker>,
    /// Receives the report of each run.
    pub upload: Arc<dyn Upload>,
    /// Receives the progress.
    pub progress: watch::Sender<Progress>,
    /// Receives the findings of each run.
    pub findings: watch::Sender<LatestFindings>,
    /// Ends the scraper.
    pub shutdown: CancellationToken,
}

/// Scrapes all sites, once or every [`config::Scraper::every`], until `shutdown` is cancelled.
///
/// Waits for an unavailable broker or file server while it runs. A TLS provider must be installed.
///
/// # Errors
/// [`ScrapeError::Configuration`], [`ScrapeError::StateInUse`] and [`ScrapeError::LaterFormat`] at the start. Other
/// errors end only a single run. Otherwise they are logged, and the next run tries again.
pub async fn run(settings: &config::Scraper, connections: Connections) -> Result<(), ScrapeError> {
    let Connections { tls, broker, upload, progress, findings, shutdown } = connections;
    let (progress, arrived) = (Arc::new(progress), Arc::new(Notify::new()));
    let around = Arc::new(Surroundings {
        settings: settings.clone(),
        tls,
        broker,
        progress: Arc::clone(&progress),
        findings,
        arrived: Arc::clone(&arrived),
        shutdown: shutdown.clone(),
    });
    let runners = prepare(&settings.sites, &around)?;
    let _lock = lock(&settings.state)?;
    check_formats(&settings.state)?;
    let mut outgoing: Vec<_> = runners.iter().map(|site| Outgoing::new(site.folder())).collect();
    let abandoned = abandoned(&settings.state, &runners);
    outgoing.extend(abandoned.map_err(|error| ScrapeError::State { folder: settings.state.clone(), error })?);
    let delivery = Delivery { outgoing, upload, progress, arrived };

    // Sites without an interval of their own run in common rounds.
    let (own, common): (Vec<_>, Vec<_>) =
        settings.sites.iter().zip(&runners).partition(|(site, _)| site.every.is_some());
    let common =
        (!common.is_empty() || own.is_empty()).then(|| (settings.every, common.iter().map(|it| it.1).collect()));
    let schedules = own.iter().map(|(site, runner)| (site.every, vec![*runner])).chain(common);
    let turns = Semaphore::new(SITES_AT_ONCE);
    let rounds = join_all(schedules.map(|(every, sites)| repeat(every, sites, &turns, &around)));
    let rounds = async { rounds.await.into_iter().collect() };
    let mut queue = QueueWatch { around: &around, sites: &runners, is_refused: false };
    let result = tokio::select! {
        result = rounds => result,
        () = delivery.keep_on() => Ok(()),
        () = queue.keep_on() => Ok(()),
    };
    shutdown.run_until_cancelled(queue.finish()).await;
    let delivered = tokio::select! {
        delivered = delivery.finish(UPLOAD_ATTEMPTS) => delivered,
        () = async { shutdown.cancelled().await; tokio::time::sleep(SHUTDOWN_GRACE).await } => Ok(()),
    };
    match (result, delivered) {
        (Err(error), _) => Err(error),
        (Ok(()), Err(reason)) if !shutdown.is_cancelled() => Err(ScrapeError::NotUploaded(reason)),
        (Ok(()), _) => Ok(()),
    }
}

fn prepare(sites: &[Site], around: &Arc<Surroundings>) -> Result<Vec<SiteRunner>, ScrapeError> {
    let mut folders = HashSet::new();
    let prepare_site = |site: &Site| {
        let runner = SiteRunner::new(site, around)?;
        if !folders.insert(runner.folder().to_owned()) {
            let reason = "name: another site has this name, or one as good as equal".to_owned();
            return Err(ScrapeError::Configuration { site: site.name.clone(), reason });
        }
        Ok(runner)
    };
    sites.iter().map(prepare_site).collect()
}

/// Scrapes sites once, or with pauses of `every` until the shutdown. A failed site does not stop the others. Returns the
/// first error of a single round.
async fn repeat(
    every: Option<Duration>,
    sites: Vec<&SiteRunner>,
    turns: &Semaphore,
    around: &Surroundings,
) -> Result<(), ScrapeError> {
    loop {
        let result = join_all(sites.iter().map(|site| run_in_turn(site, every, turns))).await.into_iter().collect();
        around.progress.send_modify(|progress| progress.runs_finished += 1);
        let Some(every) = every else { return result };
        if let Err(error) = result {
            tracing::error!(%error, "run failed");
        }
        tokio::select! {
            biased;
            () = around.shutdown.cancelled() => return Ok(()),
            () = tokio::time::sleep(every) => {}
        }
    }
}

async fn run_in_turn(site: &SiteRunner, every: Option<Duration>, turns: &Semaphore) -> Result<(), ScrapeError> {
    let _turn = turns.acquire().await;
    Box::pin(site.run(every)).await.inspect_err(|error| tracing::warn!(%error, "site failed"))
}

/// Refuses a state folder in which any site, also a removed one, has a later format.
fn check_formats(state: &Path) -> Result<(), ScrapeError> {
    let failed = |error| ScrapeError::State { folder: state.to_owned(), error };
    for entry in std::fs::read_dir(state).map_err(failed)? {
        let folder = entry.map_err(failed)?.path();
        journal::check_format(&folder).map_err(|later| ScrapeError::LaterFormat { folder, format: later.found })?;
    }
    Ok(())
}

/// Returns the files of removed sites that wait for their upload, and deletes the cached pages of those sites.
fn abandoned(state: &Path, sites: &[SiteRunner]) -> io::Result<Vec<Outgoing>> {
    let mut outgoing = Vec::new();
    for entry in std::fs::read_dir(state)? {
        let folder = entry?.path();
        if !folder.is_dir() || sites.iter().any(|site| site.folder() == folder) {
            continue;
        }
        outgoing.push(Outgoing::new(&folder));
        match std::fs::remove_dir_all(folder.join("pages")) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    Ok(outgoing)
}

/// Locks the state folder. Two scrapers in one folder would publish each other's items.
fn lock(state: &Path) -> Result<File, ScrapeError> {
    let failed = |error| ScrapeError::State { folder: state.to_owned(), error };
    std::fs::create_dir_all(state).map_err(failed)?;
    let file = File::create(state.join("lock")).map_err(failed)?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(std::fs::TryLockError::WouldBlock) => Err(ScrapeError::StateInUse(state.to_owned())),
        Err(std::fs::TryLockError::Error(error)) => Err(failed(error)),
    }
}
