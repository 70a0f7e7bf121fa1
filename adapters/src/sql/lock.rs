//! Locks for work that one process at a time does.

use std::fmt;

use super::{Database, DatabaseError, session::Session};

/// The number of the lock with the name `$1`. Locks belong to a whole database, so an installation in another schema
/// than `public` has numbers of its own.
macro_rules! number {
    () => {
        "hashtextextended(concat(NULLIF(current_schema(), 'public') || '.', $1::text), 0)"
    };
}

/// Returns a row if it has locked the name `$1`. The timeout frees the lock of a frozen process, and is long enough for
/// a process at work.
const TRY_LOCK: &str =
    concat!("SELECT set_config('idle_session_timeout', '15min', false) WHERE pg_try_advisory_lock(", number!(), ")");

/// Returns a row if a session has locked the name `$1`. `pg_locks` shows the two halves of the lock's number.
const IS_LOCKED: &str = concat!(
    "SELECT 1::bigint FROM pg_locks \
     WHERE locktype = 'advisory' AND granted AND objsubid = 1 \
     AND database = (SELECT oid FROM pg_database WHERE datname = current_database()) \
     AND ((classid::bigint << 32) | objid::bigint) = ",
    number!()
);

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
        let mut session = self.session().await?;
        let is_taken =
            self.connector().is_sqlite() || session.query(sqlx::query(TRY_LOCK).bind(name)).await?.has_rows();
        // The lock belongs to the connection, so the connection must not return to the pool.
        Ok(is_taken.then(|| Lock { session: session.closing_on_drop() }))
    }

    /// Returns whether a name is locked. Unlike [`Self::try_lock`], this never looks like a lock to another process.
    pub async fn is_locked(&self, name: &'static str) -> Result<bool, DatabaseError> {
        if self.connector().is_sqlite() {
            return Ok(false);
        }
        self.session().await?.is_locked(name).await
    }
}

impl Session {
    /// Returns whether a name is locked in PostgreSQL.
    pub async fn is_locked(&mut self, name: &'static str) -> Result<bool, DatabaseError> {
        Ok(self.query(sqlx::query(IS_LOCKED).bind(name)).await?.has_rows())
    }
}
