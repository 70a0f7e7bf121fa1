//! Promotion: a new leader raises the fence to its term, and every older leader is refused from then on.

use serde::Deserialize;
use symphony_model::{
    alert::Envelope,
    records::{Leader, MailText, Token},
};
use symphony_protocols::sql::DatabaseError;
use symphony_raft::Term;

use crate::fence::eviction::Waiter;
use crate::mails::outbox;
use crate::query::session::Session;
use crate::store::Store;
use crate::write::{self, Write};

/// The lock that `symphony serve` holds on a database in PostgreSQL while it runs.
pub const SERVE_LOCK: &str = "symphony.serve";

/// What `symphony serve` writes into the fence. Its cluster always has the same name and the same first member.
const SERVE_OWNER: &str = "serve/fb69b604";

/// Returns a row if no other process holds the lock `$1`, and holds it until the transaction ends.
const TRY_LOCK: &str = "SELECT 1::bigint WHERE pg_try_advisory_xact_lock(hashtextextended($1, 0))";

/// Terms from here on come from a recovery that took its term from the date, in microseconds since 1970.
const DATED_TERM_MIN: Term = Term(1_000_000_000_000_000);

/// Raises the fence for the cluster `$4`, which may take it from the cluster `$5`. PostgreSQL waits here for transactions
/// that hold the row, and then compares with the term that they left. On SQLite, the triggers would refuse even the
/// attempt to insert a lower term, so NOT EXISTS avoids it.
const RAISE: &str = "
    INSERT INTO fence (resource, term, holder, url, raised_at_ms, cluster)
    SELECT 'leader', $1, $2, $3, CAST(EXTRACT(EPOCH FROM clock_timestamp()) * 1000 AS BIGINT), $4
    WHERE NOT EXISTS (SELECT 1 FROM fence WHERE resource = 'leader' AND (term > $1 OR (term = $1 AND holder <> $2)))
    ON CONFLICT (resource) DO UPDATE SET term = excluded.term, holder = excluded.holder, url = excluded.url,
        raised_at_ms = excluded.raised_at_ms, cluster = excluded.cluster
    WHERE (fence.term < excluded.term OR (fence.term = excluded.term AND fence.holder = excluded.holder))
    AND COALESCE(fence.cluster, excluded.cluster) IN (excluded.cluster, $5)";

impl Store {
    /// Raises the fence to the token of a new leader. From then on, older leaders cannot write.
    ///
    /// A node must not act as leader before this returns. Repeating the call with the same token is harmless. The same
    /// transaction adds `mail` to the outbox, once for each term.
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`] if the fence has a higher term, or another holder in this term.
    /// [`DatabaseError::Foreign`] if the database belongs to another cluster.
    pub async fn promote(&self, leader: &Leader, mail: MailText) -> Result<(), DatabaseError> {
        self.raise_fence(leader, Some(mail), false).await
    }

    /// Does what [`Self::promote`] does, but does not wait for a frozen leader: on PostgreSQL, it ends idle transactions
    /// of Symphony that hold the fence.
    pub async fn take_over(&self, leader: &Leader, mail: impl Into<Option<MailText>>) -> Result<(), DatabaseError> {
        self.raise_fence(leader, mail.into(), true).await
    }

    /// Returns the name of the cluster that the database belongs to.
    pub async fn owner(&self) -> Result<Option<String>, DatabaseError> {
        let owner: Option<String> =
            self.read("SELECT cluster FROM fence WHERE resource = 'leader'", &[]).await?.value()?;
        Ok(owner.map(|owner| owner.rsplit_once('/').map_or(&*owner, |(name, _)| name).to_owned()))
    }

    /// Gives the database to the next cluster that promotes a leader. The term of the fence stays.
    pub async fn disown(&self) -> Result<(), DatabaseError> {
        self.read("UPDATE fence SET cluster = NULL WHERE resource = 'leader'", &[]).await.map(drop)
    }

    /// Returns the token at the fence, unless the database belongs to another cluster, or to none yet.
    pub async fn token_of_own_cluster(&self) -> Result<Option<Token>, DatabaseError> {
        let select = "SELECT term, holder FROM fence WHERE resource = 'leader' AND cluster = $1";
        self.read(select, &[&self.own_cluster()]).await?.first()
    }

    fn own_cluster(&self) -> String {
        format!("{}/{:08x}", self.cluster, self.origin)
    }

    /// Returns whether the owner is a `symphony serve` that has stopped. The demonstration never takes its database.
    async fn succeeds_serve(&self, session: &mut Session, owner: Option<&Owner>) -> Result<bool, DatabaseError> {
        if self.is_sqlite() || self.cluster == "dev" || owner.is_none_or(|owner| owner.cluster != SERVE_OWNER) {
            return Ok(false);
        }
        Ok(!session.run(TRY_LOCK, &[&SERVE_LOCK]).await?.is_empty())
    }

    async fn raise_fence(
        &self,
        Leader { token, url }: &Leader,
        mail: Option<MailText>,
        evicts: bool,
    ) -> Result<(), DatabaseError> {
        let mut session = self.transaction().await?;
        let own = self.own_cluster();
        let predecessor = other_cluster(&mut session, &own).await?;
        let succeeds_serve = self.succeeds_serve(&mut session, predecessor.as_ref()).await?;
        let yields = |owner: &Owner| {
            succeeds_serve && owner.cluster == SERVE_OWNER || owner.yields_to(&self.cluster, Term(token.term))
        };
        let may_own = predecessor.as_ref().is_none_or(yields);
        let waiter = Waiter::new(self, &mut session, evicts && may_own).await?;
        // A promotion that will be refused must not hold the leader's writes up.
        if let Some(stop_writes) = self.dialect.stop_writes
            && may_own
            && may_raise(&mut session, token).await?
        {
            waiter.clearing_the_way(session.run(stop_writes, &[])).await?;
        }
        let predecessor = predecessor.filter(yields).map_or_else(|| own.clone(), |owner| owner.cluster);
        let raise = session.run(RAISE, &[&token.term, &token.holder, url, &own, &predecessor]);
        if waiter.clearing_the_way(raise).await?.changed() != 1 {
            return Err(match other_cluster(&mut session, &own).await? {
                Some(owner) if !yields(&owner) => DatabaseError::Foreign(owner.cluster),
                _ => write::fenced(session).await?,
            });
        }
        let mut write = Write::begin(self, session, token).await?;
        if let Some(mail) = mail {
            outbox::insert(&mut write, &mail.with_key(format!("leader-{}", token.term)), &Envelope::default()).await?;
        }
        write.commit().await
    }
}

/// Returns whether the fence has an earlier term than `token`, or this very token.
async fn may_raise(session: &mut Session, token: &Token) -> Result<bool, DatabaseError> {
    let current = write::leader(session).await?;
    Ok(current.is_none_or(|current| current.token.term < token.term || current.token == *token))
}

/// The cluster that holds the fence.
#[derive(Deserialize)]
struct Owner {
    /// Its name, a slash, and the hash of its first members. Earlier versions wrote only the name.
    cluster: String,
    term: u64,
}

impl Owner {
    /// Returns whether a leader with another hash may take the database over.
    fn yields_to(&self, name: &str, term: Term) -> bool {
        let has_name = self.cluster.rsplit_once('/').is_some_and(|(own, _)| own == name);
        // Two dated recoveries may fall into the same billion. No elections make up for the time between them.
        let held = Term(self.term);
        let is_later = term.recoveries() > held.recoveries() || held >= DATED_TERM_MIN && term > held;
        self.cluster == name || has_name && is_later
    }
}

/// Returns the cluster that owns the database, if it is another one.
async fn other_cluster(session: &mut Session, own: &str) -> Result<Option<Owner>, DatabaseError> {
    session.run("SELECT cluster, term FROM fence WHERE resource = 'leader' AND cluster <> $1", &[&own]).await?.first()
}
