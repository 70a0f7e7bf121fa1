//! The handle of the database.

use std::fmt;

use futures_util::future::BoxFuture;
use symphony_protocols::sql::{Database, DatabaseError, Lock};

use crate::dialect::Dialect;
use crate::query::session::{Parameters, Rows, Session};
use crate::query::value;

/// The shared database. Cheap to clone.
#[derive(Clone)]
pub struct Store {
    pub(crate) database: Database,
    pub(crate) dialect: &'static Dialect,
    /// Name of the cluster whose leaders write.
    pub(crate) cluster: String,
    /// Hash of the members that it began with.
    pub(crate) origin: u32,
}

/// Omits the pool, whose URL may hold a password.
impl fmt::Debug for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Database").finish_non_exhaustive()
    }
}

impl Store {
    /// Sets the name of the cluster, which is empty by default, and the hash of its first members. A database belongs to
    /// the first cluster that promotes a leader on it. Only a recovery of a cluster with the same name takes it over.
    #[must_use]
    pub fn of_cluster(self, name: &str, origin: u32) -> Self {
        Self { cluster: value::text(name), origin, ..self }
    }

    /// Returns whether the database is a SQLite file.
    #[must_use]
    pub fn is_sqlite(&self) -> bool {
        self.database.connector().is_sqlite()
    }

    /// Checks that the database answers.
    pub async fn ping(&self) -> Result<(), DatabaseError> {
        self.why_unwritable().await.map(drop)
    }

    /// See [`Database::why_unwritable`].
    pub async fn why_unwritable(&self) -> Result<Option<String>, DatabaseError> {
        self.database.why_unwritable().await
    }

    /// Locks a name, so that one process at a time does some work. See [`Database::try_lock`].
    pub async fn try_lock(&self, name: &'static str) -> Result<Option<Lock>, DatabaseError> {
        self.database.try_lock(name).await
    }

    /// Returns the milliseconds since the Unix epoch, by the database's clock.
    pub async fn now_ms(&self) -> Result<i64, DatabaseError> {
        let now = self.read("SELECT CAST(EXTRACT(EPOCH FROM clock_timestamp()) * 1000 AS BIGINT)", &[]).await?;
        Ok(now.value()?.unwrap_or_default())
    }

    /// Closes all connections.
    pub async fn close(&self) {
        self.database.close().await;
    }

    pub(crate) fn new(database: Database) -> Self {
        Self { dialect: Dialect::of(database.connector()), database, cluster: String::new(), origin: 0 }
    }

    pub(crate) async fn session(&self) -> Result<Session, DatabaseError> {
        Ok(Session { connection: self.database.session().await?, dialect: self.dialect })
    }

    /// Runs one statement outside a transaction.
    pub(crate) fn read<'a>(
        &'a self,
        statement: &'static str,
        parameters: Parameters<'a>,
    ) -> BoxFuture<'a, Result<Rows, DatabaseError>> {
        Box::pin(async move { self.session().await?.run(statement, parameters).await })
    }
}
