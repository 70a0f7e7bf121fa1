//! The parts of the manager. Each is a task.

use std::sync::Arc;

use axum::{Json, Router, routing::get};
use futures_util::FutureExt as _;
use symphony_client::WebClient;
use symphony_config::Config;
use symphony_pipeline::{ManagerError, access, leader_api::LeaderApi};
use symphony_protocols::{
    broker::Broker,
    http::{Bearer, ClientError, Health, Listener, Proxy, operations, require_token, require_token_to_change, serve},
    smtp::Mailer,
    tls::Tls,
};
use symphony_store::Store;
use tokio::{
    sync::watch,
    task::{JoinError, JoinSet},
};
use tokio_util::sync::CancellationToken;

use super::{
    audit::Audit,
    dead_api,
    dead_letters::{self, LetterStore},
    files::Files,
    leader_api,
    links::Links,
    live::LivePages,
    mail_server::MailServers,
    pipeline_api::PipelineSources,
    relay::Relay,
    retention,
    scraper_previews::ScraperPreviews,
    trace_api,
    webhooks::Webhooks,
    write_check::WriteCheck,
};
use crate::{
    consumer::{Pump, Timeouts, Uploader},
    health,
    known_leader::Route,
    leader_search::Finder,
    previews::{Errands, Fetchers},
    redirect::Traffic,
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
    /// Sends the mails, unless the page Settings names another server.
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
        // Stop the parts on `shutdown`, and also if one of them fails.
        let stop = CancellationToken::new();
        let health = self.health.clone();
        let mut parts = self.start(listener, &stop)?;
        let result = tokio::select! {
            biased;
            () = shutdown.cancelled() => Ok(()),
            ended = parts.join_next() => Err(failure(ended)),
        };
        health.set_draining();
        stop.cancel();
        while let Some(ended) = parts.join_next().await {
            if let Err(error) = ended {
                tracing::error!(%error, "a part of the manager failed");
            }
        }
        result
    }

    /// Starts every part, until `stop`.
    fn start(
        self,
        listener: Listener,
        stop: &CancellationToken,
    ) -> Result<JoinSet<Result<(), ManagerError>>, ManagerError> {
        let Self { config, fetches_files, fetchers, leader_api, broker, database, mailer, bearer, tls, health } = self;
        let settings = config.manager.clone();
        let client = WebClient::with_tls(&tls, Some(bearer.clone()))?;
        let outside_tls = tls.with_public_authorities().map_err(|error| ClientError::Unavailable(error.to_string()))?;
        let route = Route::new();
        let (dead_letters, dead_letter_mails) = dead_letters::channel();
        let mut parts = JoinSet::new();

        let check = WriteCheck { client: client.clone(), route: route.clone(), database: Some(database.clone()) };
        let (letters, collector) = LetterStore::new(Arc::clone(&broker), database.clone(), check.clone());
        let dead_letters = dead_letters.kept_in(letters.clone());
        parts.spawn(collector.run(stop.clone()).map(Ok));

        let finder = Finder {
            route: route.clone(),
            database: database.clone(),
            client: client.clone(),
            web: settings.web.clone(),
            health: health.dependency("leader"),
        };
        parts.spawn(finder.run(stop.clone()).map(Ok));
        let relay = Relay { client: client.clone(), route: route.clone() };
        parts.spawn(relay.run(Arc::clone(&broker), stop.clone()).map(Ok));

        let uploader = Uploader::new(
            check.clone(),
            dead_letters.clone(),
            health.dependency("leader"),
            settings.deliveries_max,
            Timeouts::default(),
        );
        let pump = Pump::new(Arc::clone(&broker), settings.prefetch, uploader, dead_letters);
        let audit = Audit {
            scrapers: settings.scrapers.clone(),
            client: client.without_token(),
            broker: Arc::clone(&broker),
            database: database.clone(),
            check,
            backlog: pump.backlog.clone(),
            is_consuming: pump.is_consuming.subscribe(),
            lost: watch::Sender::default(),
        };
        let mut pipeline = PipelineSources {
            scrapers: settings.scrapers,
            client: client.without_token(),
            letters: letters.clone(),
            lost: audit.lost.subscribe(),
            database: database.clone(),
            route: route.clone(),
            health: health.clone(),
            items: pump.backlog.clone(),
            files: None,
        };
        parts.spawn(pump.run(stop.clone()).map(Ok));
        parts.spawn(audit.run(stop.clone()).map(Ok));
        parts.spawn(dead_letter_mails.run(database.clone(), route.clone(), stop.clone()).map(Ok));

        let mut errands = Router::new();
        if let Some(fetchers @ Fetchers { download, .. }) = fetchers {
            let shared = || (tls.clone(), database.clone(), client.clone(), route.clone());
            let (tls, database, client, route) = shared();
            let scrapers = if fetchers.is_beside_scraper { Vec::new() } else { config.manager.scrapers.clone() };
            let scrapers = ScraperPreviews::new(scrapers, &tls, &bearer)?;
            let outside_tls = outside_tls.clone();
            errands = Errands { fetchers, scrapers, config: config.clone(), tls, outside_tls, database, client, route }
                .routes();
            let (tls, database, client, route) = shared();
            parts.spawn(Links { download, tls, database, client, route }.run(stop.clone()).map(Ok));
        }
        let mut wake = Arc::default();
        if fetches_files {
            let ftp_health = health.side_task("ftp");
            let files = Files::new(&config, &tls, database.clone(), client, route.clone(), ftp_health);
            pipeline.files = Some(files.backlog.clone());
            wake = Arc::clone(&files.delivered);
            parts.spawn(files.run(stop.clone()).map(Ok));
        } else if fetchers.is_some_and(|fetchers| fetchers.is_beside_scraper) {
            // This is the only manager, so no other one has an FTP server.
            parts.spawn(retention::end_ledger_entries(database.clone(), stop.clone()).map(Ok));
        }
        let mailer = mailer.map(Arc::new);
        parts.spawn(
            retention::run(letters.clone(), mailer.clone(), database.clone(), config.retention.clone(), stop.clone())
                .map(Ok),
        );
        let mails = MailServers {
            configured: mailer,
            database: database.clone(),
            outside_tls,
            route: route.clone(),
            health: health.clone(),
            wake,
        };
        parts.spawn(mails.run(stop.clone()).map(Ok));
        let webhooks = Webhooks::new(database.clone(), route.clone(), tls.clone());
        parts.spawn(webhooks.run(stop.clone()).map(Ok));
        let changes = symphony_pipeline::changes::routes(database.clone());
        let inquiries = dead_api::routes(letters.clone(), database.clone(), route.clone())
            .merge(trace_api::routes(database.clone(), letters.clone()))
            .merge(errands);
        let reading = symphony_pipeline::items::routes(database.clone());
        let probed = ((broker, health.dependency("broker")), (database.clone(), health.dependency("database")));
        parts.spawn(health::run(probed.0, probed.1, letters, stop.clone()).map(Ok));

        let traffic =
            Traffic { route: route.clone(), way: settings.route, proxy: Proxy::with_tls(&tls, listener.scheme())? };
        let (proxy, relay_bearer) = (traffic.proxy.clone(), config.api.private.then(|| bearer.clone()));
        let live = LivePages { route: route.clone(), web: settings.web.into(), proxy, relay_bearer };
        let api = require_token_to_change(leader_api::routes(route), bearer.clone())
            .merge(require_token(inquiries, bearer.clone()));
        let router = Router::new()
            .route("/openapi.json", get(move || async move { Json(super::openapi(leader_api())) }))
            .merge(operations(&health))
            .merge(api)
            .merge(reading)
            .merge(changes)
            .merge(pipeline.routes())
            .merge(traffic.routes(leader_api().paths))
            .merge(live.routes(stop));
        let (listener, router) = (access::named(listener, &config), access::protect(router, &config, database, bearer));
        let stop = stop.clone();
        parts.spawn(async move { Ok(serve(listener, router, stop).await?) });
        Ok(parts)
    }
}

fn failure(ended: Option<Result<Result<(), ManagerError>, JoinError>>) -> ManagerError {
    match ended {
        Some(Ok(Err(error))) => error,
        Some(Err(error)) => ManagerError::Part(error.to_string()),
        Some(Ok(Ok(()))) | None => ManagerError::Part("without an error".into()),
    }
}
