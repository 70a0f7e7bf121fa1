//! The roles. Each has a module that wires its parts together from the configuration.

mod cached;
mod dependencies;
pub(crate) mod dev;
pub(crate) mod exec;
mod ftp;
mod gauge;
pub mod manager;
mod node;
mod pipeline;
pub mod scraper;
pub mod shop;
pub mod web;

use std::{error::Error, io, net::SocketAddr, path::PathBuf};

use symphony_adapters::{
    broker::BrokerError,
    database::DatabaseError,
    driver::DriverError,
    ftp_server::FtpServerError,
    http::{BearerError, ClientError, Listener},
    smtp::MailSettingsError,
    task,
    tls::{Tls, TlsError},
};
use thiserror::Error;
use tokio::net::TcpListener;

use crate::{
    cli::roles::RoleCommand,
    config::{Config, RetentionPolicy, SiteSettings},
    election::ElectionError,
    shutdown::Shutdown,
};
use manager::ManagerError;
use scraper::ScrapeError;

/// An error that ended a role.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum RunError {
    /// The operating system refused something.
    #[error("cannot {action}")]
    System {
        /// What it refused, as a verb and its object.
        action: &'static str,
        /// Error of the system.
        source: io::Error,
    },
    /// The data folder of `dev` cannot be used.
    #[error("cannot keep data in {} (--data chooses another folder)", .folder.display())]
    Data {
        /// The folder.
        folder: PathBuf,
        /// Error of the system.
        source: io::Error,
    },
    /// The data folder of `dev`, or a database in it, was deleted or replaced.
    #[error("{} was deleted or replaced while in use: what it held is lost; start again", .0.display())]
    DataLost(PathBuf),
    /// An address cannot be listened on.
    #[error("cannot listen on {address}")]
    Listen {
        /// The address.
        address: SocketAddr,
        /// Error of the system.
        source: io::Error,
    },
    /// `api.token` is missing or invalid.
    #[error("api.token")]
    Token(#[from] BearerError),
    /// A certificate cannot be used.
    #[error("[tls]: {0}")]
    Tls(#[from] TlsError),
    /// The election did not start.
    #[error(transparent)]
    Election(#[from] ElectionError),
    /// The driver of the election failed.
    #[error(transparent)]
    Driver(#[from] DriverError),
    /// The message queue failed.
    #[error(transparent)]
    Broker(#[from] BrokerError),
    /// The database failed.
    #[error(transparent)]
    Database(#[from] DatabaseError),
    /// The HTTP client cannot be set up.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// Section `[mail]` is invalid.
    #[error("[mail]: {0}")]
    Mail(#[from] MailSettingsError),
    /// The FTP server failed.
    #[error(transparent)]
    Ftp(#[from] FtpServerError),
    /// The manager failed.
    #[error(transparent)]
    Manager(#[from] ManagerError),
    /// The scraper failed.
    #[error(transparent)]
    Scraper(#[from] ScrapeError),
    /// A pass of `dev --once` was not complete in time.
    #[error("not everything arrived within {seconds} s: {missing}")]
    Incomplete {
        /// The time limit.
        seconds: u64,
        /// What did not arrive.
        missing: String,
    },
    /// The run of `dev --once` has not read its sites completely.
    #[error("this is no full pass: {0}")]
    Partial(String),
    /// The program of `exec` does not exist.
    #[error("{} is not an executable file; check the name, PATH and the file's mode", .0.display())]
    NoProgram(PathBuf),
    /// The lease is not renewed often enough for `exec`.
    #[error("node.heartbeat must be at most a quarter of node.election_timeout_min, to keep the program running")]
    SlowHeartbeat,
    /// A task panicked.
    #[error("a part of this process failed: {0}")]
    Part(Box<dyn Error + Send + Sync>),
}

impl RunError {
    /// Returns a function that adds what was refused to an error of the system.
    pub(crate) fn system(action: &'static str) -> impl Fn(io::Error) -> Self {
        move |source| Self::System { action, source }
    }
}

/// Runs the role until `shutdown` is requested and the work in flight is done.
///
/// # Errors
/// [`RunError`] if the role cannot start or continue.
pub(crate) async fn run(
    command: &RoleCommand,
    config: Config,
    mut sites: Vec<SiteSettings>,
    policy: RetentionPolicy,
    shutdown: Shutdown,
) -> Result<(), RunError> {
    let shutdown = shutdown.token().clone();
    match command {
        RoleCommand::Web(_) => web::run(&config, policy, shutdown).await,
        RoleCommand::Manager(_) => manager::run(config, policy, shutdown).await,
        RoleCommand::Scraper(options) => {
            sites.iter_mut().filter(|_| options.once).for_each(|site| site.every = None);
            scraper::play(config, &sites, shutdown).await
        }
        RoleCommand::Shop(_) => shop::run(config, shutdown).await,
        RoleCommand::Ftp(_) => ftp::run(config, shutdown).await,
        RoleCommand::Node(_) => node::run(&config, None, shutdown).await,
        RoleCommand::Exec(options) => {
            node::run(&config, Some(exec::Program::new(options.job(), &config.node)?), shutdown).await
        }
        RoleCommand::Dev(options) => dev::run(options, config, sites, policy, shutdown).await,
    }
}

/// Listens for HTTPS if this process has a certificate, and for HTTP otherwise. Tells systemd when the server answers.
async fn listen_with(address: SocketAddr, config: &Config, tls: &Tls) -> Result<Listener, RunError> {
    let socket = listen(address).await?;
    task::spawn(crate::systemd::notify(config.local_url(socket.local_addr().unwrap_or(address))));
    Ok(with_hosts(Listener::new(socket, tls), config))
}

/// Lets a listener answer under the configured host names, and under any name if a request has the token.
fn with_hosts(listener: Listener, config: &Config) -> Listener {
    listener.with_hosts(config.hosts()).with_token(config.api.bearer().ok())
}

/// Listens for HTTP.
pub(crate) async fn listen(address: SocketAddr) -> Result<TcpListener, RunError> {
    TcpListener::bind(address).await.map_err(|source| RunError::Listen { address, source })
}

/// Returns scheme, host and port of a URL, as browsers write them.
fn origin(url: &str) -> Option<String> {
    Some(url::Url::parse(url).ok()?.origin().ascii_serialization())
}
