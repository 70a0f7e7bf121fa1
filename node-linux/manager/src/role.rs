//! Starts and stops the manager's tasks and its HTTP server.

use std::sync::Arc;

use axum::{Json, Router};
use futures_util::FutureExt as _;
use symphony_client::WebClient;
use symphony_config::{Config, Ftp};
use symphony_pipeline::{
    ManagerError, access, changes,
    faults::{Subject, observe_every},
    items,
    leader_api::LeaderApi,
};
use symphony_protocols::{
    broker::Broker,
    http::{Bearer, ClientError, Health, Listener, Proxy, operations, require_token, require_token_to_change, serve},
    smtp::Mailer,
    tls::Tls,
};
use symphony_service::openapi;
use symphony_store::Store;
use tokio::{
    sync::{Notify, watch},
    task::{JoinError, JoinSet},
};
use tokio_util::sync::CancellationToken;

use super::{
    audit::Audit,
    dead_letters::{Collector, DeadLetters, LetterStore},
    faults::{self, MailedStore, Observer, Reporter, SharedLog},
    files::Files,
    links::Links,
    mail_server::MailServers,
    relay::Relay,
    retention,
    webhooks::Webhooks,
    write_check::WriteCheck,
};
use crate::{
    api::{
        dead,
        forward::Forwarder,
        leader,
        live::LivePages,
        pipeline::PipelineSources,
        previews::{Fetchers, Previews},
        scraper_previews::ScraperPreviews,
        trace,
    },
    consumer::{QueueConsumer, Timeouts, Uploader},
    health,
    known_leader::KnownLeader,
    leader_search::LeaderSearch,
};

/// The manager and its dependencies. It does not close the broker and the database, because others may use them.
pub struct ManagerRole {
    /// The configuration.
    pub config: Config,
    /// Whether it fetches files from the server of `[ftp]`.
    pub fetches_files: bool,
    /// Fetch the lists of feeds with a `url`, and previews. Without them, that is left to other managers.
    pub fetchers: Option<Fetchers>,
    /// Returns the routes that it passes on to the leader.
    pub leader_api: fn() -> LeaderApi,
    /// Message queue.
    pub broker: Arc<dyn Broker>,
    /// Database with the fence, the ledger of files and the outbox of mails.
    pub database: Store,
    /// Sends the mails, unless the Settings page names another server.
    pub mailer: Option<Mailer>,
    /// Token of requests that change something.
    pub bearer: Bearer,
    /// Certificates.
    pub tls: Tls,
    /// Reports the dependencies `broker`, `database` and `leader`, and the side tasks `ftp` and `mail`.
    pub health: Health,
}

impl ManagerRole {
    /// Runs until `shutdown`. Then it finishes the deliveries in flight within ten seconds, and returns the rest to the
    /// queue.
    ///
    /// # Errors
    /// [`ManagerError`]. An unavailable dependency is not an error.
    pub async fn run(self, listener: Listener, shutdown: CancellationToken) -> Result<(), ManagerError> {
        let fault_log = faults::new_log(&self.config);
        self.run_with_log(fault_log, listener, shutdown).await
    }

    /// As [`Self::run`], with the faults of the wait for the database.
    pub(crate) async fn run_with_log(
        self,
        fault_log: SharedLog,
        listener: Listener,
        shutdown: CancellationToken,
    ) -> Result<(), ManagerError> {
        // Stop the tasks on `shutdown`, and also if one of them fails.
        let stop = CancellationToken::new();
        let health = self.health.clone();
        let mut tasks = self.start(fault_log, listener, &stop)?;
        let result = tokio::select! {
            biased;
            () = shutdown.cancelled() => Ok(()),
            ended = tasks.join_next() => Err(failure(ended)),
        };
        health.set_draining();
        stop.cancel();
        while let Some(ended) = tasks.join_next().await {
            if let Err(error) = ended {
                tracing::error!(%error, "a part of the manager failed");
            }
        }
        result
    }

    /// Starts every task. They run until `stop`.
    fn start(
        mut self,
        fault_log: SharedLog,
        listener: Listener,
        stop: &CancellationToken,
    ) -> Result<Tasks, ManagerError> {
        let client = WebClient::with_tls(&self.tls, Some(self.bearer.clone()))?;
        let outside_tls =
            self.tls.with_public_authorities().map_err(|error| ClientError::Unavailable(error.to_string()))?;
        let known_leader = KnownLeader::new();
        let check = WriteCheck {
            client: client.clone(),
            known_leader: known_leader.clone(),
            database: Some(self.database.clone()),
        };
        let (letters, requests) = LetterStore::new(Arc::clone(&self.broker), self.database.clone());
        let collector = Collector { store: letters.clone(), check: check.clone(), requests };
        let mailer = self.mailer.take().map(Arc::new);
        let startup = Startup { role: self, client, outside_tls, known_leader, letters, stop: stop.clone() };

        let mut tasks = Tasks::new();
        tasks.spawn(collector.run(stop.clone()).map(Ok));
        startup.start_leader_search(&mut tasks);
        let reporter = Reporter::new(fault_log.clone(), &startup.role.config, startup.client.clone());
        let mut report = startup.start_queue(&mut tasks, check.clone(), reporter.error.subscribe());
        let new_mail = startup.start_downloads(&mut tasks, &mut report);
        let report = Arc::new(report);
        startup.start_outbox(&mut tasks, mailer.clone(), new_mail, reporter);
        startup.start_maintenance(&mut tasks, mailer);
        startup.start_observer(&mut tasks, fault_log.clone(), Arc::clone(&report));

        let router = startup.router(report, fault_log, check, &listener)?;
        let listener = access::with_host_policy(listener, &startup.role.config);
        let stop = stop.clone();
        tasks.spawn(async move { Ok(serve(listener, router, stop).await?) });
        Ok(tasks)
    }
}

type Tasks = JoinSet<Result<(), ManagerError>>;

/// The handles that the tasks share, while they are being started.
struct Startup {
    role: ManagerRole,
    client: WebClient,
    /// Also trusts the public authorities, for the mail server of the Settings page.
    outside_tls: Tls,
    known_leader: KnownLeader,
    letters: LetterStore,
    stop: CancellationToken,
}

impl Startup {
    fn start_leader_search(&self, tasks: &mut Tasks) {
        let search = LeaderSearch {
            known_leader: self.known_leader.clone(),
            database: self.role.database.clone(),
            client: self.client.clone(),
            web: self.role.config.manager.web.clone(),
            health: self.role.health.dependency("leader"),
        };
        tasks.spawn(search.run(self.stop.clone()).map(Ok));
    }

    /// Starts the tasks that read the queue. Returns the sources of the report on the pipeline, which watch them.
    fn start_queue(
        &self,
        tasks: &mut Tasks,
        check: WriteCheck,
        fault_mail_error: watch::Receiver<Option<String>>,
    ) -> PipelineSources {
        let ManagerRole { config, broker, database, health, .. } = &self.role;
        let settings = &config.manager;

        let relay = Relay { client: self.client.clone(), known_leader: self.known_leader.clone() };
        tasks.spawn(relay.run(Arc::clone(broker), self.stop.clone()).map(Ok));

        let (found, queue_flaw) = watch::channel(None);
        tasks.spawn(health::probe_queue(Arc::clone(broker), found, self.stop.clone()).map(Ok));

        let dead_letters = DeadLetters::kept_in(self.letters.clone());
        let uploader = Uploader::new(
            check.clone(),
            dead_letters.clone(),
            health.dependency("leader"),
            settings.deliveries_max,
            Timeouts::default(),
        );
        let seconds_seen = uploader.seconds_seen.subscribe();
        let consumer = QueueConsumer::new(Arc::clone(broker), settings.prefetch, uploader, dead_letters);

        let audit = Audit {
            scrapers: settings.scrapers.clone(),
            client: self.client.without_token(),
            broker: Arc::clone(broker),
            database: database.clone(),
            check,
            backlog: consumer.backlog.clone(),
            is_consuming: consumer.is_consuming.subscribe(),
            lost: watch::Sender::default(),
        };
        let report = PipelineSources {
            scrapers: settings.scrapers.clone(),
            client: self.client.without_token(),
            letters: self.letters.clone(),
            lost: audit.lost.subscribe(),
            queue_flaw,
            seconds_seen,
            database: database.clone(),
            known_leader: self.known_leader.clone(),
            health: health.clone(),
            items: consumer.backlog.clone(),
            files: None,
            cluster: watch::Sender::default(),
            fault_mail_error,
        };

        tasks.spawn(consumer.run(self.stop.clone()).map(Ok));
        tasks.spawn(audit.run(self.stop.clone()).map(Ok));
        report
    }

    /// Starts fetching lists by URL and files from the FTP server. Returns the signal that a file has caused a mail.
    fn start_downloads(&self, tasks: &mut Tasks, report: &mut PipelineSources) -> Arc<Notify> {
        let ManagerRole { config, fetchers, database, tls, health, .. } = &self.role;
        if let Some(Fetchers { download, .. }) = *fetchers {
            let links = Links {
                download,
                tls: tls.clone(),
                database: database.clone(),
                client: self.client.clone(),
                known_leader: self.known_leader.clone(),
            };
            tasks.spawn(links.run(self.stop.clone()).map(Ok));
        }

        let mut new_mail = Arc::default();
        if self.role.fetches_files {
            let ftp_health = health.side_task("ftp");
            let files =
                Files::new(config, tls, database.clone(), self.client.clone(), self.known_leader.clone(), ftp_health);
            report.files = Some(files.backlog.clone());
            new_mail = Arc::clone(&files.delivered);
            tasks.spawn(files.run(self.stop.clone()).map(Ok));
        } else if fetchers.is_some_and(|fetchers| fetchers.is_beside_scraper) {
            // This is the only manager, so no other one has an FTP server.
            tasks.spawn(retention::end_ledger_entries(database.clone(), self.stop.clone()).map(Ok));
        }
        new_mail
    }

    /// Starts sending mails and webhooks.
    fn start_outbox(&self, tasks: &mut Tasks, mailer: Option<Arc<Mailer>>, new_mail: Arc<Notify>, reporter: Reporter) {
        let ManagerRole { database, tls, health, .. } = &self.role;
        let chosen = watch::Sender::new(mailer.clone());
        let mailed = MailedStore { database: database.clone(), known_leader: self.known_leader.clone() };
        tasks.spawn(reporter.run(mailed, chosen.subscribe(), self.stop.clone()).map(Ok));

        let mails = MailServers {
            configured: mailer,
            database: database.clone(),
            outside_tls: self.outside_tls.clone(),
            known_leader: self.known_leader.clone(),
            health: health.clone(),
            wake: new_mail,
            chosen,
        };
        tasks.spawn(mails.run(self.stop.clone()).map(Ok));

        let webhooks = Webhooks::new(database.clone(), self.known_leader.clone(), tls.clone());
        tasks.spawn(webhooks.run(self.stop.clone()).map(Ok));
    }

    /// Starts retention and the health checks.
    fn start_maintenance(&self, tasks: &mut Tasks, mailer: Option<Arc<Mailer>>) {
        let ManagerRole { config, broker, database, health, .. } = &self.role;
        let retention =
            retention::run(self.letters.clone(), mailer, database.clone(), config.retention.clone(), self.stop.clone());
        tasks.spawn(retention.map(Ok));

        let checked = health::Dependencies {
            broker: Arc::clone(broker),
            broker_health: health.dependency("broker"),
            database: database.clone(),
            database_health: health.dependency("database"),
        };
        tasks.spawn(health::run(checked, self.letters.clone(), self.stop.clone()).map(Ok));
    }

    /// Starts looking for lasting faults.
    fn start_observer(&self, tasks: &mut Tasks, log: SharedLog, pipeline: Arc<PipelineSources>) {
        let ManagerRole { config, broker, tls, .. } = &self.role;
        let mut unwatched = Vec::new();
        // Nobody has set an FTP server up.
        if config.ftp == Ftp::default() {
            unwatched.push(Subject::Files);
        }
        // A single process is often offline with its machine, and the problem of the unsent mails says it all.
        if broker.server().is_none() {
            unwatched.push(Subject::Mails);
        }

        let observer = Observer {
            log,
            every: observe_every(config.mail.fault_after),
            pipeline,
            web: config.manager.web.clone(),
            client: self.client.clone().private_if(config.api.private).for_reading(),
            expiries: tls.expiries(),
            unwatched,
        };
        tasks.spawn(observer.run(self.stop.clone()).map(Ok));
    }

    /// Returns all routes of the manager, behind the access gate.
    fn router(
        &self,
        report: Arc<PipelineSources>,
        fault_log: SharedLog,
        check: WriteCheck,
        listener: &Listener,
    ) -> Result<Router, ManagerError> {
        let ManagerRole { config, database, bearer, tls, health, .. } = &self.role;
        let leader_api = self.role.leader_api;

        let proxy = Proxy::with_tls(tls, listener.scheme())?;
        let live = LivePages::new(config, self.known_leader.clone(), proxy.clone(), bearer);
        let known_leader = self.known_leader.clone();
        let forwarder = Forwarder { known_leader, mode: config.manager.route, proxy, check, any_node: live.clone() };
        let announcements = leader::routes().into_router().with_state(self.known_leader.clone());
        let reads = items::routes()
            .merge(changes::routes())
            .route(openapi::own_document(), move || async move { Json(crate::openapi(leader_api())) });

        let router = operations(health)
            .merge(require_token_to_change(announcements, bearer.clone()))
            .merge(require_token(self.private_router()?, bearer.clone()))
            .merge(reads.into_router().with_state(database.clone()))
            .merge(report.router())
            .merge(faults::router(fault_log))
            .merge(forwarder.router(&leader_api().paths))
            .merge(live.router(&self.stop));
        Ok(access::protect(router, config, database.clone(), bearer.clone(), health))
    }

    /// Returns the routes that need the API token even for reading.
    fn private_router(&self) -> Result<Router, ManagerError> {
        let ManagerRole { config, database, bearer, tls, .. } = &self.role;
        let dead = dead::DeadEntries {
            letters: self.letters.clone(),
            database: database.clone(),
            known_leader: self.known_leader.clone(),
        };
        let traces = trace::TraceSources { database: database.clone(), letters: self.letters.clone() };
        let router = Router::new()
            .merge(dead::routes().into_router().with_state(dead))
            .merge(trace::routes().into_router().with_state(traces));

        let Some(fetchers) = self.role.fetchers else { return Ok(router) };
        let scrapers = if fetchers.is_beside_scraper { Vec::new() } else { config.manager.scrapers.clone() };
        let previews = Previews {
            fetchers,
            scrapers: ScraperPreviews::new(scrapers, tls, bearer)?,
            config: config.clone(),
            tls: tls.clone(),
            outside_tls: self.outside_tls.clone(),
            database: database.clone(),
            client: self.client.clone(),
            known_leader: self.known_leader.clone(),
        };
        Ok(router.merge(previews.router()))
    }
}

fn failure(ended: Option<Result<Result<(), ManagerError>, JoinError>>) -> ManagerError {
    match ended {
        Some(Ok(Err(error))) => error,
        Some(Err(error)) => ManagerError::Part(error.to_string()),
        Some(Ok(Ok(()))) | None => ManagerError::Part("without an error".into()),
    }
}
