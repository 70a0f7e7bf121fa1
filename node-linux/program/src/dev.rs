//! Role `dev`: runs the whole pipeline in one process, with three web nodes that elect a leader over UDP.

mod buttons;
mod control;
mod error;
mod feeds;
mod leader;
mod lists;
mod nodes;
mod once;
pub(crate) mod options;
pub(crate) mod plan;
mod report;
mod sites;
mod stalls;

use std::{fs::File, future::Future, sync::Arc, time::Instant};

use futures_util::TryFutureExt as _;
use symphony_client::WebClient;
use symphony_cluster::election;
use symphony_config::Config;
use symphony_manager::{ManagerRole, mailer};
use symphony_pipeline::{ManagerError, PipelineError};
use symphony_protocols::{
    broker::{Broker as _, embedded::EmbeddedBroker},
    http::{self, Health, Listener},
    secret::create_private_files,
};
use symphony_scraper::{self as scraper, Connections, LatestFindings, Leader, Progress, ScrapeError, role::FtpUpload};
use symphony_service::{ServiceError, listen};
use symphony_shop as shop;
use symphony_store::Store;
use tokio::{net::TcpListener, sync::watch, task::JoinSet};
use tokio_util::sync::CancellationToken;

use self::{error::DevError, leader::OwnLeader, lists::ListSources, nodes::Nodes, options::DevOptions, plan::Plan};
use crate::data_folder::{self, DATABASE_FILE, loss};

pub(crate) async fn run(options: &DevOptions, config: Config, shutdown: CancellationToken) -> Result<(), DevError> {
    let started = Instant::now();
    // Other users must not read the data.
    create_private_files();
    let mut plan = Plan::make(options, config).await?;
    if options.once {
        // A second run would count the same items again.
        plan.config.scraper.every = None;
        plan.config.scraper.sites.iter_mut().for_each(|site| site.every = None);
        plan.config.manager.ftp_every = plan.config.manager.ftp_every.min(once::LISTING_INTERVAL);
    }
    if !options.json {
        report::print_table(&plan);
    }
    let urls = [plan.config.database.url.clone(), plan.config.broker.url.clone()];
    let stop = CancellationToken::new();
    let mut parts = JoinSet::new();
    let pipeline = Arc::new(Box::pin(start(plan, &mut parts, &stop)).await?);
    if !options.json {
        spawn(&mut parts, report::print_events(pipeline.clone(), !options.once, stop.clone()));
    }
    let watch = data_folder::Watch::start(&options.data, urls.each_ref())?;
    let result = tokio::select! {
        () = shutdown.cancelled() => if options.once { Err(DevError::Partial("it was stopped".into())) } else { Ok(()) },
        () = watch.until_lost() => Ok(()),
        passed = once::pass(&pipeline, started, options) => passed,
        ended = parts.join_next() => ended.map_or(Ok(()), |ended| ended.unwrap_or_else(|error| Err(part_failed(error)))),
    };
    // Stop the nodes last, so that the leader can store what is in flight.
    stop.cancel();
    // If the data were deleted, every other error follows from that.
    let mut result = watch.check().map_err(DevError::from).and(result);
    while let Some(ended) = parts.join_next().await {
        result = result.and(ended.unwrap_or_else(|error| Err(part_failed(error))));
    }
    pipeline.nodes.stop_all().await;
    pipeline.broker.close().await;
    pipeline.database.close().await;
    result
}

/// The running pipeline.
struct Pipeline {
    nodes: Arc<Nodes>,
    broker: Arc<EmbeddedBroker>,
    database: Store,
    progress: watch::Receiver<Progress>,
    findings: watch::Receiver<LatestFindings>,
    /// Cancelled when a single run of the scraper has uploaded its files.
    scraped: CancellationToken,
    /// Health of the manager.
    health: Health,
    lists: ListSources,
    _lock: File,
}

/// Starts every part as a task, until `stop`.
async fn start(
    plan: Plan,
    parts: &mut JoinSet<Result<(), DevError>>,
    stop: &CancellationToken,
) -> Result<Pipeline, DevError> {
    // The parts talk over loopback without encryption. Sites may be on other machines.
    let tls = plan.config.tls.client().map_err(ServiceError::from)?;
    listen::watch_certificates(&tls);
    // Opening the queue and the database migrates them, so the checks that could refuse the start come first.
    let mailer = mailer(&plan.config.mail, &tls)?;
    let has_own_database = plan.config.database.url == data_folder::sqlite(&plan.data, DATABASE_FILE);
    if has_own_database {
        loss::check_database_file(&plan.data, &plan.data.join(DATABASE_FILE))?;
    }
    renew_damaged_states(&plan)?;
    for node in plan.nodes.values() {
        election::prepare(&node.config.node).await?;
    }
    let lock = data_folder::lock(&plan.data)?;
    let broker = Arc::new(EmbeddedBroker::open(plan.config.broker.url.expose(), &plan.config.broker.queue).await?);
    plan.write_token()?;
    let Plan { data, config, nodes, shop, ftp, manager, control, addresses, .. } = plan;
    let database = Store::open(config.database.url.expose(), Some(&tls)).await?;
    if has_own_database {
        loss::mark_used(&data)?;
    }
    let earlier_failures = lists::final_failures(&database).await?;

    let called = |socket: TcpListener| listen::with_hosts(Listener::from(socket), &config);
    let manager = called(manager);
    let shop = shop::serve(called(shop), config.shop.clone(), stop.clone());
    spawn(parts, shop.map_err(ServiceError::system("serve the shop")));
    let ftp_stop = stop.clone();
    spawn::<DevError>(parts, async move {
        ftp.serve(ftp_stop).await;
        Ok(())
    });
    let bearer = config.api.bearer().map_err(PipelineError::from)?;
    let nodes = Arc::new(Nodes::new(
        nodes,
        tls.clone(),
        broker.clone(),
        format!("http://{}", addresses.control),
        buttons::csrf(&bearer),
    ));
    nodes.start_all().await?;
    let (progress, seen) = watch::channel(Progress::default());
    let routes = control::routes(nodes.clone(), bearer.clone())
        .merge(buttons::routes(nodes.clone(), bearer.clone(), format!("http://{}/app/cluster", addresses.manager)))
        .merge(scraper::progress::stages::routes(seen.clone()));
    let control = http::serve(called(control), routes, stop.clone());
    spawn(parts, control.map_err(ServiceError::system("serve the control")));

    let client =
        WebClient::with_tls(&tls, Some(bearer.clone())).map_err(ManagerError::from).map_err(PipelineError::from)?;
    let manager_url = format!("http://{}", addresses.manager);
    let lists = ListSources { client: client.clone(), manager_url, earlier_failures };
    let leader = Some(Leader::InProcess(Arc::new(OwnLeader { nodes: nodes.clone(), client })));
    let health = Health::new();
    let role = ManagerRole {
        config: config.clone(),
        fetches_files: true,
        fetchers: Some(crate::roles::FETCHERS),
        leader_api: symphony_web::leader_api,
        broker: broker.clone(),
        database: database.clone(),
        mailer,
        bearer,
        tls: tls.clone(),
        health: health.clone(),
    };
    spawn(parts, role.run(manager, stop.clone()).map_err(PipelineError::from));

    let (findings, told) = watch::channel(LatestFindings::new());
    let upload = Arc::new(FtpUpload::new(&config.ftp, &tls));
    let connections =
        Connections { tls, broker: broker.clone(), leader, upload, progress, findings, shutdown: stop.clone() };
    let stop = stop.clone();
    let scraped = CancellationToken::new();
    let ended = scraped.clone();
    spawn::<DevError>(parts, async move {
        match scraper::run(&config.scraper, connections).await {
            // The findings tell of a site that has failed, after the items of the others are stored.
            Ok(()) | Err(ScrapeError::Unreachable { .. } | ScrapeError::NoItems { .. }) => ended.cancel(),
            Err(error) => return Err(error.into()),
        }
        // The other parts still deliver what was scraped.
        stop.cancelled().await;
        Ok(())
    });
    Ok(Pipeline { nodes, broker, database, progress: seen, findings: told, scraped, health, lists, _lock: lock })
}

/// Lets all nodes begin with new states if one is damaged. Here, a node cannot join under a new id.
fn renew_damaged_states(plan: &Plan) -> Result<(), DevError> {
    let states: Vec<_> = plan.nodes.values().map(|node| node.config.node.state.as_path()).collect();
    if states.iter().any(|state| loss::is_damaged_state(state)) {
        let _lock = data_folder::lock(&plan.data)?;
        loss::set_states_aside(&plan.data, &states)?;
    }
    Ok(())
}

fn spawn<E: Into<DevError> + 'static>(
    parts: &mut JoinSet<Result<(), DevError>>,
    part: impl Future<Output = Result<(), E>> + Send + 'static,
) {
    parts.spawn(part.err_into());
}

fn part_failed(error: tokio::task::JoinError) -> DevError {
    ServiceError::Part(error).into()
}
