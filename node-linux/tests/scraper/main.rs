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
use symphony::{
    config,
    scraper::{Progress, ScrapeError, run},
};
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
    let _ = rustls::crypto::ring::default_provider().install_default();
    let tls = symphony_adapters::tls::Tls::new(None).unwrap();
    let settings = config::Scraper { every, state: state.to_owned(), sites: vec![site], ..config::Scraper::default() };
    let (broker, folder) = (Arc::clone(broker), Arc::clone(folder));
    async move { run(settings, &tls, broker as _, folder as _, progress, shutdown).await }
}

/// Returns settings that extract elements of class `item`, keyed by their id, and follow links that contain `/p`.
fn settings(url: &str) -> config::Site {
    let fields = [
        (
            "id",
            config::Field {
                selector: None,
                attribute: Some("id".into()),
                kind: config::FieldKind::Text,
                required: true,
            },
        ),
        (
            "price",
            config::Field {
                selector: Some("i".into()),
                attribute: None,
                kind: config::FieldKind::Money,
                required: false,
            },
        ),
    ];
    config::Site {
        name: "test".into(),
        start: vec![format!("{url}/")],
        follow: Some("/p".into()),
        next: None,
        item: Some(".item".into()),
        items_on: None,
        key: Some("id".into()),
        title: Some("id".into()),
        fields: fields.into_iter().map(|(name, field)| (name.to_owned(), field)).collect(),
        pages_max: 1000,
        items_max: 50_000,
        concurrency: 4,
        delay: Duration::ZERO,
        retries: 3,
        private_network: false,
    }
}

fn item(id: &str, price: &str) -> String {
    format!("<p class=item id={id}>{id} <i>{price}</i></p>")
}
