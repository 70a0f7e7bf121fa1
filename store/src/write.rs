//! Transactions that write, each under the fencing token of the leader it is made for.
//!
//! Triggers of the schema refuse every change of data in a transaction without the current token. A write that forgot
//! its token would therefore fail.

use futures_util::future::BoxFuture;

use super::{Database, DatabaseError, Leader, Token, dialect::Dialect, session::Session, value};

/// The fence's only row: the right to write.
pub(super) const RESOURCE: &str = "leader";

/// A transaction with the current token. Promotions wait until it ends.
pub(super) struct Write {
    pub(super) session: Session,
    /// Milliseconds since the Unix epoch, by the database's clock.
    pub(super) now_ms: i64,
    pub(super) term: i64,
    pub(super) dialect: &'static Dialect,
}

impl Write {
    /// Adds the token to the transaction of a session.
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`] if the token is not the current one.
    pub(super) async fn begin(
        mut session: Session,
        dialect: &'static Dialect,
        token: &Token,
    ) -> Result<Self, DatabaseError> {
        let term = value::integer(token.term)?;
        let take = sqlx::query(dialect.take_token).bind(RESOURCE).bind(term).bind(i64::from(token.holder));
        let row: Option<(i64,)> = session.fetch_optional(take).await?;
        match row {
            Some((now_ms,)) => Ok(Self { session, now_ms, term, dialect }),
            None => Err(fenced(session).await?),
        }
    }

    pub(super) async fn commit(self) -> Result<(), DatabaseError> {
        self.session.commit(self.dialect.commit).await
    }
}

impl Database {
    /// Begins a transaction for the leader with this token.
    pub(super) fn write<'a>(&'a self, token: &'a Token) -> BoxFuture<'a, Result<Write, DatabaseError>> {
        Box::pin(async {
            self.refuse_if_commits_wait().await?;
            Write::begin(self.transaction().await?, self.dialect, token).await
        })
    }

    /// Begins a transaction for the leader that holds the fence.
    pub(super) async fn write_for_current_leader(&self) -> Result<Write, DatabaseError> {
        let leader = self.leader().await?.ok_or(DatabaseError::Fenced(None))?;
        self.write(&leader.token).await
    }
}

/// Reads the leader from the fence.
pub(super) async fn leader(session: &mut Session) -> Result<Option<Leader>, DatabaseError> {
    let row: Option<(i64, i64, String)> = session
        .fetch_optional(sqlx::query("SELECT term, holder, url FROM fence WHERE resource = $1").bind(RESOURCE))
        .await?;
    row.map(|(term, holder, url)| {
        Ok(Leader { token: Token { term: value::unsigned(term)?, holder: value::unsigned(holder)? }, url })
    })
    .transpose()
}

/// Rolls the transaction back, and returns an error that names the current leader.
pub(super) async fn fenced(mut session: Session) -> Result<DatabaseError, DatabaseError> {
    let leader = leader(&mut session).await?;
    session.rollback().await?;
    Ok(DatabaseError::Fenced(leader))
}
