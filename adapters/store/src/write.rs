//! Transactions that write, each under the fencing token of the leader it is made for.
//!
//! The fence is one row, with the token of the leader that may write. A transaction begins by locking that row, and ends
//! at once if the row has another token. Triggers of the schema refuse every change of data in a transaction without the
//! current token, so code that skips `Write::begin` cannot write either.

use std::{pin::pin, sync::Arc, time::Duration};

use futures_util::future::BoxFuture;
use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::records::{Leader, Token};
use tokio::time::{Instant, sleep, timeout};

use crate::{
    confirmed::{AddedChanges, ConfirmedChanges},
    definitions::latest::DefinitionHead,
    extension::Extension,
    fence::admission,
    query::session::{Parameters, Session},
    store::Store,
};

/// Time between two statements that show that the leader still runs. PostgreSQL ends a transaction after 5 s without one.
const KEEP_ALIVE_EVERY: Duration = Duration::from_secs(1);

/// A transaction with the current token. The promotion of a new leader waits until the transaction ends.
pub struct Write {
    /// The connection of the transaction.
    pub session: Session,
    /// The start of the transaction, in milliseconds since the Unix epoch, by the database's clock.
    pub now_ms: i64,
    /// The term of the token.
    pub(crate) term: u64,
    /// The state of the definitions when the transaction began.
    pub(crate) definitions: Option<DefinitionHead>,
    /// The changes that this transaction has added.
    pub(crate) added: Option<AddedChanges>,
    /// Whether anything was ever erased. It is known once the transaction holds the lock of the changes.
    pub(crate) has_erased: bool,
    /// No segment of the search index ends after this time. It is known from the same moment on.
    pub(crate) indexed_until_ms: i64,
    /// Whether another client may have locked the row of an item that this transaction has read.
    pub(crate) may_meet_lock: bool,
    pub(crate) extension: Arc<dyn Extension>,
    /// Remembers `added` after the commit, so that the process notices if the database loses these changes.
    confirmed: ConfirmedChanges,
}

impl Write {
    /// Adds the token to the transaction of a session, or returns [`DatabaseError::Fenced`].
    pub(crate) async fn begin(store: &Store, session: Session, token: &Token) -> Result<Self, DatabaseError> {
        Self::begin_for(store.required_owner().as_deref(), store, session, token).await
    }

    /// Does what [`Self::begin`] does, in the database of the owner with this id, or else of any.
    pub(crate) async fn begin_for(
        owner_id: Option<&str>,
        store: &Store,
        mut session: Session,
        token: &Token,
    ) -> Result<Self, DatabaseError> {
        #[derive(Deserialize)]
        struct BegunRow {
            now_ms: i64,
            revision: Option<i64>,
            checksum: Option<i64>,
        }
        // The statement returns a row only if the fence has this token.
        let begun = session.run(session.dialect.begin_write, &[&token.term, &token.holder, &owner_id]).await?;
        let Some(BegunRow { now_ms, revision, checksum }) = begun.first()? else {
            let leader = leader(&mut session, owner_id).await?;
            session.connection.end("ROLLBACK").await?;
            return Err(DatabaseError::Fenced(leader));
        };
        Ok(Self {
            session,
            now_ms,
            term: token.term,
            definitions: revision.zip(checksum).map(|(revision, checksum)| DefinitionHead {
                revision,
                checksum,
                term: token.term,
            }),
            added: None,
            has_erased: false,
            indexed_until_ms: i64::MAX,
            may_meet_lock: false,
            extension: store.extension.clone(),
            confirmed: store.confirmed.clone(),
        })
    }

    /// Waits for the work of another thread. The database would otherwise take a slow leader for a frozen one.
    pub async fn wait_for<T>(&mut self, work: impl Future<Output = T>) -> Result<T, DatabaseError> {
        let mut work = pin!(work);
        loop {
            if let Ok(result) = timeout(KEEP_ALIVE_EVERY, &mut work).await {
                return Ok(result);
            }
            self.session.run("SELECT 1", &[]).await?;
        }
    }

    /// Commits the transaction.
    pub async fn commit(self) -> Result<(), DatabaseError> {
        let statement = self.session.dialect.commit;
        self.end(statement).await
    }

    /// Commits one step of a long job, and pauses for as long as it took, to let other writes in.
    pub(crate) async fn commit_and_pause(self, begun: Instant) -> Result<(), DatabaseError> {
        self.commit().await?;
        sleep(begun.elapsed()).await;
        Ok(())
    }

    /// Commits a long transaction that has given itself more of the database's memory, with the statement
    /// `raise_memory` of its dialect. Restores the usual settings.
    pub(crate) async fn commit_long(self) -> Result<(), DatabaseError> {
        let statement = self.session.dialect.commit_long;
        self.end(statement).await
    }

    async fn end(self, commit: &'static str) -> Result<(), DatabaseError> {
        self.session.connection.end(commit).await?;
        if let Some(added) = self.added {
            self.confirmed.note_commit(added);
        }
        Ok(())
    }

    /// Runs the last statement and commits. Returns the number of rows that the statement has changed.
    pub async fn finish(mut self, statement: &'static str, parameters: Parameters<'_>) -> Result<u64, DatabaseError> {
        let changed = self.session.run(statement, parameters).await?.changed();
        self.commit().await.map(|()| changed)
    }
}

impl Store {
    /// Returns the leader that may write; none if this handle is not [admitted](Store::admit).
    pub async fn leader(&self) -> Result<Option<Leader>, DatabaseError> {
        leader(&mut self.session().await?, self.required_owner().as_deref()).await
    }

    /// Begins a transaction without a token, and wakes the periodic tasks that [rest](Store::rest).
    pub(crate) async fn transaction(&self) -> Result<Session, DatabaseError> {
        self.end_rest();
        self.quiet_transaction().await
    }

    /// Begins a transaction without a token, and lets the periodic tasks [rest](Store::rest). Use it only for writes that
    /// give them no work.
    pub(crate) async fn quiet_transaction(&self) -> Result<Session, DatabaseError> {
        self.database.refuse_if_commits_wait().await?;
        Ok(Session { connection: self.database.transaction().await?, dialect: self.dialect })
    }

    /// Begins a transaction for the leader with this token.
    pub fn write<'a>(&'a self, token: &'a Token) -> BoxFuture<'a, Result<Write, DatabaseError>> {
        Box::pin(async { Write::begin(self, self.transaction().await?, token).await })
    }

    /// Begins a transaction for whichever leader holds the fence. Use it for facts that hold under any leader, such as a
    /// sent mail.
    pub(crate) async fn write_for_current_leader(&self) -> Result<Write, DatabaseError> {
        let leader = self.leader().await?.ok_or(DatabaseError::Fenced(None))?;
        self.write(&leader.token).await
    }
}

/// Reads the leader from the fence, unless the database has another owner than the one with this id.
async fn leader(session: &mut Session, owner_id: Option<&str>) -> Result<Option<Leader>, DatabaseError> {
    let row = admission::read(session).await?;
    Ok(row.filter(|row| owner_id.is_none_or(|id| id == row.owner)).map(|row| row.leader()))
}
