//! Role `web`: takes part in the election, and serves the items and files of the shared database.

mod authority;
mod cluster;
mod failure;
mod files;
mod items;
pub mod leadership;
mod managers;
mod openapi;
mod pages;
mod retention;
mod server;
mod state;
mod ticks;
mod watchdog;

use std::{io, time::Duration};

use symphony_adapters::{
    database::Database,
    driver::{Driver, Status},
    http::{Bearer, Health, Listener, WebClient},
    tls::Tls,
};
use symphony_raft::{Command, Term};
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;

use super::{
    RunError,
    dependencies::{open_database, start_election},
    listen_with,
};
use crate::{
    cluster::Cluster,
    config::{self, Config, RetentionPolicy},
    election::{self, Started, directory::AddressBook},
    keys::{Hangups, LiveKeys, reload_until},
};
use leadership::PromotionConfig;
use managers::Managers;
use pages::Console;
pub(crate) use pages::DevControl;
pub use server::{router, serve};
pub use state::WebState;

/// Longest wait for another node to take over the leadership before this one stops.
const HANDOVER_MAX: Duration = Duration::from_secs(3);

/// A web node that takes part in the election, but does not answer requests yet.
pub(crate) struct WebNode {
    listener: Listener,
    database: Database,
    driver: Driver,
    keys: LiveKeys,
    promotion: PromotionConfig,
    /// Terms that the next election must exceed.
    raises: mpsc::Receiver<u64>,
    bearer: Bearer,
    health: Health,
    retention: config::Retention,
    book: AddressBook,
}

pub(super) async fn run(config: &Config, policy: RetentionPolicy, shutdown: CancellationToken) -> Result<(), RunError> {
    let hangups = Hangups::listen().map_err(RunError::system("wait for SIGHUP"))?;
    let tls = config.tls.load()?;
    let listener = listen_with(config.web.listen, config, &tls).await?;
    match WebNode::start(config, &tls, listener, &shutdown).await? {
        Some(node) => node.serve(hangups, policy, None, shutdown).await,
        None => Ok(()),
    }
}

impl WebNode {
    /// Waits for the database and joins the election. Returns none if `shutdown` came first.
    pub(crate) async fn start(
        config: &Config,
        tls: &Tls,
        listener: impl Into<Listener>,
        shutdown: &CancellationToken,
    ) -> Result<Option<Self>, RunError> {
        let listener = listener.into();
        let health = Health::new();
        let bearer = config.api.bearer()?;
        let url = public_url(&config.web, &listener).map_err(RunError::system("learn its own address"))?;
        // Opening the database migrates it. Whatever else can refuse the start must do so before.
        let prepared = election::prepare(&config.node).await?;
        let opened = open_database(&config.database, tls, &health, listener, shutdown).await?;
        let Some((database, listener)) = opened else { return Ok(None) };
        let port = listener.local_addr().map_err(RunError::system("learn its own address"))?.port();
        let book = AddressBook::new(&config.node, (listener.scheme(), port), config.web.url.as_deref());
        let started = start_election(prepared, &book, &config.api, tls, &health, listener, shutdown).await?;
        let Some((Started { driver, keys, origin }, listener)) = started else { return Ok(None) };
        let database = database.of_cluster(&config.node.cluster, origin);
        let (raise, raises) = mpsc::channel(1);
        let promotion = PromotionConfig {
            url,
            managers: config.web.managers.clone(),
            database: database.clone(),
            client: WebClient::with_tls(tls, Some(bearer.clone()))?,
            raise,
            health: health.clone(),
        };
        election::report_membership(driver.status(), &health);
        let retention = config.retention.clone();
        Ok(Some(Self { listener, database, driver, keys, promotion, raises, bearer, health, retention, book }))
    }

    /// Returns the election as this node sees it.
    pub(crate) fn status(&self) -> watch::Receiver<Status> {
        self.driver.status()
    }

    /// Serves until `shutdown`. Then it hands the leadership over and finishes the requests in flight.
    pub(crate) async fn serve(
        self,
        hangups: Hangups,
        policy: RetentionPolicy,
        dev: Option<DevControl>,
        shutdown: CancellationToken,
    ) -> Result<(), RunError> {
        let Self { listener, database, driver, keys, promotion, mut raises, bearer, health, retention, book } = self;
        let (manager_urls, manager_client) = (promotion.managers.clone(), promotion.client.clone());
        let stop = CancellationToken::new();
        let client = promotion.client.clone();
        let (leadership, acting) = leadership::start(promotion, driver.status(), stop.clone());
        let token = bearer.clone();
        let state = WebState { database: database.clone(), leadership, bearer, health: health.clone(), retention };
        let address = listener.local_addr().map_err(RunError::system("learn its own address"))?;
        let leadership = state.leadership.clone();
        let is_promoted = move || leadership.current().promoted.is_some();
        let cluster = Cluster::start(&book.node, &driver, book.clone(), client, health.clone(), is_promoted);
        let election = election::api::routes(driver.commander(), driver.status(), book, Some(token.clone()));
        let election = election.merge(cluster.routes(Some(token)));
        let own_url = format!("{}://{}", listener.scheme(), config::reachable(address));
        let managers = Managers::new(&manager_urls, manager_client, state.clone());
        let console = Console {
            web: state.clone(),
            cluster: cluster.clone(),
            managers: managers.clone(),
            dev,
            scheme: listener.scheme(),
        };
        let server = server::serve_with(
            listener,
            state,
            policy,
            election.merge(managers.routes()).merge(pages::console_routes(console, &stop)),
            stop.clone(),
        );
        let resign = async {
            reload_until(&shutdown, hangups, &driver, keys).await;
            health.set_draining();
            driver.resign(HANDOVER_MAX).await;
            cluster.finish().await;
            stop.cancel();
        };
        // This loop ends with the promotion task.
        let raise = async {
            while let Some(term) = raises.recv().await {
                tracing::warn!(term, "the next election is for a term later than the fence's");
                if let Err(error) = driver.command(Command::RaiseTerm(Term(term))).await {
                    tracing::warn!(term, %error, "cannot raise the term");
                }
            }
        };
        let commander = driver.commander();
        let watchdog = stop.run_until_cancelled(async {
            // Nobody can take over from a node that is alone.
            if driver.status().wait_for(|status| status.members.len() > 1).await.is_ok() {
                watchdog::run(&own_url, &commander, watchdog::Timing::default()).await;
            }
        });
        let (served, (), (), _) = tokio::join!(
            async {
                let served = server.await;
                // If the server fails, stop the node.
                shutdown.cancel();
                served
            },
            resign,
            raise,
            watchdog
        );
        if let Err(error) = acting.await {
            return Err(RunError::Part(Box::new(error)));
        }
        driver.stop().await?;
        database.close().await;
        served.map_err(RunError::system("serve HTTP"))
    }
}

fn public_url(web: &config::Web, listener: &Listener) -> io::Result<String> {
    Ok(match &web.url {
        Some(url) => url.trim_end_matches('/').to_owned(),
        None => format!("{}://{}", listener.scheme(), listener.local_addr()?),
    })
}
