//! Role `scraper`: reads sites, publishes new and changed items, and uploads the data of each run.

mod address;
mod content;
mod crawl;
mod deliver;
mod destinations;
mod digest;
mod error;
mod extract;
mod fetch;
mod files;
mod findings;
mod foreign;
mod frontier;
mod gate;
mod gone;
mod journal;
mod layout;
mod ledger;
mod pace;
mod pages;
mod plan;
pub(crate) mod preview;
mod progress;
mod publish;
mod report;
mod robots;
mod routes;
mod rules;
mod run;
mod scrape;
mod seen;
mod sitemap;
mod sort;
mod spool;
pub(super) mod stages;
mod statistics;
pub mod terminal;
pub mod trace;
mod tracking;
mod visit;

use std::sync::Arc;

use async_trait::async_trait;
use symphony_adapters::{
    broker::{self, Broker, BrokerError},
    ftp::{FtpClient, FtpSettings},
    http::{Health, operations, serve},
    task,
    tls::Tls,
};
use thiserror::Error;
use tokio::{sync::watch, time};
use tokio_util::sync::CancellationToken;

use crate::config::{self, Config, SiteSettings};
use crate::service::{error::ServiceError, listen};
pub use deliver::{Upload, UploadError};
pub use error::ScrapeError;
pub use progress::{Progress, SiteProgress, Totals};
pub use scrape::{run, run_sites};
pub(crate) use {
    destinations::is_public_host,
    findings::Severity,
    scrape::{LatestFindings, Wiring, run_wired},
};

/// Time between checks of the broker.
const PROBE_INTERVAL: time::Duration = time::Duration::from_secs(1);

/// An error that ended the role.
#[derive(Debug, Error)]
pub(crate) enum ScraperRoleError {
    /// The process or its HTTP server failed.
    #[error(transparent)]
    Service(#[from] ServiceError),
    /// The message queue failed.
    #[error(transparent)]
    Broker(#[from] BrokerError),
    /// A site or the state folder cannot be used.
    #[error(transparent)]
    Scrape(#[from] ScrapeError),
}

/// Runs the role until `shutdown`, or until every site without an interval has had its run.
pub(crate) async fn play(
    config: Config,
    sites: &[SiteSettings],
    shutdown: CancellationToken,
) -> Result<(), ScraperRoleError> {
    let (listener, tls) = listen::open(config.scraper.operations, &config).await?;
    let health = Health::new();
    let broker = broker::open_with_tls(config.broker.url.expose(), &config.broker.queue, &tls).await?;
    let probe = task::spawn(probe(broker.clone(), health.clone()));
    let stopped = CancellationToken::new();
    let (progress, seen) = watch::channel(Progress::default());
    let router =
        operations(&health).merge(trace::routes(config.scraper.state.clone())).merge(stages::routes(seen.clone()));
    let operations = task::spawn(serve(listener, router, stopped.clone()));
    let shown = task::spawn(terminal::show(seen));
    let upload = Arc::new(FtpUpload::new(&config.ftp, &tls));
    let result = run_sites(&config.scraper, sites, &tls, broker.clone(), upload, progress, shutdown).await;
    health.set_draining();
    probe.abort();
    stopped.cancel();
    listen::finish(operations).await?;
    broker.close().await;
    shown.await.map_err(ServiceError::Part)?;
    Ok(result?)
}

async fn probe(broker: Arc<dyn Broker>, health: Health) {
    let dependency = health.dependency("broker");
    loop {
        match broker.health() {
            Ok(()) => dependency.up(),
            Err(error) => dependency.down(error.to_string()),
        }
        time::sleep(PROBE_INTERVAL).await;
    }
}

/// Uploads files to the FTP server.
pub(crate) struct FtpUpload {
    settings: FtpSettings,
    folder: String,
}

impl FtpUpload {
    pub(crate) fn new(ftp: &config::Ftp, tls: &Tls) -> Self {
        Self { settings: config::ftp_client(ftp, tls), folder: ftp.folder.clone() }
    }
}

#[async_trait]
impl Upload for FtpUpload {
    async fn upload(&self, name: &str, content: Vec<u8>) -> Result<(), UploadError> {
        let failed = |error: symphony_adapters::ftp::FtpError| UploadError(error.to_string());
        let mut client = FtpClient::connect(&self.settings).await.map_err(failed)?;
        client.upload(&self.folder, name, &content).await.map_err(failed)?;
        client.quit().await;
        Ok(())
    }
}
