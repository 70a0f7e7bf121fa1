//! Connects to PostgreSQL: finds the server that accepts writes among those of the URL.

mod pooler;
pub(super) mod state;
mod tls_files;
mod tunnel;
mod url;

use std::{
    env,
    path::{Path, PathBuf},
    sync::atomic::{AtomicBool, AtomicUsize, Ordering},
};

use sqlx::{
    ConnectOptions as _,
    postgres::{PgConnectOptions, PgSslMode},
};
use tokio::{
    sync::{Mutex, watch},
    time::{Instant, timeout},
};

pub use self::url::PostgresUrl;
use self::{tls_files::TlsFiles, url::Host};
use super::{connection::Connection, obstacle::Obstacle};

/// The settings of each connection.
/// - A leader that pauses inside a transaction loses it before a promotion stops waiting for the fence. Since
///   PostgreSQL 17, `transaction_timeout` does the same for a pause within a statement.
/// - TCP keepalives free the locks of a machine that has lost its network after half a minute. Linux's default is
///   two hours.
/// - By the application's name, a promotion tells Symphony's transactions from those of other people.
/// - `plan_cache_mode`: a statement that is not kept prepared must get a plan for its values.
/// - `standard_conforming_strings`: a backslash in a literal is a backslash, as in SQLite.
const SETUP: &str = "SET idle_in_transaction_session_timeout = '5s'; SET lock_timeout = '10s'; \
                     SET statement_timeout = '15s'; SET default_transaction_isolation = 'read committed'; \
                     SET tcp_keepalives_idle = 15; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 3; \
                     SELECT set_config(name, '20s', false) FROM pg_settings WHERE name = 'transaction_timeout'; \
                     SELECT set_config('application_name', 'symphony', false) \
                     WHERE current_setting('application_name') = ''; \
                     SET plan_cache_mode = auto; SET standard_conforming_strings = on";

/// The servers of a URL.
pub struct Servers {
    pub(super) url: PostgresUrl,
    pub(super) all: Vec<Server>,
    /// The file of the only certificate authorities that are trusted. Without one, Mozilla's list is.
    ca: Option<PathBuf>,
    /// Position of the server that accepted writes last. The search begins there, so that a former primary that
    /// returns does not take the place of its successor.
    latest: AtomicUsize,
    /// The error of each server, if the latest search has found none that accepts writes.
    search_failure: watch::Sender<Option<String>>,
}

/// One server of a URL.
pub(super) struct Server {
    pub(super) host: Host,
    /// Whether it is known to give each client a session of its own.
    has_sessions: AtomicBool,
    /// The latest attempt to connect that has failed, with the time of its end. A search holds the lock during its attempt.
    failure: Mutex<Option<(Obstacle, Instant)>>,
}

/// The result of a search through the servers.
struct Found {
    connection: Connection,
    position: usize,
    is_writable: bool,
}

impl Servers {
    /// `ca` is used if the URL has no `sslrootcert`.
    pub(super) fn new(url: PostgresUrl, ca: Option<&Path>) -> Self {
        let named = url.parameter("sslrootcert").map(Path::new).or(ca).map(Path::to_owned);
        let ca = named.or_else(|| env::var_os("PGSSLROOTCERT").map(PathBuf::from));
        let ca = ca.filter(|file| !file.as_os_str().is_empty() && file != Path::new(url::SYSTEM_AUTHORITIES));
        let server = |host: &Host| Server { host: host.clone(), has_sessions: false.into(), failure: Mutex::default() };
        let all = url.hosts.iter().map(server).collect();
        Self { url, all, ca, latest: AtomicUsize::new(0), search_failure: watch::Sender::default() }
    }

    /// Returns a connection to the first server that accepts writes, and its position. If there is none, a read-only
    /// server is used, unless `target_session_attrs` forbids that.
    pub(super) async fn connect(&self) -> Result<(Connection, usize), Obstacle> {
        loop {
            let first = self.latest.load(Ordering::Relaxed);
            let Found { connection, position, is_writable } = self.search(first).await?;
            let next = if is_writable { position } else { first };
            match self.latest.compare_exchange(first, next, Ordering::Relaxed, Ordering::Relaxed) {
                // Another search has moved on meanwhile. This one may have waited for a former primary to wake up.
                Err(latest) if latest != position => continue,
                Ok(_) if next != first => {
                    let server = self.all.get(position).map(|server| server.host.to_string());
                    tracing::info!(server, "using another server of the database");
                }
                Ok(_) | Err(_) => {}
            }
            return Ok((connection, position));
        }
    }

    /// Returns the error of each server, if the latest search has found none that accepts writes.
    pub(super) fn search_failure(&self) -> Option<String> {
        self.search_failure.borrow().clone()
    }

    /// Tries each server once, from position `first` on.
    async fn search(&self, first: usize) -> Result<Found, Obstacle> {
        let mut read_only = None;
        let mut obstacles = Vec::new();
        for (position, server) in self.all.iter().enumerate().cycle().skip(first).take(self.all.len()) {
            let obstacle = match self.connect_in_turn(server).await {
                Ok((connection, None)) => {
                    self.search_failure.send_replace(None);
                    return Ok(Found { connection, position, is_writable: true });
                }
                Ok((connection, Some(obstacle))) => {
                    if !self.url.needs_primary {
                        read_only.get_or_insert(Found { connection, position, is_writable: false });
                    }
                    obstacle
                }
                Err(obstacle) => obstacle,
            };
            obstacles.push(obstacle.at(&server.host));
        }

        let failure = obstacles.into_iter().reduce(Obstacle::and);
        let failure = failure.unwrap_or_else(|| Obstacle::lasting("the URL names no server"));
        // A standby that serves the reads must not hide why the primary cannot be used.
        self.search_failure.send_replace(Some(failure.to_string()));
        read_only.ok_or(failure)
    }

    /// Connects after the attempts that are under way at this server. If one of those fails, returns its failure, so that
    /// a silent server costs all searches one timeout.
    ///
    /// A login costs both sides far more than a statement. Many at once would make a slow machine miss its timeouts. That
    /// closes further connections, so that it would never recover.
    async fn connect_in_turn(&self, server: &Server) -> Result<(Connection, Option<Obstacle>), Obstacle> {
        let asked_at = Instant::now();
        let mut failure = server.failure.lock().await;
        if let Some((obstacle, _)) = failure.as_ref().filter(|(_, failed_at)| *failed_at > asked_at) {
            return Err(obstacle.clone());
        }
        self.connect_to(server).await.inspect_err(|obstacle| *failure = Some((obstacle.clone(), Instant::now())))
    }

    /// Returns a connection with [`SETUP`], and why the server is read-only, if it is.
    pub(super) async fn connect_to(&self, server: &Server) -> Result<(Connection, Option<Obstacle>), Obstacle> {
        let mut connection = self.in_time(self.log_in(&server.host)).await?;
        // Check once that no pooler shares sessions between clients. That must come before `SETUP`, whose settings would
        // otherwise stay on a connection of another client.
        if !server.has_sessions.load(Ordering::Relaxed) {
            let mut other = self.in_time(self.log_in(&server.host)).await?;
            self.in_time(pooler::require_sessions(&mut connection, &mut other)).await?;
            server.has_sessions.store(true, Ordering::Relaxed);
            other.close().await;
        }
        let read_only = self.in_time(async {
            connection.script(SETUP).await?;
            Ok(state::read_only(connection.script(state::READ_ONLY).await?.one()?))
        });
        let read_only = read_only.await?;
        Ok((connection, read_only))
    }

    /// Returns the mode of TLS for a host. Like libpq, it verifies the authority whenever one is named and TLS is
    /// required, and uses no TLS on a Unix socket.
    pub(super) fn ssl_mode(&self, options: &PgConnectOptions) -> PgSslMode {
        match options.get_ssl_mode() {
            _ if url::is_socket(options) => PgSslMode::Disable,
            PgSslMode::Require if self.ca.is_some() => PgSslMode::VerifyCa,
            mode => mode,
        }
    }

    async fn log_in(&self, host: &Host) -> Result<Connection, Obstacle> {
        // By default, PgBouncer refuses clients that send `extra_float_digits`.
        let options = self.url.options(host)?.extra_float_digits(None);
        let mode = self.ssl_mode(&options);
        let name = options.get_host().to_owned();
        let address = host.address.clone().unwrap_or_else(|| name.clone());
        let connection = match (mode, &self.ca) {
            (PgSslMode::VerifyCa | PgSslMode::VerifyFull, Some(ca)) => {
                let file = |key, variable| self.url.parameter(key).map(Into::into).or_else(|| env::var_os(variable));
                let files = TlsFiles { ca, certificate: file("sslcert", "PGSSLCERT"), key: file("sslkey", "PGSSLKEY") };
                let tls = files.client(matches!(mode, PgSslMode::VerifyFull)).await?;
                Box::pin(tunnel::connect(options, &address, tls)).await?
            }
            // The driver verifies the name that it connects to.
            (PgSslMode::VerifyFull, None) if address != name => {
                let obstacle = Obstacle::lasting("hostaddr with sslmode=verify-full needs a file of authorities");
                return Err(obstacle.with_remedy("set sslrootcert or tls.ca, or remove hostaddr"));
            }
            _ => Box::pin(options.host(&address).ssl_mode(mode).connect()).await?,
        };
        Ok(Connection::new(connection))
    }

    async fn in_time<T>(&self, step: impl Future<Output = Result<T, Obstacle>>) -> Result<T, Obstacle> {
        let limit = self.url.connect_timeout;
        let late = |_| Obstacle::temporary(format!("no connection within {limit:?}"));
        timeout(limit, Box::pin(step)).await.map_err(late)?
    }
}
