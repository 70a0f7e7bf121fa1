//! Connections to SQLite or PostgreSQL. The tables and their statements are in `symphony-store`.

pub mod check;
mod connection;
mod connector;
mod damage;
mod error;
mod lock;
mod obstacle;
mod pool;
mod postgres;
mod session;
mod sqlite;
mod storage;
mod writable;

use std::{
    path::Path,
    sync::{Arc, atomic::AtomicBool},
};

pub use self::{
    connection::{Answer, Connection},
    connector::Connector,
    error::{DatabaseError, sqlstate},
    lock::Lock,
    obstacle::Obstacle,
    postgres::{PostgresUrl, Servers},
    session::Session,
    sqlite::SqliteFile,
};
use self::{damage::Damage, pool::Pool, storage::Storage};

/// A pool of connections to one database. Cheap to clone.
#[derive(Clone)]
pub struct Database {
    pool: Arc<Pool>,
    /// Lets the writers of SQLite take turns. They would otherwise poll for its lock, and a busy one could starve others.
    write_turn: Arc<tokio::sync::Mutex<()>>,
    /// Whether commits waited for a standby at the latest health check.
    commits_wait: Arc<AtomicBool>,
    incidents: Arc<Incidents>,
}

/// The errors that statements have met, and that a health check would miss.
#[derive(Default)]
struct Incidents {
    damage: Damage,
    storage: Storage,
}

impl Incidents {
    fn note_error(&self, error: &sqlx::Error) {
        self.damage.note_error(error);
        self.storage.note_error(error);
    }
}

impl Database {
    /// Connects to `sqlite:PATH` or `postgres://…`. Returns the pool, and a connection outside it for migrations.
    ///
    /// `ca` is the file of the certificate authorities, unless the URL names another.
    pub async fn connect(url: &str, ca: Option<&Path>) -> Result<(Self, Connection), Obstacle> {
        // Programs that open an `AnyConnection` beside this one rely on it.
        sqlx::any::install_default_drivers();
        let connector = Connector::new(url, ca)?;
        match &connector {
            Connector::Sqlite(file) => file.create_folder().await?,
            Connector::Postgres(servers) => {
                for parameter in &servers.url.ignored {
                    tracing::warn!(parameter, "this parameter of database.url has no effect");
                }
            }
        }
        let (connection, _) = Box::pin(connector.connect()).await?;
        let database = Self {
            pool: Pool::new(connector),
            write_turn: Arc::default(),
            commits_wait: Arc::default(),
            incidents: Arc::default(),
        };
        Ok((database, connection))
    }

    /// Returns where the database is.
    pub fn connector(&self) -> &Connector {
        &self.pool.connector
    }

    /// Closes all connections.
    pub async fn close(&self) {
        self.pool.close().await;
    }
}
