//! The scraper's journal on a full disk.

use std::{fs, path::Path, sync::Arc, time::Duration};

use async_trait::async_trait;
use libtest_mimic::Trial;
use symphony_adapters::{
    broker::{self, Broker},
    tls::Tls,
};
use symphony_config as config;
use symphony_prices_scraper::ProductReader;
use symphony_scraper::{Connections, Progress, ScrapeError, Upload, UploadError};
use symphony_shop as shop;
use symphony_tests::servers::disk::{self, Disk};
use tokio::{net::TcpListener, sync::watch};
use tokio_util::sync::CancellationToken;

const PRODUCTS: usize = 20;
const DISK_SIZE: usize = 1 << 20;

pub(crate) fn trials() -> Vec<Trial> {
    let name = "journal::a_full_disk_takes_nothing_that_was_written_down";
    vec![disk::trial(name, &[], a_full_disk)]
}

/// Accepts and discards every upload.
struct Taken;

#[async_trait]
impl Upload for Taken {
    async fn upload(&self, _: &str, _: Vec<u8>) -> Result<(), UploadError> {
        Ok(())
    }
}

#[tokio::main(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_disk() {
    symphony_adapters::tls::install_provider();
    let folder = tempfile::tempdir().unwrap();
    let queue = format!("sqlite:{}", folder.path().join("queue.db").display());
    let broker = broker::open(&queue, "items", None, &Tls::new(None).unwrap()).await.unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let site = shop::site(&format!("http://{}", listener.local_addr().unwrap()));
    let settings =
        config::Shop { products: PRODUCTS, price_change_every: Duration::from_secs(86_400), ..config::Shop::default() };
    let closing = CancellationToken::new();
    let shop = tokio::spawn(shop::serve(listener, settings, closing.clone()));
    let disk = Disk::mount(&folder.path().join("disk"), DISK_SIZE);
    let state = disk.path().join("state");
    let journal = state.join("shop").join("journal.jsonl");

    scrape(&site, &state, &broker).await.unwrap();
    assert_eq!(broker.depth().await.unwrap().ready, PRODUCTS as u64);
    let written = fs::read(&journal).unwrap();
    disk.fill();
    let failed = scrape(&site, &state, &broker).await.unwrap_err();
    assert!(matches!(failed, ScrapeError::State { .. }), "{failed}");
    assert!(fs::read(&journal).unwrap() == written, "the journal has changed");
    disk.free();
    scrape(&site, &state, &broker).await.unwrap();
    assert_eq!(broker.depth().await.unwrap().ready, PRODUCTS as u64, "items were published again");

    closing.cancel();
    shop.await.unwrap().unwrap();
}

/// Scrapes the site once.
async fn scrape(site: &config::Site, state: &Path, broker: &Arc<dyn Broker>) -> Result<(), ScrapeError> {
    let settings = config::Scraper {
        every: None,
        state: state.to_owned(),
        sites: vec![site.clone()],
        run_messages: false,
        ..config::Scraper::default()
    };
    let connections = Connections {
        reader: &ProductReader,
        tls: Tls::new(None).unwrap(),
        broker: Arc::clone(broker),
        leader: None,
        upload: Arc::new(Taken),
        progress: watch::Sender::new(Progress::default()),
        findings: watch::Sender::default(),
        shutdown: CancellationToken::new(),
    };
    symphony_scraper::run(&settings, connections).await
}
