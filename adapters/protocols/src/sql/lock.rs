//! Locks for work that one process at a time does.

use std::fmt;

use super::{Database, DatabaseError, session::Session};

/// Returns a row if it has locked the name `$1`. The timeout frees the lock of a frozen process, and is long enough for
/// a process at work.
const TRY_LOCK: &str = "SELECT 1::bigint FROM set_config('idle_session_timeout', '15min', false) \
                        WHERE pg_try_advisory_lock(hashtextextended($1, 0))";

/// A lock on a name. It ends when it is dropped, when the process ends or when the connection is lost.
#[must_use = "the lock ends when it is dropped"]
pub struct Lock {
    session: Session,
}

impl fmt::Debug for Lock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Lock").finish_non_exhaustive()
    }
}

impl Lock {
    /// Starts the timeout anew. After an error, the lock has ended.
    pub async fn renew(&mut self) -> Result<(), DatabaseError> {
        self.session.query(sqlx::query("SELECT 1")).await.map(drop)
    }
}

impl Database {
    /// Locks a name. Returns none if another process holds the lock. SQLite serves one process, so there it is free.
    pub async fn try_lock(&self, name: &'static str) -> Result<Option<Lock>, DatabaseError> {
        // The lock belongs to the connection, so the connection must not return to the pool.
        let mut session = self.session().await?.closing_on_drop();
        let is_taken =
            self.connector().is_sqlite() || session.query(sqlx::query(TRY_LOCK).bind(name)).await?.has_rows();
        Ok(is_taken.then_some(Lock { session }))
    }
}
