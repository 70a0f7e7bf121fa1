//! Connects to a SQLite file.

use std::{
    io,
    path::{self, Path, PathBuf},
    time::Duration,
};

use sqlx::{ConnectOptions as _, sqlite::SqliteConnectOptions};
use tokio::time::{Instant, sleep, timeout_at};

use super::{connection::Connection, obstacle::Obstacle};

/// The settings of each connection.
/// - `FULL`: a commit is on disk when it returns, so acknowledged data survives a power failure.
/// - `fullfsync`: on macOS, a plain sync leaves the data in the disk's cache. Other systems ignore the setting.
/// - `MEMORY`: the journal of each insert would go to a temporary file, which takes 6 % of a pass of `dev`.
const SETUP: &str = "PRAGMA busy_timeout = 5000; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; \
                     PRAGMA fullfsync = ON; PRAGMA foreign_keys = ON; PRAGMA temp_store = MEMORY";

/// Longest wait for a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Pause between two attempts to open a file that another connection is creating.
const BUSY_PAUSE: Duration = Duration::from_millis(20);

/// The file of a database, which need not exist.
pub struct SqliteFile {
    /// An absolute path.
    pub path: PathBuf,
}

impl SqliteFile {
    /// Reads the part of a URL after `sqlite:`.
    pub(super) fn new(path: &str) -> Result<Self, Obstacle> {
        let path = Path::new(path.strip_prefix("//").unwrap_or(path));
        let name = path.file_name().and_then(|name| name.to_str());
        if name.is_none_or(|name| name.starts_with(':') || name.contains('?')) {
            return Err(Obstacle::lasting("sqlite: must be followed by the path of a file, without parameters"));
        }
        let absolute = path::absolute(path).map_err(|error| Obstacle::lasting(error.to_string()).at(path.display()))?;
        Ok(Self { path: absolute })
    }

    pub(super) async fn create_folder(&self) -> Result<(), Obstacle> {
        let Some(folder) = self.path.parent() else { return Ok(()) };
        tokio::fs::create_dir_all(folder).await.map_err(|error| {
            let problem = format!("folder {}: {error}", folder.display());
            match error.kind() {
                io::ErrorKind::StorageFull => Obstacle::temporary(problem),
                _ => Obstacle::lasting(problem),
            }
        })
    }

    /// Returns a connection with [`SETUP`]. Creates the file if it is missing.
    pub(super) async fn connect(&self) -> Result<Connection, Obstacle> {
        let deadline = Instant::now() + CONNECT_TIMEOUT;
        let attempt = async || {
            let mut connection = Connection::new(self.options().create_if_missing(true).connect().await?);
            connection.script(SETUP).await?;
            Ok::<_, Obstacle>(connection)
        };
        loop {
            let obstacle = match timeout_at(deadline, attempt()).await {
                Ok(Ok(connection)) => return Ok(connection),
                Ok(Err(obstacle)) => obstacle,
                Err(_) => Obstacle::temporary(format!("no connection within {CONNECT_TIMEOUT:?}")),
            };
            // SQLite ignores its busy timeout while another connection changes the journal mode.
            if !obstacle.is_temporary || Instant::now() + BUSY_PAUSE > deadline {
                return Err(obstacle.at(self.path.display()));
            }
            sleep(BUSY_PAUSE).await;
        }
    }

    /// Returns a connection that changes nothing, and needs no right to write.
    ///
    /// SQLite would create a write-ahead log even for a reader. A file without such a log is not in use, so it is read as
    /// immutable, without locks. `has_log` says whether the log exists. If it does not, check afterwards that the file has
    /// not changed.
    pub async fn connect_read_only(&self, has_log: bool) -> Result<Connection, Obstacle> {
        let connection = self.options().read_only(true).immutable(!has_log).connect().await;
        Ok(Connection::new(connection.map_err(|error| Obstacle::from(error).at(self.path.display()))?))
    }

    pub(super) fn options(&self) -> SqliteConnectOptions {
        SqliteConnectOptions::new().filename(&self.path)
    }
}
