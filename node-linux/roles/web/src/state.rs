//! The state of the HTTP handlers of a web node.

use std::{
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicU64},
    },
    time::Instant,
};

use axum::extract::FromRef;
use symphony_adapters::{
    broker::Broker,
    http::{Bearer, Health},
};
use symphony_config::Config;
use symphony_faults::{Fault, MailClaims};
use symphony_notify::preferences::General;
use symphony_routes::{access::password::Passwords, leader_api::LeaderApi};
use symphony_store::Store;
use tokio::sync::watch;

use super::{definitions::Definitions, leadership::LeadershipHandle};
use crate::{
    alerting::Alerting,
    api::items::SharedWrites,
    application::Application,
    definitions::Defined,
    leader::erasure::ErasureSignals,
    problems::{MetNeeds, RecentProblems},
    replicas::Replicas,
    schedule::Scheduler,
    ui::frame::assets::StyleSheet,
    writes::Writes,
};

/// Most disagreements in the log and in the status.
const DISAGREEMENTS_MAX: usize = 20;

/// Tells when the leader began its latest search for lists that found none left to read.
pub type ListsRead = watch::Sender<Option<Instant>>;

/// Returns the OpenAPI document of a manager, which the API page shows beside that of the web node.
pub type ManagerOpenApi = fn(LeaderApi) -> serde_json::Value;

/// What the program gives a web node.
pub struct Parts {
    /// What runs on top of the pipeline. Each node needs its own, because it may keep what it has read.
    pub application: Arc<dyn Application>,
    /// See [`ManagerOpenApi`].
    pub manager_openapi: ManagerOpenApi,
}

/// Shared by all requests. Cheap to clone.
#[derive(Clone)]
pub struct WebState {
    /// The shared database.
    pub database: Store,
    /// Who leads, and whether this node may write.
    pub leadership: LeadershipHandle,
    /// The API token, which requests need to change something.
    pub bearer: Bearer,
    /// Reports the dependency `database`.
    pub health: Health,
    /// What runs on top of the pipeline.
    pub application: Arc<dyn Application>,
    pub(crate) style: StyleSheet,
    /// The OpenAPI document of this node, once it was asked for.
    pub(crate) openapi: Arc<OnceLock<serde_json::Value>>,
    pub(crate) manager_openapi: ManagerOpenApi,
    /// The configuration of this node.
    pub config: Arc<Config>,
    /// Words the leader's notices.
    pub alerting: Arc<Alerting>,
    /// This node's copy of the sites, feeds and rules.
    pub definitions: Definitions,
    /// The schedule of runs, while this node leads.
    pub scheduler: Arc<Scheduler>,
    /// Set when scraped items arrive. A list then takes shorter steps.
    pub(crate) has_scraped_items: Arc<AtomicBool>,
    /// Number of the steps of the database's clock that this node has seen.
    pub(crate) clock_steps: Arc<AtomicU64>,
    /// This node's copy of the general settings.
    pub(crate) general: watch::Sender<General>,
    pub(crate) passwords: Passwords,
    /// A queue of this process. Its dead letters are not in the database.
    pub(crate) own_queue: Option<Arc<dyn Broker>>,
    pub(crate) recent_problems: RecentProblems,
    /// The lasting faults of the cluster, the gravest first.
    pub(crate) faults: watch::Sender<Vec<Fault>>,
    pub(crate) mail_claims: MailClaims,
    pub(crate) replicas: Replicas,
    /// Receives the result of each check whether this node could write as the leader, apart from the space on the disk.
    pub(crate) reaches_database: watch::Sender<bool>,
    pub(crate) writes: Writes,
    pub(crate) shared_writes: Arc<SharedWrites>,
    pub(crate) met_needs: MetNeeds,
    pub(crate) erasures: ErasureSignals,
    pub(crate) lists_read: ListsRead,
    /// Whether this is the only node of `symphony serve`.
    pub(crate) is_standalone: bool,
}

impl WebState {
    /// Returns the state of the node whose base URL is `url`.
    pub fn new(
        config: Config,
        url: &str,
        database: Store,
        leadership: LeadershipHandle,
        bearer: Bearer,
        health: Health,
        Parts { application, manager_openapi }: Parts,
    ) -> Self {
        let database = database.with_extension(application.extension());
        let general = watch::Sender::default();
        let usual_url = config.web.managers.first().map_or(url, String::as_str).to_owned();
        let alerting = Arc::new(Alerting::new(&config, usual_url, general.subscribe(), application.phrasing()));
        let definitions = Definitions::new(&config, database.clone(), leadership.clone(), application.clone());
        let config = Arc::new(config);
        let scheduler = Arc::new(Scheduler::new(
            database.clone(),
            definitions.clone(),
            Arc::clone(&config),
            bearer.clone(),
            application.clone(),
        ));

        Self {
            writes: Writes::new(database.clone(), health.clone()),
            database,
            leadership,
            bearer,
            health,
            style: StyleSheet::new(application.style()),
            application,
            openapi: Arc::default(),
            manager_openapi,
            config,
            alerting,
            definitions,
            scheduler,
            shared_writes: Arc::default(),
            has_scraped_items: Arc::default(),
            clock_steps: Arc::default(),
            general,
            passwords: Passwords::default(),
            own_queue: None,
            recent_problems: RecentProblems::default(),
            faults: watch::Sender::default(),
            mail_claims: MailClaims::default(),
            replicas: Replicas::default(),
            reaches_database: watch::Sender::new(true),
            met_needs: MetNeeds::default(),
            erasures: ErasureSignals::default(),
            lists_read: ListsRead::default(),
            is_standalone: false,
        }
    }

    /// Returns the ids of the scrapers that the leader has not heard lately.
    pub(crate) fn silent_sources(&self) -> Vec<String> {
        self.leadership.current().promoted.map(|token| self.scheduler.silent_sources(&token)).unwrap_or_default()
    }

    /// Returns the first of the sentences that say where files disagree.
    pub(crate) fn disagreements(&self, defined: &Defined) -> Vec<String> {
        defined.disagreements(&self.silent_sources()).take(DISAGREEMENTS_MAX).collect()
    }

    /// Makes it the only node of `symphony serve`, which users reach at `url`.
    pub(crate) fn standalone(self, url: String) -> Self {
        let alerting =
            Arc::new(Alerting::new(&self.config, url, self.general.subscribe(), self.application.phrasing()));
        Self { alerting, is_standalone: true, ..self }
    }
}

impl FromRef<WebState> for Store {
    fn from_ref(web: &WebState) -> Self {
        web.database.clone()
    }
}
