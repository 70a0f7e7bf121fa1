//! Tests of the scraper, against the shop and against sites that misbehave.

#![allow(clippy::expect_used, clippy::indexing_slicing, clippy::unwrap_used, reason = "a failed step fails the test")]

mod alone;
mod automatic;
mod browser;
mod cache;
mod crash;
mod discovery;
mod falls;
mod formats;
mod gone;
mod hostile;
mod identity;
mod keys;
mod layout;
mod memory;
mod preview;
mod products;
#[path = "../support/program.rs"]
mod program;
mod proxy;
mod recorder;
mod repeated;
mod requests;
mod responses;
mod runs;
mod shop;
mod site;
mod tracked;
mod upgrade;
mod walk;

use std::{path::Path, sync::Arc, time::Duration};

use recorder::{Folder, Recorder};
use symphony_adapters::tls::Tls;
use symphony_config as config;
use symphony_prices_scraper::ProductReader;
use symphony_scraper::{Connections, Progress, ScrapeError};
use symphony_test_support::in_time_with_progress;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// Scrapes one site once. Returns the result and the final progress.
async fn scrape(
    site: config::Site,
    state: &Path,
    broker: &Arc<Recorder>,
    folder: &Arc<Folder>,
) -> (Result<(), ScrapeError>, Progress) {
    let (sender, progress) = watch::channel(Progress::default());
    let running = start(site, None, state, broker, folder, sender, CancellationToken::new());
    let pages = || progress.borrow().totals.pages_fetched as usize;
    let result = in_time_with_progress(running, pages).await.expect("ends in time");
    let progress = progress.borrow().clone();
    (result, progress)
}

fn start(
    site: config::Site,
    every: Option<Duration>,
    state: &Path,
    broker: &Arc<Recorder>,
    folder: &Arc<Folder>,
    progress: watch::Sender<Progress>,
    shutdown: CancellationToken,
) -> impl Future<Output = Result<(), ScrapeError>> + Send + 'static {
    // This fails only if a provider is already installed.
    symphony_adapters::tls::install_provider();
    let settings = config::Scraper { every, state: state.to_owned(), ..config::Scraper::default() };
    let (broker, folder) = (Arc::clone(broker), Arc::clone(folder));
    async move { run_sites(&settings, &[site], broker, folder, progress, shutdown).await }
}

/// Runs a scraper without a leader, which publishes only items.
async fn run_sites(
    settings: &config::Scraper,
    sites: &[config::Site],
    broker: Arc<Recorder>,
    upload: Arc<Folder>,
    progress: watch::Sender<Progress>,
    shutdown: CancellationToken,
) -> Result<(), ScrapeError> {
    let settings = config::Scraper { sites: sites.to_vec(), run_messages: false, ..settings.clone() };
    let tls = Tls::new(None).unwrap();
    let findings = watch::Sender::default();
    symphony_scraper::run(
        &settings,
        Connections { reader: &ProductReader, tls, broker, leader: None, upload, progress, findings, shutdown },
    )
    .await
}

/// Returns settings that extract elements of class `item`, keyed by their id, and follow links that contain `/p`.
fn settings(url: &str) -> config::Site {
    let id = config::Field { attribute: Some("id".into()), required: true, ..config::Field::default() };
    let price =
        config::Field { selector: Some("i".into()), kind: config::FieldKind::Money, ..config::Field::default() };
    config::Site {
        follow: Some("/p".into()),
        item: Some(".item".into()),
        key: Some("id".into()),
        title: Some("id".into()),
        fields: Some([("id".to_owned(), id), ("price".to_owned(), price)].into()),
        pages_max: 1000,
        items_max: 50_000,
        concurrency: 4,
        delay: Some(Duration::ZERO),
        retries: 3,
        ..config::Site::new("test".to_owned(), vec![format!("{url}/")])
    }
}

fn item(id: &str, price: &str) -> String {
    format!("<p class=item id={id}>{id} <i>{price}</i></p>")
}
