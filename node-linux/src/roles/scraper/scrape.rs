//! Scrapes sites: publishes new and changed items, and uploads the data of each run.
//!
//! A crawl starts at the start pages and follows `next` and the links that match `follow`. It stays on the origins of
//! the start pages, and of those that they redirect to, unless `follow` names a scheme (`://`). It obeys robots.txt
//! under the name `symphony`.
//!
//! A run fails if it reads no page, or finds no item on a site with known items. Then no item counts as gone, and
//! nothing is uploaded. In an incomplete run (a page failed, a limit was reached, a start page is missing), no item
//! counts as gone either.
//!
//! Each site has a folder below [`config::Scraper::state`]:
//! - `pages/`: validators and content of each page;
//! - `journal.jsonl`: published items. An item is written here before it is published, and marked when the broker has
//!   confirmed it. After a crash, it is published again with the same message id;
//! - `outgoing/`: files that wait for their upload, and `delivered.json`: the last uploaded data. If a run finds the
//!   same items, nothing is uploaded;
//! - `mark`: a part of the file names that distinguishes this scraper from others.

use std::{collections::HashSet, fs::File, io, path::Path, sync::Arc, time::Duration};

use futures_util::{StreamExt as _, stream};
use symphony_adapters::{broker::Broker, tls::Tls};
use tokio::sync::{Notify, watch};
use tokio_util::sync::CancellationToken;

use super::{
    deliver::{Delivery, Outgoing, Upload},
    error::ScrapeError,
    plan::SitePlan,
    progress::Progress,
    run::{SiteRunner, Surroundings},
};
use crate::config;

/// Sites that are scraped at the same time.
const SITES_AT_ONCE: usize = 4;

/// Attempts to upload a file at the end of a single run.
const UPLOAD_ATTEMPTS: u32 = 6;

/// Time for uploads in progress after a shutdown.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(3);

/// Scrapes all sites, once or every [`config::Scraper::every`], until `shutdown` is cancelled.
///
/// Waits for an unavailable broker or file server while it runs. A TLS provider must be installed.
///
/// # Errors
/// [`ScrapeError::Configuration`] and [`ScrapeError::StateInUse`] at the start. Other errors end only a single run.
/// Otherwise they are logged, and the next run tries again.
pub async fn run(
    settings: config::Scraper,
    tls: &Tls,
    broker: Arc<dyn Broker>,
    upload: Arc<dyn Upload>,
    progress: watch::Sender<Progress>,
    shutdown: CancellationToken,
) -> Result<(), ScrapeError> {
    let progress = Arc::new(progress);
    let arrived = Arc::new(Notify::new());
    let around = Surroundings {
        state: &settings.state,
        tls,
        broker,
        progress: Arc::clone(&progress),
        arrived: Arc::clone(&arrived),
        shutdown: shutdown.clone(),
    };
    let sites = prepare(&settings, &around)?;
    let _lock = lock(&settings.state)?;
    let mut outgoing: Vec<_> = sites.iter().map(SiteRunner::outgoing).collect();
    let abandoned = abandoned(&settings.state, &sites);
    outgoing.extend(abandoned.map_err(|error| ScrapeError::State { folder: settings.state.clone(), error })?);
    let delivery = Delivery { outgoing, upload, progress: Arc::clone(&progress), arrived };
    let rounds = async {
        loop {
            let result = round(&sites).await;
            progress.send_modify(|progress| progress.runs_finished += 1);
            let Some(every) = settings.every else { return result };
            if let Err(error) = result {
                tracing::error!(%error, "run failed");
            }
            tokio::select! {
                () = shutdown.cancelled() => return Ok(()),
                () = tokio::time::sleep(every) => {}
            }
            if shutdown.is_cancelled() {
                return Ok(());
            }
        }
    };
    let result = tokio::select! {
        result = rounds => result,
        () = delivery.keep_on() => Ok(()),
    };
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

fn prepare(settings: &config::Scraper, around: &Surroundings<'_>) -> Result<Vec<SiteRunner>, ScrapeError> {
    let mut slugs = HashSet::new();
    let prepare_site = |site: &config::Site| {
        let plan = SitePlan::compile(site)?;
        if !slugs.insert(plan.slug.clone()) {
            let reason = "name: another site has this name, or one as good as equal".to_owned();
            return Err(ScrapeError::Configuration { site: site.name.clone(), reason });
        }
        SiteRunner::new(site, plan, around)
    };
    settings.sites.iter().map(prepare_site).collect()
}

/// Scrapes all sites once. A failed site does not stop the others. Returns the first error.
async fn round(sites: &[SiteRunner]) -> Result<(), ScrapeError> {
    let mut results = stream::iter(sites).map(SiteRunner::run).buffer_unordered(SITES_AT_ONCE);
    let mut round = Ok(());
    while let Some(result) = results.next().await {
        if let Err(error) = &result {
            tracing::warn!(%error, "site failed");
        }
        round = round.and(result);
    }
    round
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
