//! `symphony serve`: one web node, the manager and the scraper in one process.
//!
//! Users reach the node at `web.listen`. The parts reach each other over loopback, without encryption.

pub(crate) mod database;
pub(crate) mod settings;
mod single_node;

use std::{fmt::Write as _, path::Path, sync::Arc, time::Duration};

use futures_util::TryFutureExt as _;
use symphony_adapters::{
    broker,
    http::{self, Health, Listener},
    task,
};
use symphony_cluster::keys::Hangups;
use symphony_config::Config;
use symphony_manager::mailer;
use symphony_routes::{access, open_database};
use symphony_scraper as scraper;
use symphony_scraper::{Upload, role::FtpUpload};
use symphony_service::{ServiceError, TokenGate, listen};
use symphony_store::Store;
use symphony_web::{Setup, WebNode};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use self::single_node::OnlyNode;
use crate::{
    data_folder::{self, MANAGER_FILE, URLS_FILE, loss},
    launcher::{CurrentLeader, LaunchError, Launcher, LeaderClient, has_ftp, task_result},
    loopback::{address, take},
    output,
};

/// Time between two checks whether the node accepts writes yet.
const START_INTERVAL: Duration = Duration::from_millis(50);

/// Runs until `shutdown`.
pub(crate) async fn run(folder: &Path, mut config: Config, shutdown: CancellationToken) -> Result<(), LaunchError> {
    data_folder::prepare(folder)?;
    let _folder_lock = data_folder::lock(folder)?;
    database::check_present(&config, folder)?;
    settings::provide_secrets(&mut config, folder)?;

    let (front, tls) = listen::open("web.listen", config.web.listen, &config).await?;
    let own_url = config.local_url(listen::address(&front)?);
    let public_url = config.web.public_url.as_deref().map_or(own_url, |url| url.trim_end_matches('/').to_owned());

    let opened = open_database(&config, &tls, &Health::new(), axum::Router::new(), front, &shutdown).await?;
    let Some((database, front)) = opened else { return Ok(()) };
    let database_lock = database::lock(&database).await?;
    let paused = database::claim(&database, &config, folder).await?;
    if loss::is_damaged_state(&config.node.state) {
        loss::set_states_aside(folder, &[&config.node.state])?;
    }
    let database = database.for_sole_writer();
    let exchange = config.broker.exchange.as_deref();
    let broker = broker::open(config.broker.url.expose(), &config.broker.queue, exchange, &tls).await?;
    let watch = data_folder::Watch::start(folder, [&config.database.url, &config.broker.url])?;

    let listeners = InnerListeners::bind(&mut config, folder).await?;
    data_folder::write(folder, data_folder::PUBLIC_URL_FILE, &public_url)?;

    let setup = Setup::Standalone(Box::new(database.clone()), front);
    let Some(node) = WebNode::start(&config, &tls, listeners.node, setup, &shutdown).await? else { return Ok(()) };
    let node = node.with_own_queue(Arc::clone(&broker));
    let mut launcher = Launcher::new(config, tls, Arc::clone(&broker), database.clone());
    let leader = OnlyNode { url: listeners.node_url, status: node.status(), client: launcher.api_client()? };
    let stop_node = CancellationToken::new();
    let node = task::spawn(node.serve(Hangups::none(), None, crate::tracker::web_parts(), stop_node.clone()));

    let work = async {
        wait_until_writable(&leader).await;
        loss::mark_used(folder)?;
        launcher.start_manager(listeners.manager, mailer(&launcher.config.mail, &launcher.tls)?)?;
        start_scraper(&mut launcher, Arc::new(leader), listeners.scraper);
        output::show(&greeting(&launcher.config, &database, folder, &public_url, &paused).await?);
        launcher.first_exit().await
    };
    let result = tokio::select! {
        () = shutdown.cancelled() => Ok(()),
        () = stop_node.cancelled() => Ok(()),
        () = watch.until_lost() => Ok(()),
        error = database::keep_locked(&database, database_lock) => Err(error),
        result = work => result,
    };

    let result = launcher.stop(&watch, result).await;
    stop_node.cancel();
    let node_result = task_result(node.await);
    broker.close().await;
    result.and(node_result)
}

/// The loopback sockets by which the roles reach each other.
struct InnerListeners {
    node: Listener,
    node_url: String,
    manager: Listener,
    scraper: Listener,
}

impl InnerListeners {
    /// Binds the sockets. Writes their URLs into the configuration for the roles, and into the folder for commands.
    async fn bind(config: &mut Config, folder: &Path) -> Result<Self, LaunchError> {
        let node = take(0).await?;
        let manager = take(config.manager.listen.port()).await?;
        let scraper = take(0).await?;

        let node_url = format!("http://{}", address(&node)?);
        let manager_url = format!("http://{}", address(&manager)?);
        config.web.url = Some(node_url.clone());
        config.web.managers = vec![manager_url.clone()];
        config.manager.web = vec![node_url.clone()];
        config.manager.scrapers = vec![format!("http://{}", address(&scraper)?)];

        data_folder::write(folder, URLS_FILE, &node_url)?;
        data_folder::write(folder, MANAGER_FILE, &manager_url)?;

        Ok(Self {
            node: listen::with_hosts(node.into(), config),
            node_url,
            manager: listen::with_hosts(manager.into(), config),
            scraper: listen::with_hosts(scraper.into(), config),
        })
    }
}

async fn wait_until_writable(node: &OnlyNode) {
    while !matches!(node.client.leader(&node.url).await, Ok(Some(_))) {
        sleep(START_INTERVAL).await;
    }
}

/// Starts the scraper, and the server from which the Pipeline page reads its progress.
fn start_scraper(launcher: &mut Launcher, node: Arc<OnlyNode>, listener: Listener) {
    let routes = scraper::progress::stages::routes(launcher.progress.subscribe());
    let routes = TokenGate::for_scraper(&launcher.config.api, |_| false).protect(routes);
    let server = http::serve(listener, routes, launcher.stop_token());
    launcher.spawn(server.map_err(ServiceError::system("serve the progress of the scraper")));

    let upload: Arc<dyn Upload> = if has_ftp(&launcher.config) {
        Arc::new(FtpUpload::new(&launcher.config.ftp, &launcher.tls))
    } else {
        node.clone()
    };
    let leader = LeaderClient {
        client: node.client.clone(),
        find_leader: Box::new(move || Some(CurrentLeader { url: node.url.clone(), term: node.term() })),
    };
    launcher.spawn(launcher.scraper(leader, upload));
}

/// Returns what is printed at the start. Without a password, it has a new link to choose one.
async fn greeting(
    config: &Config,
    database: &Store,
    folder: &Path,
    url: &str,
    paused: &[String],
) -> Result<String, LaunchError> {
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
