//! `symphony serve`: one web node, the manager and the scraper in one process.
//!
//! Users reach the node at `web.listen`. The parts reach each other over loopback, without encryption.

pub(crate) mod database;
mod error;
mod leader;
pub(crate) mod settings;

use std::{fmt::Write as _, path::Path, sync::Arc, time::Duration};

use futures_util::TryFutureExt as _;
use symphony_client::WebClient;
use symphony_cluster::keys::Hangups;
use symphony_config::Config;
use symphony_manager::{ManagerRole, mailer};
use symphony_pipeline::{ManagerError, PipelineError, access, open_database};
use symphony_protocols::{
    broker::{self, Broker},
    http::{self, Health, Listener},
    secret::create_private_files,
    task,
    tls::Tls,
};
use symphony_scraper::{self as scraper, Connections, Leader, Progress, Upload, role::FtpUpload};
use symphony_service::{ServiceError, listen};
use symphony_store::Store;
use symphony_web::{Setup, WebNode};
use tokio::{net::TcpListener, sync::watch, task::JoinSet, time::sleep};
use tokio_util::sync::CancellationToken;

use self::{error::ServeError, leader::OnlyNode};
use crate::{
    data_folder::{self, MANAGER_FILE, URLS_FILE, loss},
    loopback::{address, take},
    output,
    roles::FETCHERS,
};

/// File in the data folder with the address that was printed, for `symphony password`.
pub(crate) const PUBLIC_URL_FILE: &str = "serve-url";

/// Time between two questions whether the node accepts writes yet.
const START_INTERVAL: Duration = Duration::from_millis(50);

type Parts = JoinSet<Result<(), ServeError>>;

/// Runs until `shutdown`.
pub(crate) async fn run(folder: &Path, mut config: Config, shutdown: CancellationToken) -> Result<(), ServeError> {
    create_private_files();
    data_folder::prepare(folder)?;
    let _folder_lock = data_folder::lock(folder)?;
    database::check_present(&config, folder)?;
    settings::provide_secrets(&mut config, folder)?;
    let (front, tls) = listen::open(config.web.listen, &config).await?;
    let own_url = config.local_url(listen::address(&front)?);
    let opened = open_database(&config.database, &tls, &Health::new(), front, &shutdown).await?;
    let Some((database, front)) = opened else { return Ok(()) };
    let database_lock = database::lock(&database).await?;
    let paused = database::claim(&database, &config, folder).await?;
    if loss::is_damaged_state(&config.node.state) {
        loss::set_states_aside(folder, &[&config.node.state])?;
    }
    let database = database.of_sole_writer();
    let broker = broker::open_with_tls(config.broker.url.expose(), &config.broker.queue, &tls).await?;
    let watch = data_folder::Watch::start(folder, [&config.database.url, &config.broker.url])?;

    let sockets = [take(0).await?, take(config.manager.listen.port()).await?, take(0).await?];
    let [node_url, manager_url, scraper_url] =
        sockets.each_ref().map(|socket| address(socket).map(|it| format!("http://{it}")));
    let node_url = node_url?;
    let manager_url = manager_url?;
    config.web.url = Some(node_url.clone());
    config.manager.web = vec![node_url.clone()];
    config.web.managers = vec![manager_url.clone()];
    config.manager.scrapers = vec![scraper_url?];
    let public_url = config.web.public_url.as_deref().map_or(own_url, |url| url.trim_end_matches('/').to_owned());
    for (name, url) in [(URLS_FILE, &node_url), (MANAGER_FILE, &manager_url), (PUBLIC_URL_FILE, &public_url)] {
        data_folder::write(folder, name, url)?;
    }
    let [inner, manager, progress] = sockets.map(|socket: TcpListener| listen::with_hosts(socket.into(), &config));

    let setup = Setup::Standalone(Box::new(database.clone()), front);
    let Some(node) = WebNode::start(&config, &tls, inner, setup, &shutdown).await? else { return Ok(()) };
    let bearer = config.api.bearer().map_err(PipelineError::from)?;
    let client = WebClient::with_tls(&tls, Some(bearer)).map_err(ManagerError::from).map_err(PipelineError::from)?;
    let leader = Arc::new(OnlyNode { url: node_url, status: node.status(), client });
    let stop_node = CancellationToken::new();
    let node = task::spawn(node.with_own_queue(Arc::clone(&broker)).serve(
        Hangups::none(),
        None,
        symphony_manager::openapi,
        stop_node.clone(),
    ));

    let mut parts = Parts::new();
    let stop = CancellationToken::new();
    let work = async {
        while !matches!(leader.client.leader(&leader.url).await, Ok(Some(_))) {
            sleep(START_INTERVAL).await;
        }
        loss::mark_used(folder)?;
        start_manager(&config, (&tls, &broker, &database), manager, (&mut parts, &stop))?;
        start_scraper(&config, (&tls, &broker, &leader), progress, (&mut parts, &stop));
        output::print(&greeting(&config, &database, (folder, &public_url), &paused).await?);
        parts.join_next().await.map_or(Ok(()), ended)
    };
    let result = tokio::select! {
        () = shutdown.cancelled() => Ok(()),
        () = stop_node.cancelled() => Ok(()),
        () = watch.until_lost() => Ok(()),
        error = database::keep_locked(&database, database_lock) => Err(error),
        result = work => result,
    };
    // Stop the node last, so that it can store what is in flight.
    stop.cancel();
    let mut result = watch.check().map_err(ServeError::from).and(result);
    while let Some(part) = parts.join_next().await {
        result = result.and(ended(part));
    }
    stop_node.cancel();
    let node = ended(node.await.map(|served| Ok(served?)));
    broker.close().await;
    result.and(node)
}

fn start_manager(
    config: &Config,
    (tls, broker, database): (&Tls, &Arc<dyn Broker>, &Store),
    listener: Listener,
    (parts, stop): (&mut Parts, &CancellationToken),
) -> Result<(), PipelineError> {
    let manager = ManagerRole {
        config: config.clone(),
        fetches_files: has_ftp(config),
        fetchers: Some(FETCHERS),
        leader_api: symphony_web::leader_api,
        broker: Arc::clone(broker),
        database: database.clone(),
        mailer: mailer(&config.mail, tls)?,
        bearer: config.api.bearer()?,
        tls: tls.clone(),
        health: Health::new(),
    };
    parts.spawn(manager.run(listener, stop.clone()).map_err(PipelineError::from).err_into());
    Ok(())
}

fn start_scraper(
    config: &Config,
    (tls, broker, node): (&Tls, &Arc<dyn Broker>, &Arc<OnlyNode>),
    listener: Listener,
    (parts, stop): (&mut Parts, &CancellationToken),
) {
    let (progress, seen) = watch::channel(Progress::default());
    let server = http::serve(listener, scraper::progress::stages::routes(seen), stop.clone());
    parts.spawn(server.map_err(ServiceError::system("serve the progress of the scraper")).err_into());
    let upload: Arc<dyn Upload> =
        if has_ftp(config) { Arc::new(FtpUpload::new(&config.ftp, tls)) } else { node.clone() };
    let connections = Connections {
        tls: tls.clone(),
        broker: Arc::clone(broker),
        leader: Some(Leader::InProcess(node.clone())),
        upload,
        progress,
        findings: watch::Sender::default(),
        shutdown: stop.clone(),
    };
    let settings = config.scraper.clone();
    parts.spawn(async move { Ok(scraper::run(&settings, connections).await?) });
}

fn has_ftp(config: &Config) -> bool {
    !config.ftp.address.is_empty()
}

fn ended(part: Result<Result<(), ServeError>, tokio::task::JoinError>) -> Result<(), ServeError> {
    part.map_err(ServiceError::Part)?
}

/// Returns what is printed at the start. Without a password, it has a new link to choose one.
async fn greeting(
    config: &Config,
    database: &Store,
    (folder, url): (&Path, &str),
    paused: &[String],
) -> Result<String, ServeError> {
    let mut text = format!("Symphony runs at {url}/ and keeps its data in {}. Ctrl-C stops it.\n", folder.display());
    let has_broker = !config.broker.url.expose().starts_with("sqlite:");
    let servers =
        [(!database.is_sqlite(), "database.url"), (has_broker, "broker.url"), (has_ftp(config), "ftp.address")];
    for (_, key) in servers.into_iter().filter(|(is_used, _)| *is_used) {
        let _ = writeln!(text, "It uses the server of {key}.");
    }
    if !paused.is_empty() {
        let _ =
            writeln!(text, "Paused, because it cannot be read from here: {}. See the page Sites.", paused.join(", "));
    }
    if !config.api.private {
        text.push_str("Everybody who reaches it can read, because api.private is false.\n");
    } else if database.password_hash().await?.is_none() {
        let link = access::reset_password(database).await?;
        let _ = writeln!(text, "Choose your password with this link, which works once:\n\n  {url}{link}\n");
    }
    Ok(text)
}
