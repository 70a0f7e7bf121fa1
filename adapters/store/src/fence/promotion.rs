//! Promotion: a new leader raises the fence to its term, and every older leader is refused from then on.
//!
//! The fence also names the cluster that owns the database, because the terms of two clusters cannot be compared. Two clusters
//! can have the same name, so a web node also checks that the [holder](Store::holder) is its predecessor, or has gone.
//!
//! A *recovery* (`symphony member recover`) restarts a cluster that has lost its majority. The cluster keeps its name,
//! gets another origin, and jumps to a much higher term. It must be able to take over the database of its former self.

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    alert::Envelope,
    records::{Leader, MailText, Token},
};
use symphony_raft::Term;

use crate::fence::eviction::Waiter;
use crate::mails::outbox;
use crate::query::session::Session;
use crate::store::Store;
use crate::write::{self, Write};

/// The lock that `symphony serve` holds on a database in PostgreSQL while it runs.
pub const SERVE_LOCK: &str = "symphony.serve";

/// The [owner](Owner::cluster) that `symphony serve` writes into the fence. The cluster of `serve` always has the same name
/// and the same first member.
const SERVE_OWNER: &str = "serve/fb69b604";

/// Returns a row if no other process holds the lock `$1`, and takes the lock until the transaction ends.
const TRY_LOCK: &str = "SELECT 1::bigint WHERE pg_try_advisory_xact_lock(hashtextextended($1, 0))";

/// Terms from here on come from a recovery that took its term from the date, in microseconds since 1970.
const DATED_TERM_MIN: Term = Term(1_000_000_000_000_000);

/// Writes the term `$1`, the holder `$2` and the URL `$3` into the fence, for the cluster `$4`. Changes no row if the fence
/// has a later term, another holder in this term, or an owner other than `$4` and the former owner `$5`.
///
/// The term is compared twice. PostgreSQL waits for transactions that hold the row, and then checks the last WHERE against
/// the term that they left. On SQLite, the triggers would refuse even the attempt to insert a lower term, so NOT EXISTS
/// avoids that attempt.
const RAISE: &str = "
    INSERT INTO fence (resource, term, holder, url, raised_at_ms, cluster)
    SELECT 'leader', $1, $2, $3, CAST(EXTRACT(EPOCH FROM clock_timestamp()) * 1000 AS BIGINT), $4
    WHERE NOT EXISTS (SELECT 1 FROM fence WHERE resource = 'leader' AND (term > $1 OR (term = $1 AND holder <> $2)))
    ON CONFLICT (resource) DO UPDATE SET term = excluded.term, holder = excluded.holder, url = excluded.url,
        raised_at_ms = excluded.raised_at_ms, cluster = excluded.cluster
    WHERE (fence.term < excluded.term OR (fence.term = excluded.term AND fence.holder = excluded.holder))
    AND COALESCE(fence.cluster, excluded.cluster) IN (excluded.cluster, $5)";

/// What a promotion does about idle transactions that hold the fence, such as those of a frozen leader.
#[derive(Clone, Copy, PartialEq, Eq)]
enum IdleWriters {
    Await,
    Evict,
}

/// The leader from which a promotion takes the fence.
#[derive(Clone, Copy)]
enum Predecessor<'a> {
    Any,
    /// Only this one. None stands for a database that has had no leader.
    Only(Option<&'a Leader>),
}

impl Store {
    /// Raises the fence to the token of a new leader. From then on, older leaders cannot write.
    ///
    /// A node must not act as leader before this returns. Repeating the call with the same token is harmless. The same
    /// transaction adds `mail` to the outbox, once for each term.
    ///
    /// This waits for the transactions of a frozen leader. [`Self::take_over`] does not.
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`] if the fence has a higher term, or another holder in this term.
    /// [`DatabaseError::Foreign`] if the database belongs to another cluster.
    pub async fn promote(&self, leader: &Leader, mail: MailText) -> Result<(), DatabaseError> {
        self.raise_fence(leader, Some(mail), IdleWriters::Await, Predecessor::Any).await
    }

    /// Does what [`Self::promote`] does, but does not wait for a frozen leader: on PostgreSQL, it ends idle transactions
    /// of Symphony that hold the fence.
    pub async fn take_over(&self, leader: &Leader, mail: impl Into<Option<MailText>>) -> Result<(), DatabaseError> {
        self.raise_fence(leader, mail.into(), IdleWriters::Evict, Predecessor::Any).await
    }

    /// Does what [`Self::take_over`] does, but only while `predecessor` holds the fence. So of two clusters that find a
    /// database free at the same time, one gets it.
    ///
    /// # Errors
    /// Also [`DatabaseError::Fenced`] if the fence has another holder.
    pub async fn succeed(
        &self,
        predecessor: Option<&Leader>,
        leader: &Leader,
        mail: Option<MailText>,
    ) -> Result<(), DatabaseError> {
        self.raise_fence(leader, mail, IdleWriters::Evict, Predecessor::Only(predecessor)).await
    }

    /// Returns the name of the cluster that the database belongs to.
    pub async fn owner(&self) -> Result<Option<String>, DatabaseError> {
        let owner: Option<String> =
            self.read("SELECT cluster FROM fence WHERE resource = 'leader'", &[]).await?.value()?;
        Ok(owner.map(|owner| owner.rsplit_once('/').map_or(&*owner, |(name, _)| name).to_owned()))
    }

    /// Gives the database to the next cluster that promotes a leader. The term of the fence stays.
    pub async fn disown(&self) -> Result<(), DatabaseError> {
        self.write_unfenced("UPDATE fence SET cluster = NULL WHERE resource = 'leader'").await
    }

    /// Returns the token at the fence, unless the database belongs to another cluster, or to none yet.
    pub async fn token_of_own_cluster(&self) -> Result<Option<Token>, DatabaseError> {
        let select = "SELECT term, holder FROM fence WHERE resource = 'leader' AND cluster = $1";
        self.read(select, &[&self.own_cluster()]).await?.first()
    }

    /// Returns this cluster as the fence [names](Owner::cluster) it.
    fn own_cluster(&self) -> String {
        format!("{}/{:08x}", self.cluster, self.origin)
    }

    /// Returns whether `owner` may be this cluster, or this cluster before a recovery. It may be another one all the same.
    pub(super) fn passes_for(&self, owner: &Owner, term: Term) -> bool {
        // Only one `serve` runs on a database, because it holds a lock.
        let is_serve = owner.cluster == SERVE_OWNER;
        !is_serve && (owner.cluster == self.own_cluster() || owner.yields_to(&self.cluster, term))
    }

    /// Returns whether the owner is a `symphony serve` that has stopped, so that this cluster may take over its database.
    ///
    /// Only PostgreSQL has the lock that shows this. The demonstration `dev` never takes over the database of a `serve`.
    async fn succeeds_serve(&self, session: &mut Session, owner: Option<&Owner>) -> Result<bool, DatabaseError> {
        let is_owned_by_serve = owner.is_some_and(|owner| owner.cluster == SERVE_OWNER);
        if !is_owned_by_serve || self.is_sqlite() || self.cluster == "dev" {
            return Ok(false);
        }
        let locked = session.run(TRY_LOCK, &[&SERVE_LOCK]).await?;
        Ok(!locked.is_empty())
    }

    async fn raise_fence(
        &self,
        Leader { token, url }: &Leader,
        mail: Option<MailText>,
        idle_writers: IdleWriters,
        predecessor: Predecessor<'_>,
    ) -> Result<(), DatabaseError> {
        let mut session = self.transaction().await?;
        let own = self.own_cluster();

        // Decide whether this cluster may have the database.
        let other_owner = other_cluster(&mut session, &own).await?;
        let succeeds_serve = self.succeeds_serve(&mut session, other_owner.as_ref()).await?;
        let yields = |owner: &Owner| {
            (succeeds_serve && owner.cluster == SERVE_OWNER) || owner.yields_to(&self.cluster, Term(token.term))
        };
        let may_own = other_owner.as_ref().is_none_or(yields);

        // Wait for the writes in progress, and keep new ones out. A promotion that will be refused skips this, because it
        // must not delay the writes of the rightful leader.
        let evicts = may_own && idle_writers == IdleWriters::Evict;
        let waiter = Waiter::new(self, &mut session, evicts).await?;
        if let Some(stop_writes) = self.dialect.stop_writes
            && may_own
            && may_raise(&mut session, token).await?
        {
            waiter.clearing_the_way(session.run(stop_writes, &[])).await?;
        }

        // Promotions take turns from here on, so the holder stays until this one ends.
        if let Predecessor::Only(expected) = predecessor
            && write::leader(&mut session).await?.as_ref() != expected
        {
            return Err(write::fenced(session).await?);
        }

        // The statement checks term and owner itself, because another promotion may have come first.
        let former_owner = other_owner.filter(yields).map_or_else(|| own.clone(), |owner| owner.cluster);
        let raise = session.run(RAISE, &[&token.term, &token.holder, url, &own, &former_owner]);
        let is_raised = waiter.clearing_the_way(raise).await?.changed() == 1;
        if !is_raised {
            return Err(match other_cluster(&mut session, &own).await? {
                Some(owner) if !yields(&owner) => DatabaseError::Foreign(owner.cluster),
                _ => write::fenced(session).await?,
            });
        }

        let mut write = Write::begin(self, session, token).await?;
        if let Some(mail) = mail {
            let mail = mail.with_key(format!("leader-{}", token.term));
            outbox::insert(&mut write, &mail, &Envelope::default()).await?;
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
pub(super) struct Owner {
    /// The cluster's name, a slash, and its origin: the hash of its first members. Earlier versions wrote only the name.
    pub(super) cluster: String,
    pub(super) term: u64,
}

impl Owner {
    /// Returns whether a cluster with this `name` and another origin may take the database over in `term`.
    ///
    /// Only a recovery of the owner may: it has the same name, and a term from a later recovery.
    fn yields_to(&self, name: &str, term: Term) -> bool {
        // An earlier version has written no origin, so the name decides.
        if self.cluster == name {
            return true;
        }
        let has_same_name = self.cluster.rsplit_once('/').is_some_and(|(owner_name, _)| owner_name == name);

        // A recovery jumps at least to the next billion above the terms that its node knows, so it usually shows as a
        // later billion. A node that has missed a recovery relies on the date in microseconds, and two dates that are
        // minutes apart may lie in the same billion. So above a term from a date, any higher term counts. The owner's
        // elections raise its term far more slowly than the date rises, so a later recovery has the higher term.
        let fence_term = Term(self.term);
        let is_later_billion = term.recoveries() > fence_term.recoveries();
        let is_later_date = fence_term >= DATED_TERM_MIN && term > fence_term;
        has_same_name && (is_later_billion || is_later_date)
    }
}

/// Returns the cluster that owns the database, if it is another one.
async fn other_cluster(session: &mut Session, own: &str) -> Result<Option<Owner>, DatabaseError> {
    session.run("SELECT cluster, term FROM fence WHERE resource = 'leader' AND cluster <> $1", &[&own]).await?.first()
}
