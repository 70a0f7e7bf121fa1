//! Runs the roles of the pipeline as tasks of one process, for `serve` and `dev`.
//!
//! Both commands start their web nodes, and give the manager, the scraper and their small servers to a [`Launcher`].
//! They stop the launcher before the web nodes, so that the leader can store what is in flight.

mod error;
mod leader_client;

use std::sync::Arc;

use futures_util::TryFutureExt as _;
use symphony_adapters::{
    broker::Broker,
    http::{Health, Listener},
    smtp::Mailer,
    tls::Tls,
};
use symphony_client::WebClient;
use symphony_config::Config;
use symphony_manager::{Fetchers, ManagerRole};
use symphony_prices_scraper::ProductReader;
use symphony_routes::{ManagerError, PipelineError};
use symphony_scraper::{Connections, LatestFindings, Leader, Progress, ScrapeError, Upload};
use symphony_service::ServiceError;
use symphony_store::Store;
use tokio::{
    sync::{broadcast, watch},
    task::{JoinError, JoinSet},
};
use tokio_util::sync::CancellationToken;

pub(crate) use self::{
    error::LaunchError,
    leader_client::{CurrentLeader, LeaderClient},
};
use crate::data_folder;

/// The manager fetches lists and previews with the client of the scraper, so that the same rules hold for both.
pub(crate) const FETCHERS: Fetchers = Fetchers {
    phrasing: crate::tracker::phrasing,
    download: |link, known, tls| Box::pin(symphony_scraper::download(link, known, tls)),
    preview: |site, tls, browser, progress| {
        Box::pin(
            symphony_scraper::preview::for_pages(site, &ProductReader, tls, browser, progress)
                .map_err(|error| error.to_string()),
        )
    },
    is_beside_scraper: true,
};

/// Most subjects of mails that wait for `dev` to print them.
const UNPRINTED_MAILS_MAX: usize = 16;

/// The tasks of one process, and the connections that they share.
pub(crate) struct Launcher {
    pub(crate) config: Config,
    pub(crate) tls: Tls,
    /// The scraper's counters.
    pub(crate) progress: watch::Sender<Progress>,
    /// The problems that the scraper's latest runs have found.
    pub(crate) findings: watch::Sender<LatestFindings>,
    /// The subject of each mail about a fault.
    pub(crate) fault_mails: broadcast::Sender<String>,
    broker: Arc<dyn Broker>,
    database: Store,
    tasks: JoinSet<Result<(), LaunchError>>,
    stop: CancellationToken,
}

impl Launcher {
    pub(crate) fn new(config: Config, tls: Tls, broker: Arc<dyn Broker>, database: Store) -> Self {
        Self {
            config,
            tls,
            progress: watch::Sender::default(),
            findings: watch::Sender::default(),
            fault_mails: broadcast::Sender::new(UNPRINTED_MAILS_MAX),
            broker,
            database,
            tasks: JoinSet::new(),
            stop: CancellationToken::new(),
        }
    }

    /// Returns the token that tells a task to end.
    pub(crate) fn stop_token(&self) -> CancellationToken {
        self.stop.clone()
    }

    /// Returns a client of the API that sends `api.token`.
    pub(crate) fn api_client(&self) -> Result<WebClient, PipelineError> {
        let bearer = self.config.api.bearer()?;
        Ok(WebClient::new(&self.tls, Some(bearer)).map_err(ManagerError::from)?)
    }

    /// Starts a task. It must end when the [stop token](Self::stop_token) is cancelled.
    pub(crate) fn spawn<E: Into<LaunchError> + 'static>(
        &mut self,
        task: impl Future<Output = Result<(), E>> + Send + 'static,
    ) {
        self.tasks.spawn(task.err_into());
    }

    /// Starts the manager, and returns its health.
    pub(crate) fn start_manager(
        &mut self,
        listener: Listener,
        mailer: Option<Mailer>,
    ) -> Result<Health, PipelineError> {
        let health = Health::new();
        let manager = ManagerRole {
            config: self.config.clone(),
            fetches_files: has_ftp(&self.config),
            fetchers: Some(FETCHERS),
            leader_api: crate::tracker::leader_api,
            broker: Arc::clone(&self.broker),
            database: self.database.clone(),
            // `serve` has checked its database.
            own_nodes: if self.database.is_sole_writer() { Vec::new() } else { self.config.manager.web.clone() },
            mailer,
            bearer: self.config.api.bearer()?,
            tls: self.tls.clone(),
            health: health.clone(),
            fault_mails: self.fault_mails.clone(),
        };
        self.spawn(manager.run(listener, self.stop_token()).map_err(PipelineError::from));
        Ok(health)
    }

    /// Returns the scraper as a task for [`Self::spawn`]. It sends the report of each run to `upload`.
    pub(crate) fn scraper(
        &self,
        leader: LeaderClient,
        upload: Arc<dyn Upload>,
    ) -> impl Future<Output = Result<(), ScrapeError>> + Send + use<> {
        let settings = self.config.scraper.clone();
        let connections = Connections {
            reader: &ProductReader,
            tls: self.tls.clone(),
            broker: Arc::clone(&self.broker),
            leader: Some(Leader::InProcess(Arc::new(leader))),
            upload,
            progress: self.progress.clone(),
            findings: self.findings.clone(),
            shutdown: self.stop_token(),
        };
        async move { symphony_scraper::run(&settings, connections).await }
    }

    /// Waits until any task ends, and returns its result.
    pub(crate) async fn first_exit(&mut self) -> Result<(), LaunchError> {
        self.tasks.join_next().await.map_or(Ok(()), task_result)
    }

    /// Stops all tasks, and waits for them. Returns the first error: that of the folder, of `result`, or of a task.
    pub(crate) async fn stop(
        mut self,
        folder: &data_folder::Watch,
        result: Result<(), LaunchError>,
    ) -> Result<(), LaunchError> {
        self.stop.cancel();

        // If the data were deleted, every other error follows from that.
        let mut result = folder.check().map_err(LaunchError::from).and(result);
        while let Some(joined) = self.tasks.join_next().await {
            result = result.and(task_result(joined));
        }
        result
    }
}

/// Returns whether an FTP server is configured.
pub(crate) fn has_ftp(config: &Config) -> bool {
    !config.ftp.address.is_empty()
}

/// Returns the result of a task, or an error if the task has panicked.
pub(crate) fn task_result<E: Into<LaunchError>>(joined: Result<Result<(), E>, JoinError>) -> Result<(), LaunchError> {
    joined.map_err(ServiceError::Part)?.map_err(Into::into)
}
