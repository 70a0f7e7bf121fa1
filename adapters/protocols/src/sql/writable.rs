//! Whether the database answers, whether it would store a write, and the pulse that proves it.

use std::{sync::atomic::Ordering, time::Duration};

use super::{Database, DatabaseError, obstacle::Obstacle, postgres::state};

/// Longest health check, including the wait for a connection.
const PING_TIMEOUT: Duration = Duration::from_secs(3);

impl Database {
    /// Returns why the database answers but cannot store anything: it is read-only, or commits wait for a standby.
    /// Writes nothing.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`] if it does not answer.
    #[doc(hidden)]
    pub async fn why_unwritable(&self) -> Result<Option<String>, DatabaseError> {
        match tokio::time::timeout(PING_TIMEOUT, self.inspect()).await {
            Ok(obstacle) => Ok(obstacle?.map(|obstacle| obstacle.to_string())),
            Err(_) => Err(DatabaseError::Unavailable(format!("no answer within {PING_TIMEOUT:?}"))),
        }
    }

    /// Returns the pulse: a random value that tells this database from every other, and from its older copies.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    #[doc(hidden)]
    pub async fn pulse(&self) -> Result<String, DatabaseError> {
        let row = self.session().await?.fetch_optional(sqlx::query("SELECT pulse FROM _sqlx_pulse")).await?;
        Ok(row.map(|(pulse,)| pulse).unwrap_or_default())
    }

    /// Commits a new [pulse](Self::pulse). It needs no token, so it never delays a promotion on PostgreSQL.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    #[doc(hidden)]
    pub async fn renew_pulse(&self) -> Result<(), DatabaseError> {
        self.session().await?.execute(sqlx::query(self.dialect.renew_pulse)).await.map(drop)
    }

    /// Refuses a write while commits wait for a standby. Each would occupy a connection of the server until the standby
    /// is back.
    pub(super) async fn refuse_if_commits_wait(&self) -> Result<(), DatabaseError> {
        if !self.commits_wait.load(Ordering::Relaxed) {
            return Ok(());
        }
        self.why_unwritable().await?.map_or(Ok(()), |reason| Err(DatabaseError::Unavailable(reason)))
    }

    async fn inspect(&self) -> Result<Option<Obstacle>, DatabaseError> {
        let mut session = self.session().await?;
        if self.is_sqlite() {
            return session.execute(sqlx::query("SELECT 1")).await.map(|_| None);
        }
        let read_only = session.fetch_optional(sqlx::query(state::READ_ONLY)).await?.and_then(state::read_only);
        if read_only.is_some() {
            // Another server may have become the primary, under this name or another one of the URL.
            self.pool.renew();
            return Ok(read_only);
        }
        // An account that may not read the view still has a working database.
        let commits_wait =
            matches!(session.fetch_optional::<(i64,)>(sqlx::query(state::COMMIT_WAITS)).await, Ok(Some(_)));
        self.commits_wait.store(commits_wait, Ordering::Relaxed);
        Ok(commits_wait.then(state::missing_standby))
    }
}
