//! Promotion: a new leader raises the fence to its term, and every older leader is refused from then on.

mod eviction;

use sqlx::AssertSqlSafe;
use symphony_raft::Term;

use super::{
    Database, DatabaseError, Leader, MailText, Token, mails,
    session::Session,
    value,
    write::{self, RESOURCE, Write, fenced},
};

/// Terms from here on come from a recovery that took its term from the date, in microseconds since 1970.
const DATED_TERM_MIN: Term = Term(1_000_000_000_000_000);

/// What a promotion does about idle transactions that hold the fence.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OpenWrites {
    Await,
    Evict,
}

pub(super) async fn promote(
    database: &Database,
    leader: &Leader,
    mail: MailText,
    open_writes: OpenWrites,
) -> Result<(), DatabaseError> {
    let term = value::integer(leader.token.term)?;
    let now_ms = database.dialect.now_ms;
    database.refuse_if_commits_wait().await?;
    let mut session = database.transaction().await?;
    let own = format!("{}/{:08x}", database.cluster, database.origin);
    let predecessor = other_cluster(&mut session, &own).await?;
    let is_own = predecessor.is_none();
    let predecessor = predecessor.filter(|owner| owner.yields_to(&database.cluster, Term(leader.token.term)));
    let may_own = is_own || predecessor.is_some();
    let waiter = eviction::Waiter::of(database, &mut session, open_writes == OpenWrites::Evict && may_own).await?;
    // A promotion that will be refused must not hold the leader's writes up.
    if let Some(stop_writes) = database.dialect.stop_writes
        && may_own
        && may_raise(&mut session, &leader.token).await?
    {
        waiter.clearing_the_way(session.execute(sqlx::query(stop_writes))).await?;
    }
    // PostgreSQL waits here for transactions that hold the row, and then compares with the term that they left. On
    // SQLite, the triggers would refuse even the attempt to insert a lower term, so NOT EXISTS avoids it.
    let raise = format!(
        "INSERT INTO fence (resource, term, holder, url, raised_at_ms, cluster) SELECT $1, $2, $3, $4, {now_ms}, $5 \
         WHERE NOT EXISTS (SELECT 1 FROM fence \
         WHERE resource = $1 AND (term > $2 OR (term = $2 AND holder <> $3))) \
         ON CONFLICT (resource) DO UPDATE SET term = excluded.term, holder = excluded.holder, url = excluded.url, \
         raised_at_ms = excluded.raised_at_ms, cluster = excluded.cluster \
         WHERE (fence.term < excluded.term OR (fence.term = excluded.term AND fence.holder = excluded.holder)) \
         AND COALESCE(fence.cluster, excluded.cluster) IN (excluded.cluster, $6)"
    );
    let query = sqlx::query(AssertSqlSafe(raise))
        .bind(RESOURCE)
        .bind(term)
        .bind(i64::from(leader.token.holder))
        .bind(value::text(&leader.url))
        .bind(own.as_str())
        .bind(predecessor.map_or_else(|| own.clone(), |owner| owner.cluster));
    if waiter.clearing_the_way(session.execute(query)).await? != 1 {
        return Err(match other_cluster(&mut session, &own).await? {
            Some(owner) if !owner.yields_to(&database.cluster, Term(leader.token.term)) => {
                DatabaseError::Foreign(owner.cluster)
            }
            _ => fenced(session).await?,
        });
    }
    let mut write = Write::begin(session, database.dialect, &leader.token).await?;
    mails::insert(&mut write, &mail.with_key(format!("leader-{term}"))).await?;
    write.commit().await
}

/// Returns whether the fence has an earlier term than `token`, or this very token.
async fn may_raise(session: &mut Session, token: &Token) -> Result<bool, DatabaseError> {
    let current = write::leader(session).await?;
    Ok(current.is_none_or(|current| current.token.term < token.term || current.token == *token))
}

/// The cluster that holds the fence.
struct Owner {
    /// Its name, a slash, and the digest of its first members. Earlier versions wrote only the name.
    cluster: String,
    term: Term,
}

impl Owner {
    /// Returns whether a leader with another digest may take the database over.
    fn yields_to(&self, name: &str, term: Term) -> bool {
        let has_name = self.cluster.rsplit_once('/').is_some_and(|(own, _)| own == name);
        // Two dated recoveries may fall into the same billion. No elections make up for the time between them.
        let is_later = term.recoveries() > self.term.recoveries() || self.term >= DATED_TERM_MIN && term > self.term;
        self.cluster == name || has_name && is_later
    }
}

/// Returns the cluster that owns the database, if it is another one.
async fn other_cluster(session: &mut Session, own: &str) -> Result<Option<Owner>, DatabaseError> {
    let query =
        sqlx::query("SELECT cluster, term FROM fence WHERE resource = $1 AND cluster <> $2").bind(RESOURCE).bind(own);
    let row: Option<(String, i64)> = session.fetch_optional(query).await?;
    Ok(row.map(|(cluster, term)| Owner { cluster, term: Term(term.unsigned_abs()) }))
}
