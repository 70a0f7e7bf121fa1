//! Opens connections to the database that a URL names.

use std::path::Path;

use super::{
    connection::Connection,
    obstacle::Obstacle,
    postgres::{PostgresUrl, Servers},
    sqlite::SqliteFile,
};

/// Most connections to PostgreSQL. Three web nodes stay far below the server's default limit of 100.
const CONNECTIONS_MAX_POSTGRES: u32 = 10;

/// Most connections to SQLite. One writes while the others read.
const CONNECTIONS_MAX_SQLITE: u32 = 4;

/// Where the database is.
pub enum Connector {
    /// In a file.
    Sqlite(SqliteFile),
    /// On the server that accepts writes.
    Postgres(Box<Servers>),
}

impl Connector {
    /// Reads a URL. `ca` is the file of the certificate authorities, unless the URL names another.
    pub fn new(url: &str, ca: Option<&Path>) -> Result<Self, Obstacle> {
        match url.strip_prefix("sqlite:") {
            Some(path) => SqliteFile::new(path).map(Self::Sqlite),
            None => {
                let url = PostgresUrl::parse(url).map_err(|problem| Obstacle::lasting(format!("URL: {problem}")))?;
                Ok(Self::Postgres(Box::new(Servers::new(url, ca))))
            }
        }
    }

    /// Returns a connection with Symphony's settings, and the position of its server in the URL.
    pub(super) async fn connect(&self) -> Result<(Connection, usize), Obstacle> {
        match self {
            Self::Sqlite(file) => Ok((file.connect().await?, 0)),
            Self::Postgres(servers) => servers.connect().await,
        }
    }

    /// Returns whether the database is a SQLite file.
    pub fn is_sqlite(&self) -> bool {
        matches!(self, Self::Sqlite(_))
    }

    /// Returns the statement that begins a transaction that may write.
    pub fn begin(&self) -> &'static str {
        // IMMEDIATE takes the write lock at once, so that nothing changes between a check and the commit.
        if self.is_sqlite() { "BEGIN IMMEDIATE" } else { "BEGIN" }
    }

    pub(super) fn connections_max(&self) -> u32 {
        match self {
            Self::Sqlite(_) => CONNECTIONS_MAX_SQLITE,
            Self::Postgres(_) => CONNECTIONS_MAX_POSTGRES,
        }
    }
}
