//! Ends the transaction of a frozen predecessor, which would hold the fence until the server's timeout.
//!
//! That is safe at any time: the transaction is rolled back, its caller gets no success, and the manager repeats the
//! request with the new leader.

use std::time::Duration;

use crate::database::{Database, DatabaseError, session::Session};

/// How long a transaction may keep a promotion waiting without doing anything, and the time between two checks.
const PATIENCE: Duration = Duration::from_millis(100);

/// Ends Symphony's sessions that block session `$1` and have waited for their client for `$2` milliseconds. A role may
/// end its own sessions without further rights.
const EVICT: &str = "SELECT pid::bigint, pg_terminate_backend(pid)::int::bigint FROM pg_stat_activity \
                     WHERE pid = ANY(pg_blocking_pids($1::bigint::int)) AND usename = session_user \
                     AND application_name IN ('symphony', current_setting('application_name')) \
                     AND wait_event_type = 'Client' \
                     AND state_change < clock_timestamp() - $2::bigint * interval '1 millisecond'";

/// The session of a promotion.
pub(super) struct Waiter<'a> {
    database: &'a Database,
    /// None if nothing may be ended for it.
    number: Option<i64>,
}

impl<'a> Waiter<'a> {
    /// Identifies `session`, if it `evicts` others.
    pub(super) async fn of(database: &'a Database, session: &mut Session, evicts: bool) -> Result<Self, DatabaseError> {
        let row: Option<(i64,)> = match database.dialect.own_number.filter(|_| evicts) {
            Some(statement) => session.fetch_optional(sqlx::query(statement)).await?,
            None => None,
        };
        Ok(Self { database, number: row.map(|(number,)| number) })
    }

    /// Runs a statement of the session, and ends idle transactions that block it.
    pub(super) async fn clearing_the_way<T>(&self, statement: impl Future<Output = T>) -> T {
        let Some(number) = self.number else { return statement.await };
        let evict = async {
            loop {
                tokio::time::sleep(PATIENCE).await;
                if let Err(error) = self.evict(number).await {
                    tracing::debug!(%error, "cannot end the transactions that hold the fence");
                }
            }
        };
        tokio::select! {
            result = statement => result,
            never = evict => never,
        }
    }

    async fn evict(&self, number: i64) -> Result<(), DatabaseError> {
        let query = sqlx::query(EVICT).bind(number).bind(i64::try_from(PATIENCE.as_millis()).unwrap_or(i64::MAX));
        let ended: Vec<(i64, i64)> = self.database.session().await?.fetch_all(query).await?;
        for (session, _) in ended {
            tracing::info!(session, "ended an idle transaction of an earlier term, which held the fence");
        }
        Ok(())
    }
}
