//! A connection from the pool, with a timeout for each statement.
//!
//! Every query of the program awaits these futures. They are boxed, or the compiler would check and generate their code
//! again for each caller.

use std::{future::Future, sync::Arc, time::Duration};

use futures_util::future::BoxFuture;
use sqlx::{
    Any,
    any::{AnyArguments, AnyRow},
    query::Query,
};
use tokio::{sync::OwnedMutexGuard, time::timeout};

use super::{Database, DatabaseError, Incidents, connection::Answer, pool::Pooled};

/// Longest wait for an answer. PostgreSQL's own `statement_timeout` is shorter, so this one means that the network has
/// failed.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);

/// Longest wait for the other writers of SQLite in this process.
const TURN_TIMEOUT: Duration = Duration::from_secs(5);

/// A connection from the pool. If it is dropped during a statement or a transaction, it is closed and not used again.
/// The database then rolls the transaction back.
pub struct Session {
    connection: Pooled,
    incidents: Arc<Incidents>,
    in_flight: bool,
    in_transaction: bool,
    closes_on_drop: bool,
    write_turn: Option<OwnedMutexGuard<()>>,
}

impl Database {
    /// Returns a session outside a transaction.
    pub fn session(&self) -> BoxFuture<'_, Result<Session, DatabaseError>> {
        Box::pin(async { Ok(self.session_on(self.pool.acquire(None).await?)) })
    }

    /// Returns a session in the transaction that `statement` begins. Use [`Database::transaction`] to write.
    pub fn begin(&self, statement: &'static str) -> BoxFuture<'_, Result<Session, DatabaseError>> {
        Box::pin(async move {
            let mut session = self.session_on(self.pool.acquire(Some(statement)).await?);
            session.in_transaction = true;
            if !session.connection.has_begun {
                session.raw(statement).await?;
            }
            Ok(session)
        })
    }

    /// Returns a session in a transaction that may write.
    pub fn transaction(&self) -> BoxFuture<'_, Result<Session, DatabaseError>> {
        Box::pin(async {
            let mut turn = None;
            if self.connector().is_sqlite() {
                let late = |_| DatabaseError::Unavailable(format!("other writes kept it locked for {TURN_TIMEOUT:?}"));
                turn = Some(timeout(TURN_TIMEOUT, Arc::clone(&self.write_turn).lock_owned()).await.map_err(late)?);
            }
            let mut session = self.begin(self.connector().begin()).await?;
            session.write_turn = turn;
            Ok(session)
        })
    }

    fn session_on(&self, connection: Pooled) -> Session {
        Session {
            connection,
            incidents: Arc::clone(&self.incidents),
            in_flight: false,
            in_transaction: false,
            closes_on_drop: false,
            write_turn: None,
        }
    }
}

impl Session {
    /// Closes the connection at the end of this session, instead of returning it to the pool.
    pub(super) fn closing_on_drop(mut self) -> Self {
        self.closes_on_drop = true;
        self
    }

    /// Ends the transaction with a `statement` such as `COMMIT` or `ROLLBACK`.
    pub async fn end(mut self, statement: &'static str) -> Result<(), DatabaseError> {
        self.raw(statement).await?;
        self.in_transaction = false;
        Ok(())
    }

    /// Runs a prepared statement.
    pub fn query<'a>(
        &'a mut self,
        query: Query<'a, Any, AnyArguments>,
    ) -> BoxFuture<'a, Result<Answer, DatabaseError>> {
        self.query_while(query, |_| true)
    }

    /// Runs a prepared statement, and keeps the rows before the first that `keep` refuses.
    pub fn query_while<'a>(
        &'a mut self,
        query: Query<'a, Any, AnyArguments>,
        mut keep: impl FnMut(&AnyRow) -> bool + Send + 'a,
    ) -> BoxFuture<'a, Result<Answer, DatabaseError>> {
        Box::pin(async move {
            self.in_flight = true;
            let answer = answer(self.connection.connection()?.query_while(query, &mut keep), &self.incidents).await?;
            self.in_flight = false;
            Ok(answer)
        })
    }

    fn raw(&mut self, statement: &'static str) -> BoxFuture<'_, Result<(), DatabaseError>> {
        Box::pin(async move {
            self.in_flight = true;
            answer(self.connection.connection()?.script(statement), &self.incidents).await?;
            self.in_flight = false;
            Ok(())
        })
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        if self.in_flight || self.in_transaction || self.closes_on_drop {
            self.connection.is_reusable = false;
        }
    }
}

async fn answer<T>(query: impl Future<Output = sqlx::Result<T>>, incidents: &Incidents) -> Result<T, DatabaseError> {
    match timeout(ANSWER_TIMEOUT, query).await {
        Ok(result) => Ok(result.inspect_err(|error| incidents.note_error(error))?),
        Err(_) => Err(DatabaseError::Unavailable(format!("no answer within {ANSWER_TIMEOUT:?}"))),
    }
}
