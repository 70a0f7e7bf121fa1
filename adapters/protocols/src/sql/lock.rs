//! Locks for work that one process at a time does.

use std::fmt;

use super::{Database, DatabaseError, session::Session};

/// A lock on a name. It ends when it is dropped, when the process ends or when the connection is lost.
#[must_use = "the lock ends when it is dropped"]
pub struct Lock {
    _session: Session,
}

impl fmt::Debug for Lock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Lock").finish_non_exhaustive()
    }
}

pub(super) async fn take(database: &Database, name: &'static str) -> Result<Option<Lock>, DatabaseError> {
    // The lock belongs to the connection, so the connection must not return to the pool.
    let mut session = database.session().await?.closing_on_drop();
    let taken: Option<(i64,)> = session.fetch_optional(sqlx::query(database.dialect.take_lock).bind(name)).await?;
    Ok(taken.map(|_| Lock { _session: session }))
}
