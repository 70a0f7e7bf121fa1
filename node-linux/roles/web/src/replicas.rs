//! Keeps the leader's [`Roster`], and the list of replicas in the database.
//!
//! A *replica* is a manager or a scraper. The roster, in memory, has the times at which the leader has heard each. A replica
//! that is stopped on purpose says *goodbye*, so that it does not count as lost.

use std::sync::{Arc, Mutex, PoisonError};

use symphony_adapters::unix_time::now_ms;
use symphony_faults::{
    Observation,
    replicas::{Replica, ReplicaRole, Roster},
};
use symphony_model::records::Token;
use symphony_store::{DatabaseError, Store};
use tokio::time::Instant;

/// The name under which the database keeps the list.
const PREFERENCE: &str = "replicas";

/// The managers and scrapers that this node has heard while it leads. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct Replicas {
    roster: Arc<Mutex<Option<TermRoster>>>,
    /// Held from reading the list until writing it.
    list_lock: Arc<tokio::sync::Mutex<()>>,
}

struct TermRoster {
    term: u64,
    roster: Roster,
}

impl Replicas {
    /// See [`Roster::hear`].
    pub(crate) fn hear(&self, token: &Token, role: ReplicaRole, id: &str, label: Option<&str>) {
        self.with_roster(token, |roster, now| roster.hear(role, id, label, now));
    }

    /// Stores a goodbye at once, because this node may be the next to be stopped.
    pub(crate) async fn hear_goodbye(&self, database: &Store, token: &Token, role: ReplicaRole, id: &str) {
        self.with_roster(token, |roster, now| roster.hear_goodbye(role, id, now));
        // After a failure, the next observation stores it.
        if let Err(error) = self.edit_list(database, token, Roster::update).await {
            tracing::debug!(%error, "cannot store the goodbye of a replica yet");
        }
    }

    /// Updates the list, and adds the faults of lost replicas.
    pub(crate) async fn observe(
        &self,
        database: &Store,
        token: &Token,
        seen: &mut Observation,
    ) -> Result<(), DatabaseError> {
        let edit = |roster: &mut Roster, listed: &mut Vec<Replica>, now| {
            roster.update(listed, now);
            roster.observe(listed, seen, now, now_ms());
        };
        self.edit_list(database, token, edit).await
    }

    /// See [`Roster::forget_lost`].
    pub(crate) async fn forget_lost(&self, database: &Store, token: &Token) -> Result<(), DatabaseError> {
        self.edit_list(database, token, |roster, listed, now| roster.forget_lost(listed, now)).await
    }

    async fn edit_list(
        &self,
        database: &Store,
        token: &Token,
        edit: impl FnOnce(&mut Roster, &mut Vec<Replica>, Instant),
    ) -> Result<(), DatabaseError> {
        let _lock = self.list_lock.lock().await;
        let before: Vec<Replica> = database.preference(PREFERENCE).await?.unwrap_or_default();

        let mut listed = before.clone();
        self.with_roster(token, |roster, now| edit(roster, &mut listed, now));
        if listed == before {
            return Ok(());
        }
        database.set_preference(token, PREFERENCE, &listed).await
    }

    /// Each term has a new roster, because this node has heard nobody while it followed.
    fn with_roster(&self, token: &Token, action: impl FnOnce(&mut Roster, Instant)) {
        let mut current = self.roster.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Instant::now();
        current.take_if(|current| current.term != token.term);
        let current = current.get_or_insert_with(|| TermRoster { term: token.term, roster: Roster::new(now) });
        action(&mut current.roster, now);
    }
}
