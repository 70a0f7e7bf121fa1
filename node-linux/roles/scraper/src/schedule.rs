//! Scrapes sites: publishes new and changed items, and uploads the data of each run.
//!
//! `dispatch` decides which runs start, by the orders that `poller` gets from the leader, or else by the file. `slots`
//! runs them. `fetch::crawl::explore` describes which pages a run visits, and `state::absence` when an item is gone.

mod dispatch;
mod poller;
mod queue_watch;
mod slots;

use std::{collections::HashSet, sync::Arc, time::Duration};

use symphony_adapters::{broker::Broker, tls::Tls};
use symphony_config as config;
use symphony_config::Site;
use tokio::sync::{Notify, watch};
use tokio_util::sync::CancellationToken;

use self::{dispatch::Dispatcher, queue_watch::QueueWatch};
use crate::{
    error::ScrapeError,
    fetch::client::Fetcher,
    leader::Leader,
    page_reader::PageReader,
    plan::SitePlan,
    preview::api::PreviewPolicy,
    progress::{Progress, findings::LatestFindings},
    publish::{
        republish::SiteFolder,
        upload::{Upload, Uploader},
    },
    run::Shared,
    state::folder::{self, Ids},
};

/// Sites whose HTTP client is tried at the start, which takes time. An error of a later one makes it broken.
const CLIENTS_TRIED: usize = 100;

/// Attempts to upload a file at the end of a single run.
const UPLOAD_ATTEMPTS: u32 = 6;

/// Time for uploads in progress after a shutdown.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(3);

/// What a scraper works with.
pub struct Connections {
    /// Reads the sites that have no selectors.
    pub reader: &'static dyn PageReader,
    /// The authorities that sites are checked against.
    pub tls: Tls,
    /// Receives the items, and the messages about runs.
    pub broker: Arc<dyn Broker>,
    /// Hands out runs, and knows what they compare with. Without one, the scraper has only its file and its folder.
    pub leader: Option<Leader>,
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
    run_with_previews(settings, connections, watch::Sender::default()).await
}

/// Like [`run`], and passes on what the leader says about previews.
pub(crate) async fn run_with_previews(
    settings: &config::Scraper,
    connections: Connections,
    preview_policy: watch::Sender<Option<PreviewPolicy>>,
) -> Result<(), ScrapeError> {
    let Connections { reader, tls, broker, leader, upload, progress, findings, shutdown } = connections;
    let mut settings = settings.clone();
    let progress = Arc::new(progress);
    let sites = std::mem::take(&mut settings.sites);
    check(&sites, reader, &tls)?;
    let _lock = folder::lock(&settings.state)?;
    let ids = Ids::read(&settings.state);
    let folders = SiteFolder::all(&settings.state, &sites, &ids);
    let with_reports = folder::tidy(&settings.state, &folders.iter().map(|site| site.path.clone()).collect())?;
    let uploader = Uploader { waiting: Arc::default(), upload, progress: Arc::clone(&progress) };
    with_reports.into_iter().for_each(|folder| uploader.waiting.add(folder));
    // The leader knows that the database has caught up when a message about the run arrives.
    let leader = leader.filter(|_| settings.run_messages);
    let waiting = Arc::clone(&uploader.waiting);
    let idle_sites = watch::Sender::default();
    let run_all = Notify::new();
    let queue_time = watch::Sender::default();
    let shared = Arc::new(Shared {
        settings,
        reader,
        tls,
        hosts: Arc::default(),
        broker,
        progress,
        findings,
        waiting,
        idle_sites,
        run_all,
        queue_time,
        preview_policy,
    });

    let mut queue = QueueWatch { shared: &shared, sites: &folders, is_refused: false };
    let result = tokio::select! {
        result = Dispatcher::new(sites, ids, leader, Arc::clone(&shared), shutdown.clone()).run() => result,
        () = uploader.run_forever() => Ok(()),
        () = queue.run_forever() => Ok(()),
    };

    shutdown.run_until_cancelled(queue.finish()).await;
    let uploaded = tokio::select! {
        uploaded = uploader.finish(UPLOAD_ATTEMPTS) => uploaded,
        () = async { shutdown.cancelled().await; tokio::time::sleep(SHUTDOWN_GRACE).await } => Ok(()),
    };
    match (result, uploaded) {
        (Err(error), _) => Err(error),
        (Ok(()), Err(reason)) if !shutdown.is_cancelled() => Err(ScrapeError::NotUploaded(reason)),
        (Ok(()), _) => Ok(()),
    }
}

fn check(sites: &[Site], reader: &'static dyn PageReader, tls: &Tls) -> Result<(), ScrapeError> {
    let mut slugs = HashSet::new();
    for (index, site) in sites.iter().enumerate() {
        let plan = SitePlan::compile(site, reader)?;
        if index < CLIENTS_TRIED {
            Fetcher::new(site, &plan, tls, Arc::default())?;
        }
        if !slugs.insert(plan.slug) {
            let reason = "name: another site has this name, or one as good as equal".to_owned();
            return Err(ScrapeError::Configuration { site: site.name.clone(), reason });
        }
    }
    Ok(())
}
