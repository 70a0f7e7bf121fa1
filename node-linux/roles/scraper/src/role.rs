//! Role `scraper`: connects the scraper to the queue, the FTP server and its own HTTP server.

use std::{path::Path, sync::Arc, time::SystemTime};

use async_trait::async_trait;
use symphony_adapters::{
    broker::{self, Broker, BrokerError},
    ftp::{FtpClient, FtpError, FtpSettings},
    http::{Health, operations, serve},
    task,
    tls::{Expiry, Tls},
};
use symphony_config as config;
use symphony_config::Config;
use symphony_service::{ServiceError, TokenGate, listen};
use thiserror::Error;
use tokio::{sync::watch, time};
use tokio_util::sync::CancellationToken;

use crate::{
    Connections, Leader, Progress, ScrapeError, Upload, UploadError,
    page_reader::PageReader,
    preview::api::{PreviewApi, PreviewPolicy},
    progress::{stages, terminal},
    publish::published_api,
    schedule::run_with_previews,
    state::trace,
};

/// Time between checks of the broker.
const PROBE_INTERVAL: time::Duration = time::Duration::from_secs(1);

/// An error that ended the role.
#[derive(Debug, Error)]
pub enum RoleError {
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
pub async fn run(
    config: Config,
    reader: &'static dyn PageReader,
    shutdown: CancellationToken,
) -> Result<(), RoleError> {
    let (listener, tls) = listen::open("scraper.operations", config.scraper.operations, &config).await?;
    let health = Health::new();
    let exchange = config.broker.exchange.as_deref();
    let broker = broker::open(config.broker.url.expose(), &config.broker.queue, exchange, &tls).await?;
    let probe = task::spawn(probe(broker.clone(), tls.expiries(), health.clone()));
    let stopped = CancellationToken::new();
    let (progress, seen) = watch::channel(Progress::default());
    let (preview_policy, policy) = watch::channel(None::<PreviewPolicy>);
    let orders = policy.clone();
    let gate = TokenGate::for_scraper(&config.api, move |headers| {
        orders.borrow().as_ref().is_some_and(|it| it.admits(headers))
    });
    let previews = PreviewApi { reader, policy, tls: tls.clone(), browser: config.scraper.browser.clone() };
    // Without messages about runs, this scraper takes no orders, and never reads a site from the pages.
    let previews = if config.scraper.run_messages { previews.routes() } else { axum::Router::new() };
    let router = operations(&health)
        .merge(trace::routes(config.scraper.state.clone()))
        .merge(stages::router(seen.clone(), health.clone()))
        .merge(published_api::routes(&config.scraper.state, &config.scraper.sites, broker.clone()));
    // Previews check the token themselves, even on a server that everybody may read.
    let router = gate.protect(router).merge(previews);

    let operations = task::spawn(serve(listener, router, stopped.clone()));
    let shown = task::spawn(terminal::show(seen));
    let upload = Arc::new(FtpUpload::new(&config.ftp, &tls));
    let findings = watch::Sender::default();
    let leader = Some(Leader::Queue(broker.clone()));
    let connections = Connections { reader, tls, broker: broker.clone(), leader, upload, progress, findings, shutdown };
    let result = run_with_previews(&config.scraper, connections, preview_policy).await;
    health.set_draining();
    probe.abort();
    stopped.cancel();
    listen::finish(operations).await?;
    broker.close().await;
    shown.await.map_err(ServiceError::Part)?;
    Ok(result?)
}

/// Checks the broker and the certificates, until dropped. Managers read the result in `/readyz`.
async fn probe(broker: Arc<dyn Broker>, expiries: Vec<Expiry>, health: Health) {
    let dependency = health.dependency(stages::BROKER);
    loop {
        match broker.health() {
            Ok(()) => dependency.up(),
            Err(error) => dependency.down(error.to_string()),
        }
        if let Some(alarm) = expiries.iter().find_map(|expiry| expiry.alarm(SystemTime::now())) {
            health.side_task(listen::CERTIFICATE).down(alarm);
        }
        time::sleep(PROBE_INTERVAL).await;
    }
}

/// Uploads files to the FTP server.
pub struct FtpUpload {
    settings: FtpSettings,
    folder: String,
}

impl FtpUpload {
    /// Returns an uploader for the server of the section `[ftp]`.
    pub fn new(ftp: &config::Ftp, tls: &Tls) -> Self {
        Self { settings: config::ftp_client(ftp, tls), folder: ftp.folder.clone() }
    }
}

#[async_trait]
impl Upload for FtpUpload {
    async fn upload(&self, name: &str, content: Vec<u8>) -> Result<(), UploadError> {
        let mut client = FtpClient::connect(&self.settings).await.map_err(failed)?;
        client.upload(&self.folder, name, &content).await.map_err(failed)?;
        client.quit().await;
        Ok(())
    }

    async fn upload_file(&self, name: &str, file: &Path) -> Result<(), UploadError> {
        let mut client = FtpClient::connect(&self.settings).await.map_err(failed)?;
        client.upload_file(&self.folder, name, file).await.map_err(failed)?;
        client.quit().await;
        Ok(())
    }
}

#[expect(clippy::needless_pass_by_value, reason = "for `map_err`")]
fn failed(error: FtpError) -> UploadError {
    UploadError(error.to_string())
}
