//! Whether the database answers, and whether it would store a write.

use std::{sync::atomic::Ordering, time::Duration};

use super::{Connector, Database, DatabaseError, postgres::state};

/// Longest health check, including the wait for a connection.
const PING_TIMEOUT: Duration = Duration::from_secs(3);

impl Database {
    /// Returns why the database answers but cannot store anything: it is read-only, or commits wait for a standby.
    /// Writes nothing. Known [damage](Database::damage) is an error.
    pub async fn why_unwritable(&self) -> Result<Option<String>, DatabaseError> {
        if let Some(damage) = self.damage() {
            return Err(DatabaseError::Unavailable(damage));
        }
        match tokio::time::timeout(PING_TIMEOUT, self.inspect()).await {
            Ok(reason) => reason,
            Err(_) => Err(DatabaseError::Unavailable(self.explain_silence(PING_TIMEOUT))),
        }
    }

    /// Returns the reason for a request that had no answer within `limit`. The search through silent hosts takes longer
    /// than most callers wait, so the reason has the errors of the latest search.
    #[must_use]
    pub fn explain_silence(&self, limit: Duration) -> String {
        self.search_failure().unwrap_or_else(|| format!("no answer within {} s", limit.as_secs()))
    }

    /// Refuses a write while commits wait for a standby. Each would occupy a connection of the server until the standby
    /// is back.
    pub async fn refuse_if_commits_wait(&self) -> Result<(), DatabaseError> {
        if !self.commits_wait.load(Ordering::Relaxed) {
            return Ok(());
        }
        self.why_unwritable().await?.map_or(Ok(()), |reason| Err(DatabaseError::Unavailable(reason)))
    }

    async fn inspect(&self) -> Result<Option<String>, DatabaseError> {
        let mut session = self.session().await?;
        if self.connector().is_sqlite() {
            return session.query(sqlx::query("SELECT 1")).await.map(|_| None);
        }
        let read_only = state::read_only(session.query(sqlx::query(state::READ_ONLY)).await?.one()?);
        if let Some(obstacle) = read_only {
            // Another server may have become the primary, under this name or another one of the URL.
            self.pool.renew();
            return Ok(Some(self.search_failure().unwrap_or_else(|| obstacle.to_string())));
        }
        // An account that may not read the view still has a working database.
        let commits_wait = session.query(sqlx::query(state::COMMIT_WAITS)).await.is_ok_and(|answer| answer.has_rows());
        self.commits_wait.store(commits_wait, Ordering::Relaxed);
        Ok(commits_wait.then(|| state::missing_standby().to_string()))
    }

    /// Returns the error of each host, if the latest search has found none that accepts writes.
    #[must_use]
    pub fn search_failure(&self) -> Option<String> {
        match self.connector() {
            Connector::Postgres(servers) => servers.search_failure(),
            Connector::Sqlite(_) => None,
        }
    }
}
