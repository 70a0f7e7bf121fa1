//! The handle of the database.

use std::{fmt, sync::Arc, time::Duration};

use futures_util::future::BoxFuture;
use symphony_adapters::sql::{Database, DatabaseError, Lock};
use tokio::{
    sync::{Notify, watch},
    time::{Instant, timeout},
};

use crate::{
    confirmed::ConfirmedChanges,
    dialect::Dialect,
    extension::{Extension, NoExtension},
    query::session::{Parameters, Rows, Session},
};

/// Time without a write after which the store of a sole writer is at rest.
const REST_AFTER: Duration = Duration::from_secs(5);

/// Longest pause of a periodic task while the store is at rest. Work that falls due by the clock may be this late.
const REST_MAX: Duration = Duration::from_secs(10);

/// The shared database. Cheap to clone.
#[derive(Clone)]
pub struct Store {
    pub(crate) database: Database,
    pub(crate) dialect: &'static Dialect,
    /// The name and the origin of the cluster whose leaders write, as the fence has them.
    pub(crate) cluster: String,
    /// The id of the owner that has [admitted](Store::admit) this handle, if it needs that.
    pub(crate) admission: Option<watch::Sender<Option<String>>>,
    /// When the latest write began, if no other process writes.
    pub(crate) written_at: Option<watch::Sender<Instant>>,
    /// The latest reading of the clock, if no other process writes. A store at rest does not save it.
    pub(crate) clock_read_at_ms: watch::Sender<Option<i64>>,
    pub(crate) extension: Arc<dyn Extension>,
    pub(crate) new_file: Arc<Notify>,
    pub(crate) confirmed: ConfirmedChanges,
    /// Whether the reader has a login or a token.
    pub(crate) is_for_owner: bool,
}

/// Omits the pool, whose URL may hold a password.
impl fmt::Debug for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Database").finish_non_exhaustive()
    }
}

impl Store {
    /// Returns a handle for one reader. Only the owner gets the findings about a feed, which may quote its file.
    #[must_use]
    pub fn for_reader(&self, is_owner: bool) -> Self {
        Self { is_for_owner: is_owner, ..self.clone() }
    }

    /// Lets an application take part in the transactions of this handle and its clones.
    #[must_use]
    pub fn with_extension(self, extension: Arc<dyn Extension>) -> Self {
        Self { extension, ..self }
    }

    /// Returns the application's part in the store.
    #[must_use]
    pub fn extension(&self) -> &dyn Extension {
        &*self.extension
    }

    /// Declares that only this handle and its clones write. Periodic tasks can then [rest](Store::rest).
    #[must_use]
    pub fn for_sole_writer(self) -> Self {
        Self { written_at: Some(watch::Sender::new(Instant::now())), ..self }
    }

    /// Returns whether only this handle and its clones write.
    #[must_use]
    pub fn is_sole_writer(&self) -> bool {
        self.written_at.is_some()
    }

    /// Returns whether it is known that nobody has tried to write lately.
    #[must_use]
    pub fn is_at_rest(&self) -> bool {
        self.written_at.as_ref().is_some_and(|at| at.borrow().elapsed() >= REST_AFTER)
    }

    /// Delays a task that looks for work in the database, while the store is at rest. The next write ends the wait.
    pub async fn rest(&self) {
        if let Some(mut writes) = self.written_at.as_ref().map(watch::Sender::subscribe).filter(|_| self.is_at_rest()) {
            let _ = timeout(REST_MAX, writes.changed()).await;
        }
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

    /// See [`Database::explain_silence`].
    #[must_use]
    pub fn explain_silence(&self, limit: Duration) -> String {
        self.database.explain_silence(limit)
    }

    /// See [`Database::storage_failure`].
    #[must_use]
    pub fn storage_failure(&self) -> Option<String> {
        self.database.storage_failure()
    }

    /// See [`Database::damage`].
    #[must_use]
    pub fn damage(&self) -> Option<String> {
        self.database.damage()
    }

    /// See [`Database::search_for_damage`].
    pub async fn search_for_damage(&self) -> Result<(), DatabaseError> {
        self.database.search_for_damage().await
    }

    /// Locks a name, so that one process at a time does some work. See [`Database::try_lock`]. A handle that is not
    /// [admitted](Self::admit) gets no lock.
    pub async fn try_lock(&self, name: &'static str) -> Result<Option<Lock>, DatabaseError> {
        if !self.is_admitted() {
            return Ok(None);
        }
        self.database.try_lock(name).await
    }

    /// See [`Database::is_locked`].
    pub async fn is_locked(&self, name: &'static str) -> Result<bool, DatabaseError> {
        self.database.is_locked(name).await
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
        let dialect = Dialect::new(database.connector());
        Self {
            dialect,
            database,
            cluster: String::new(),
            admission: None,
            written_at: None,
            clock_read_at_ms: watch::Sender::default(),
            extension: Arc::new(NoExtension),
            new_file: Arc::default(),
            confirmed: ConfirmedChanges::default(),
            is_for_owner: false,
        }
    }

    /// Wakes the tasks that [rest](Store::rest).
    pub(crate) fn end_rest(&self) {
        if let Some(written_at) = &self.written_at {
            written_at.send_replace(Instant::now());
        }
    }

    /// Returns a connection for reading.
    pub async fn session(&self) -> Result<Session, DatabaseError> {
        Ok(Session { connection: self.database.session().await?, dialect: self.dialect })
    }

    /// Begins a transaction that reads the database as it is at one moment. End it with `COMMIT`.
    pub(crate) async fn snapshot(&self) -> Result<Session, DatabaseError> {
        Ok(Session { connection: self.database.begin(self.dialect.snapshot).await?, dialect: self.dialect })
    }

    /// Runs one statement that writes, outside a transaction and without a token. The triggers refuse that for all data, so
    /// this is only for the fence and for the database's own files.
    pub(crate) async fn write_unfenced(&self, statement: &'static str) -> Result<(), DatabaseError> {
        let mut session = self.session().await?;
        session.run(statement, &[]).await?;
        Ok(())
    }

    /// Runs one query outside a transaction.
    pub fn read<'a>(
        &'a self,
        statement: &'static str,
        parameters: Parameters<'a>,
    ) -> BoxFuture<'a, Result<Rows, DatabaseError>> {
        Box::pin(async move { self.session().await?.run(statement, parameters).await })
    }
}
