//! One connection to SQLite or PostgreSQL.
//!
//! `sqlx::AnyConnection` can only be opened from a URL, which cannot express all that PostgreSQL's poolers and TLS
//! need. This type runs the same queries on a connection of either driver.

use futures_util::{StreamExt as _, TryStreamExt as _, stream::BoxStream};
use sqlx::{
    Any, Database as _, Either, Execute, FromRow, Postgres, SqlSafeStr as _, SqlStr,
    any::{AnyArguments, AnyRow},
    migrate::Migrate,
    query::Query,
};
use sqlx_core::any::AnyConnectionBackend;

/// An open connection. Its methods have no timeout.
pub struct Connection(Box<dyn AnyConnectionBackend>);

/// The answer to a statement.
#[derive(Default)]
pub struct Answer {
    /// Number of rows that were inserted, updated or deleted.
    pub rows_changed: u64,
    /// The rows that were returned.
    pub rows: Vec<AnyRow>,
    /// Whether further rows were returned, and not kept.
    pub is_cut: bool,
}

/// Returns whether a row is kept. It is not asked again after its first refusal.
type KeepRow<'a> = &'a mut (dyn FnMut(&AnyRow) -> bool + Send);

impl Connection {
    pub(super) fn new(connection: impl AnyConnectionBackend) -> Self {
        Self(Box::new(connection))
    }

    /// Runs a prepared statement.
    pub async fn query(&mut self, query: Query<'_, Any, AnyArguments>) -> sqlx::Result<Answer> {
        self.query_while(query, &mut |_| true).await
    }

    /// Runs a prepared statement, and keeps its first rows. The others are read and dropped one by one, so that the
    /// statement ends.
    pub(super) async fn query_while(
        &mut self,
        mut query: Query<'_, Any, AnyArguments>,
        keep: KeepRow<'_>,
    ) -> sqlx::Result<Answer> {
        let arguments = query.take_arguments().map_err(sqlx::Error::Encode)?;
        // SQLite's plans do not depend on the values, so every statement may stay prepared.
        let is_cached = Execute::persistent(&query) || self.0.name() != Postgres::NAME;
        self.run(query.sql(), is_cached, arguments, keep).await
    }

    /// Returns the rows of a query one by one.
    pub fn rows(&mut self, query: SqlStr, arguments: AnyArguments) -> BoxStream<'_, sqlx::Result<AnyRow>> {
        self.0.fetch_many(query, false, Some(arguments)).try_filter_map(|part| async { Ok(part.right()) }).boxed()
    }

    /// Runs statements without parameters. They leave no prepared statement on the server.
    pub async fn script(&mut self, statements: &'static str) -> sqlx::Result<Answer> {
        self.run(statements.into_sql_str(), false, None, &mut |_| true).await
    }

    /// Begins a transaction that the driver knows of, so that it runs each migration in a savepoint.
    pub async fn begin(&mut self, statement: &'static str) -> sqlx::Result<()> {
        self.0.begin(Some(statement.into_sql_str())).await
    }

    /// Commits the transaction of [`Connection::begin`].
    pub async fn commit(&mut self) -> sqlx::Result<()> {
        self.0.commit().await
    }

    /// Returns sqlx's interface for migrations.
    pub fn migrator(&mut self) -> sqlx::Result<&mut (dyn Migrate + Send + 'static)> {
        self.0.as_migrate()
    }

    pub(super) async fn ping(&mut self) -> sqlx::Result<()> {
        self.0.ping().await
    }

    /// Frees what the buffers have grown by. The driver would keep room for the largest statement and the largest row.
    pub(super) fn shrink_buffers(&mut self) {
        self.0.shrink_buffers();
    }

    /// Closes the connection. The database rolls an open transaction back.
    pub async fn close(self) {
        if let Err(error) = self.0.close().await {
            tracing::debug!(%error, "cannot close a connection to the database");
        }
    }

    async fn run(
        &mut self,
        sql: SqlStr,
        is_cached: bool,
        arguments: Option<AnyArguments>,
        keep: KeepRow<'_>,
    ) -> sqlx::Result<Answer> {
        let mut answer = Answer::default();
        let mut parts = self.0.fetch_many(sql, is_cached, arguments);
        while let Some(part) = parts.try_next().await? {
            match part {
                Either::Left(done) => answer.rows_changed += done.rows_affected(),
                Either::Right(row) if !answer.is_cut && keep(&row) => answer.rows.push(row),
                Either::Right(_) => answer.is_cut = true,
            }
        }
        Ok(answer)
    }
}

impl Answer {
    /// Returns all rows as tuples.
    pub fn all<T: for<'r> FromRow<'r, AnyRow>>(self) -> sqlx::Result<Vec<T>> {
        self.rows.into_iter().map(|row| T::from_row(&row)).collect()
    }

    /// Returns the first row as a tuple.
    pub fn one<T: for<'r> FromRow<'r, AnyRow>>(self) -> sqlx::Result<T> {
        T::from_row(self.rows.first().ok_or(sqlx::Error::RowNotFound)?)
    }

    /// Returns whether there is a row.
    pub fn has_rows(&self) -> bool {
        !self.rows.is_empty()
    }
}
