//! FTP server with one folder. It supports TLS and passive data connections.
//!
//! The account of the roles may do everything. The optional account of suppliers only uploads: see `session::supplier`.
//!
//! The crate libunftp is not used, because it reads unbounded lines before login, and panics when a client leaves
//! during a listing.

mod account;
mod control;
mod data;
mod folder;
mod guests;
mod listing;
mod path;
mod ports;
mod session;
mod version;

use std::{
    io,
    net::{Ipv4Addr, SocketAddr},
    ops::RangeInclusive,
    path::PathBuf,
    sync::Arc,
    time::Duration,
};

use futures_util::future::BoxFuture;
use rustls::{ServerConfig, server::ServerSessionMemoryCache};
use thiserror::Error;
use tokio::{net::TcpListener, sync::Semaphore, time};
use tokio_rustls::TlsAcceptor;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use tracing::{debug, info, warn};

pub use self::version::without_version;
use self::{account::Accounts, folder::Folder, guests::Guests, ports::PassivePorts, session::ClientSession};
use crate::{task, tls::Identity};

/// Most clients that are logged in to one account at the same time.
const SESSIONS_MAX: usize = 64;
/// Longest wait for running transfers at shutdown.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(3);
/// TLS session tickets that a client gets at login. It can resume the session on one data connection with each.
const TICKETS: usize = 8;
/// Pause after a connection could not be accepted, usually because there was no file descriptor left.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Settings of the FTP server.
#[derive(Clone)]
pub struct FtpServerSettings {
    /// Address for control connections. Port 0 selects a free port (see [`FtpServer::local_address`]).
    pub listen: SocketAddr,
    /// The folder that clients can access. It is created if it is missing.
    pub root: PathBuf,
    /// Name of the account.
    pub user: String,
    /// Password of the account. If it is empty, nobody can log in.
    pub password: String,
    /// Ports for passive data connections. `0..=0` means any free port.
    pub passive_ports: RangeInclusive<u16>,
    /// A session ends after this time without a command.
    pub idle_timeout: Duration,
}

impl FtpServerSettings {
    /// Default of [`FtpServerSettings::idle_timeout`].
    pub const IDLE_TIMEOUT: Duration = Duration::from_secs(300);
}

impl std::fmt::Debug for FtpServerSettings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("FtpServerSettings")
            .field("listen", &self.listen)
            .field("root", &self.root)
            .field("user", &self.user)
            .field("passive_ports", &self.passive_ports)
            .field("idle_timeout", &self.idle_timeout)
            .finish_non_exhaustive()
    }
}

/// An error at the start of the server.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum FtpServerError {
    /// The address is in use or does not belong to this machine.
    #[error("the FTP server cannot listen on {address} (ftp_server.listen): {source}")]
    Listen {
        /// The address.
        address: SocketAddr,
        /// The cause.
        source: io::Error,
    },
    /// The folder cannot be created or opened.
    #[error("the FTP server cannot serve {root}: {source}", root = .root.display())]
    Root {
        /// The folder.
        root: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// The range of passive ports is empty, or contains port 0 and others.
    #[error("the passive ports {min} to {max} are not a valid range")]
    PassivePorts {
        /// First port.
        min: u16,
        /// Last port.
        max: u16,
    },
}

/// A listening server. Clients can connect at once, and are served by [`FtpServer::serve`].
#[derive(Debug)]
pub struct FtpServer {
    listener: TcpListener,
    local_address: SocketAddr,
    server: ServerContext,
}

/// The data that all sessions share.
#[derive(Debug)]
struct ServerContext {
    folder: Arc<Folder>,
    accounts: Accounts,
    passive_ports: PassivePorts,
    /// The address in replies to PASV, if it is not that of the control connection.
    passive_address: Option<Ipv4Addr>,
    idle_timeout: Duration,
    tls: Option<Acceptors>,
    guests: Arc<Guests>,
    /// A permit for each client that may be logged in.
    logins: Arc<Semaphore>,
    /// The same for suppliers, who must not lock the roles out.
    supplier_logins: Arc<Semaphore>,
}

/// TLS for the two kinds of connections.
#[derive(Clone)]
struct Acceptors {
    control: TlsAcceptor,
    data: TlsAcceptor,
}

impl std::fmt::Debug for Acceptors {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Acceptors")
    }
}

impl FtpServer {
    /// Starts to listen, and opens the folder.
    pub async fn bind(settings: FtpServerSettings) -> Result<Self, FtpServerError> {
        let FtpServerSettings { listen, root, user, password, passive_ports, idle_timeout } = settings;
        let min = *passive_ports.start();
        let max = *passive_ports.end();
        let passive_ports = PassivePorts::new(passive_ports).ok_or(FtpServerError::PassivePorts { min, max })?;

        let unusable = |source| FtpServerError::Root { root: root.clone(), source };
        tokio::fs::create_dir_all(&root).await.map_err(unusable)?;
        let refused = |source| FtpServerError::Listen { address: listen, source };
        let listener = TcpListener::bind(listen).await.map_err(refused)?;
        let local_address = listener.local_addr().map_err(refused)?;
        // This deletes incomplete uploads. Do it after binding the address, when no earlier process can still write
        // them.
        let path = root.clone();
        let folder = Arc::new(on_disk(move || Folder::open(&path)).await.map_err(unusable)?);

        if password.is_empty() {
            warn!(user, "the FTP server has no password, so nobody can log in");
        }
        let server = ServerContext {
            folder,
            accounts: Accounts::new(&user, &password),
            passive_ports,
            idle_timeout,
            passive_address: None,
            tls: None,
            guests: Arc::default(),
            logins: Arc::new(Semaphore::new(SESSIONS_MAX)),
            supplier_logins: Arc::new(Semaphore::new(SESSIONS_MAX)),
        };
        Ok(Self { listener, local_address, server })
    }

    /// Sets the certificate. With one, clients must use TLS to log in and to transfer files (`AUTH TLS`, RFC 4217).
    #[must_use]
    pub fn with_identity(mut self, identity: Option<Identity>) -> Self {
        self.server.tls = identity.map(|identity| Acceptors::new(&identity));
        self
    }

    /// Adds the account that can only upload. If its password is empty, nobody can log in to it.
    #[must_use]
    pub fn with_supplier(mut self, user: &str, password: &str) -> Self {
        self.server.accounts.set_supplier(user, password);
        self
    }

    /// Sets the address in replies to PASV, for a server behind NAT or in a container with published ports.
    #[must_use]
    pub fn with_passive_address(mut self, address: Option<Ipv4Addr>) -> Self {
        self.server.passive_address = address;
        self
    }

    /// Returns the address for control connections.
    #[must_use]
    pub fn local_address(&self) -> SocketAddr {
        self.local_address
    }

    /// Serves clients until `shutdown`, and then waits up to three seconds for running transfers.
    pub fn serve(self, shutdown: CancellationToken) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            info!(address = %self.local_address, "the FTP server listens");
            let server = Arc::new(self.server);
            let sessions = TaskTracker::new();
            let abort = CancellationToken::new();
            while let Some(accepted) = shutdown.run_until_cancelled(self.listener.accept()).await {
                match accepted {
                    Ok((stream, _)) => {
                        // This only fails if the client has disconnected.
                        let Ok(session) = ClientSession::new(server.clone(), stream) else { continue };
                        let abort = abort.clone();
                        let shutdown = shutdown.clone();
                        task::spawn(sessions.track_future(async move {
                            abort.run_until_cancelled(session.run(shutdown)).await;
                        }));
                    }
                    Err(error) => {
                        warn!(%error, "the FTP server cannot accept a connection");
                        time::sleep(ACCEPT_PAUSE).await;
                    }
                }
            }
            drop(self.listener);
            sessions.close();
            if time::timeout(SHUTDOWN_TIMEOUT, sessions.wait()).await.is_err() {
                debug!(count = sessions.len(), "closing FTP sessions that did not finish in time");
                abort.cancel();
                sessions.wait().await;
            }
        })
    }
}

impl Acceptors {
    /// Clients use the tickets of the control connection to resume its TLS session on data connections, which shortens
    /// the handshake. Data connections send no tickets. A client that only uploads would not read them, and closing a
    /// socket with unread data resets the connection, so the end of the file would be lost.
    fn new(identity: &Identity) -> Self {
        let mut control = ServerConfig::clone(&identity.http());
        control.alpn_protocols.clear();
        control.send_tls13_tickets = TICKETS;
        control.session_storage = ServerSessionMemoryCache::new(SESSIONS_MAX * TICKETS);
        let mut data = control.clone();
        data.send_tls13_tickets = 0;
        Self { control: Arc::new(control).into(), data: Arc::new(data).into() }
    }
}

/// Runs blocking work on the disk.
async fn on_disk<T: Send + 'static>(work: impl FnOnce() -> io::Result<T> + Send + 'static) -> io::Result<T> {
    task::blocking(work).await?
}
