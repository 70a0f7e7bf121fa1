//! Starts and stops a web node: the database, the election, the promotion and the HTTP server.

use std::{sync::Arc, time::Duration};

use symphony_adapters::{
    broker::Broker,
    driver::{Commander, Status},
    http::{Bearer, Health, Listener, Proxy, require_token},
    tls::Tls,
};
use symphony_cluster::{NodeError, RunningNode, election, keys::Hangups};
use symphony_config as config;
use symphony_config::{Config, LeaderMails};
use symphony_raft::{Command, Term};
use symphony_routes::{PipelineError, access, open_database};
use symphony_service::{ServiceError, listen};
use symphony_store::Store;
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;

use crate::{
    api,
    background::{database_health, failovers, faults, handover, shared_database, watchdog},
    error::WebError,
    leader::silence,
    leadership::{self, PromotionConfig},
    managers::{self, Managers},
    server::serve,
    state::{ListsRead, Parts, WebState},
    ui::{self, Console, DevControl, Frames},
};

/// Longest wait for the database when `symphony serve` ends.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(2);

/// A web node that takes part in the election, but does not answer requests yet.
pub struct WebNode {
    config: Config,
    listener: Listener,
    database: Store,
    node: RunningNode,
    promotion: PromotionConfig,
    /// Terms that the next election must exceed.
    raises: mpsc::Receiver<u64>,
    bearer: Bearer,
    health: Health,
    proxy: Proxy,
    own_queue: Option<Arc<dyn Broker>>,
    lists_read: ListsRead,
    /// The listener for users, if this is the only node of `symphony serve`.
    front: Option<Listener>,
}

/// How a node comes to its cluster and its database.
pub enum Setup {
    /// A node without state asks whether the other members run a cluster already.
    Member,
    /// It does not ask.
    Founder,
    /// It is the only node. It shares this database with the other roles of its process, and has this listener for users.
    Standalone(Box<Store>, Listener),
}

/// Runs the role until `shutdown`.
pub async fn run(config: &Config, parts: Parts, shutdown: CancellationToken) -> Result<(), WebError> {
    let hangups = Hangups::listen().map_err(ServiceError::system("wait for SIGHUP"))?;
    let (listener, tls) = listen::open("web.listen", config.web.listen, config).await?;
    match WebNode::start(config, &tls, listener, Setup::Member, &shutdown).await? {
        Some(node) => node.serve(hangups, None, parts, shutdown).await,
        None => Ok(()),
    }
}

impl WebNode {
    /// Waits for the database and joins the election. Returns none if `shutdown` came first.
    pub async fn start(
        config: &Config,
        tls: &Tls,
        listener: Listener,
        setup: Setup,
        shutdown: &CancellationToken,
    ) -> Result<Option<Self>, WebError> {
        let health = Health::new();
        let bearer = config.api.bearer().map_err(PipelineError::from)?;
        let url = public_url(&config.web, &listener)?;
        // Opening the database migrates it, so the checks that could refuse the start come first.
        let prepared = election::prepare(&config.node).await.map_err(NodeError::from)?;
        let prepared = prepared.founding_if(!matches!(setup, Setup::Member));
        let prepared = prepared.staying_alone_if(matches!(setup, Setup::Standalone(..)));
        let proxy = Proxy::new(tls, listener.scheme()).map_err(NodeError::from)?;
        let (opened, front) = match setup {
            Setup::Standalone(database, front) => (Some((*database, listener)), Some(front)),
            _ => {
                let routes = api::fault_mails::router_while_starting(bearer.clone());
                (open_database(config, tls, &health, routes, listener, shutdown).await?, None)
            }
        };
        let Some((database, listener)) = opened else { return Ok(None) };
        let protect = |routes| access::protect_start(routes, config, bearer.clone(), &health);
        let started =
            RunningNode::start(prepared, config, config.web.url.as_deref(), tls, &health, listener, protect, shutdown);
        let Some((node, listener)) = started.await? else { return Ok(None) };
        let database = database.for_cluster(&config.node.cluster, node.origin());
        let (raise, raises) = mpsc::channel(1);
        let promotion = PromotionConfig {
            url,
            managers: config.web.managers.clone(),
            database: database.clone(),
            client: node.client().clone(),
            raise,
            health: health.clone(),
            // `symphony serve` has no node that could take over.
            mails: if front.is_some() { LeaderMails::Off } else { config.mail.leaders },
        };
        let config = config.clone();
        Ok(Some(Self {
            config,
            listener,
            database,
            node,
            promotion,
            raises,
            bearer,
            health,
            proxy,
            own_queue: None,
            lists_read: ListsRead::default(),
            front,
        }))
    }

    /// Lets the menu of the pages count the dead letters of a queue that belongs to this process.
    #[must_use]
    pub fn with_own_queue(self, queue: Arc<dyn Broker>) -> Self {
        Self { own_queue: Some(queue), ..self }
    }

    /// Lets this node report when it has read all lists.
    #[must_use]
    pub fn with_lists_read(self, lists_read: ListsRead) -> Self {
        Self { lists_read, ..self }
    }

    /// Returns the election as this node sees it.
    pub fn status(&self) -> watch::Receiver<Status> {
        self.node.driver().status()
    }

    /// Serves until `shutdown`. Then it hands the leadership over and finishes the requests in flight.
    pub async fn serve(
        self,
        hangups: Hangups,
        dev: Option<DevControl>,
        parts: Parts,
        shutdown: CancellationToken,
    ) -> Result<(), WebError> {
        let Self {
            config,
            listener,
            database,
            mut node,
            promotion,
            raises,
            bearer,
            health,
            proxy,
            own_queue,
            lists_read,
            front,
        } = self;
        let status = node.driver().status();
        let commander = node.driver().commander();
        let is_standalone = front.is_some();
        let scheme = listener.scheme();
        let own_url = format!("{scheme}://{}", config::reachable(listen::address(&listener)?));
        let scheme = front.as_ref().map_or(scheme, Listener::scheme);
        let url = promotion.url.clone();
        let leader_mails = promotion.mails;

        // Promote this node whenever it wins an election.
        let stop = CancellationToken::new();
        let (own_cluster, cluster) = watch::channel(None);
        let (leadership, promoter) = leadership::start(promotion, cluster, status.clone(), stop.clone());
        let mut state = WebState::new(config, &url, database.clone(), leadership.clone(), bearer, health, parts);
        state.lists_read = lists_read;
        state.own_queue = own_queue;
        if let Some(front) = &front {
            prepare_only_node(&commander, &database).await;
            state = state.standalone(format!("{scheme}://{}", config::reachable(listen::address(front)?)));
        }

        // Collect the routes that need the running election or a manager.
        let health = state.health.clone();
        let (cluster, routes) =
            node.operate(move || leadership.current().promoted.is_some() && database_health::stores(&health));
        own_cluster.send_replace(Some(cluster.clone()));
        let comparison = shared_database::watch(state.clone(), cluster.clone(), node.client().clone());
        let managers = Managers::new(&state.config.web.managers, node.client().clone(), proxy, state.clone());
        let faults = faults::watch(state.clone(), managers.clone(), cluster.clone());
        let failovers = failovers::report(state.clone(), cluster.clone(), leader_mails);
        let handover = handover::run(state.clone(), cluster.clone());
        let silences = silence::run(state.clone(), managers.clone());
        let checks = stop
            .run_until_cancelled(Box::pin(async { tokio::join!(comparison, faults, failovers, handover, silences) }));
        let frames = Frames { web: state.clone() };
        let previews = managers::preview_routes().into_router().with_state(managers.clone());
        let previews = require_token(previews, state.bearer.clone());
        let api = api::router(&state).with_state(state.clone()).merge(previews.clone());
        let console = Console {
            web: state.clone(),
            frames,
            cluster: cluster.clone(),
            managers: managers.clone(),
            api,
            dev,
            scheme,
        };
        let routes = routes.merge(managers.report_router()).merge(previews).merge(ui::console_routes(console, &stop));

        // Run until `shutdown`. The server stops only after the leadership is handed over.
        let server = async {
            let served = serve([listener].into_iter().chain(front), state, routes, stop.clone()).await;
            // If the server fails, stop the node.
            shutdown.cancel();
            served
        };
        let election = async {
            node.run(&cluster, hangups, async {}, &shutdown).await;
            stop.cancel();
        };
        let watchdog = stop.run_until_cancelled(watch_own_server(status, &own_url, &commander));
        let (served, ..) = tokio::join!(server, election, raise_terms(raises, &commander), watchdog, checks);

        promoter.await.map_err(ServiceError::Part)?;
        node.stop().await?;
        if is_standalone && !database.is_sqlite() {
            release(&database).await;
        }
        database.close().await;
        Ok(served.map_err(ServiceError::system("serve HTTP"))?)
    }
}

/// Prepares the election of `symphony serve`, which has one node.
async fn prepare_only_node(commander: &Commander, database: &Store) {
    // If the election has ended, `run` reports why.
    let _ = commander.rest_disk().await;
    // After a restore, the fence is ahead. The first election would be in vain, and look like a fault.
    if let Ok(Some(term)) = database.latest_term().await {
        let _ = commander.command(Command::RaiseTerm(Term(term))).await;
    }
}

/// Lets a cluster take over the database of a `symphony serve` that ends.
async fn release(database: &Store) {
    if !matches!(tokio::time::timeout(RELEASE_TIMEOUT, database.release_from_serve()).await, Ok(Ok(()))) {
        tracing::warn!(
            "the database does not answer, so a cluster can take it over only with `symphony take-database`"
        );
    }
}

/// Runs the watchdog of the HTTP server, as soon as there is another member that could take over.
async fn watch_own_server(mut status: watch::Receiver<Status>, own_url: &str, commander: &Commander) {
    if status.wait_for(|status| status.members.len() > 1).await.is_ok() {
        watchdog::run(own_url, commander, watchdog::Timing::default()).await;
    }
}

/// Makes the next election exceed each term of the fence that is ahead of it. Ends with the promotion task.
async fn raise_terms(mut raises: mpsc::Receiver<u64>, commander: &Commander) {
    while let Some(term) = raises.recv().await {
        tracing::warn!(term, "the next election is for a term later than the fence's");
        if let Err(error) = commander.command(Command::RaiseTerm(Term(term))).await {
            tracing::warn!(term, %error, "cannot raise the term");
        }
    }
}

fn public_url(web: &config::Web, listener: &Listener) -> Result<String, ServiceError> {
    Ok(match &web.url {
        Some(url) => url.trim_end_matches('/').to_owned(),
        None => format!("{}://{}", listener.scheme(), listen::address(listener)?),
    })
}
