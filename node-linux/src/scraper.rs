//! Role `scraper`: reads sites, publishes new and changed items, and uploads the data of each run.

use std::sync::Arc;

use symphony_adapters::{broker::Broker, tls::Tls};
use symphony_scraper::Connections;
pub use symphony_scraper::{
    Progress, ScrapeError, SiteProgress, Totals, Upload, UploadError, progress::terminal, trace,
};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::config::{Scraper, SiteSettings};

/// Release 0.2 has this module, without any item.
pub mod run {}

/// Scrapes all sites, once or every [`Scraper::every`], until `shutdown` is cancelled.
///
/// Publishes only items, and no messages about runs. Waits for an unavailable broker or file server while it runs. A
/// TLS provider must be installed.
///
/// # Errors
/// [`ScrapeError::Configuration`], [`ScrapeError::StateInUse`] and [`ScrapeError::LaterFormat`] at the start. Other
/// errors end only a single run. Otherwise they are logged, and the next run tries again.
pub async fn run(
    settings: Scraper,
    tls: &Tls,
    broker: Arc<dyn Broker>,
    upload: Arc<dyn Upload>,
    progress: watch::Sender<Progress>,
    shutdown: CancellationToken,
) -> Result<(), ScrapeError> {
    let sites: Vec<_> = settings.sites.iter().cloned().map(SiteSettings::from).collect();
    run_sites(&settings, &sites, tls, broker, upload, progress, shutdown).await
}

/// Works like [`run()`], with `sites` in the place of [`Scraper::sites`].
pub async fn run_sites(
    settings: &Scraper,
    sites: &[SiteSettings],
    tls: &Tls,
    broker: Arc<dyn Broker>,
    upload: Arc<dyn Upload>,
    progress: watch::Sender<Progress>,
    shutdown: CancellationToken,
) -> Result<(), ScrapeError> {
    let settings = symphony_config::Scraper { sites: sites.to_vec(), run_messages: false, ..settings.clone().into() };
    let tls = tls.clone();
    let findings = watch::Sender::default();
    symphony_scraper::run(&settings, Connections { tls, broker, leader: None, upload, progress, findings, shutdown })
        .await
}
