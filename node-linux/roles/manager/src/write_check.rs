//! Tells why a message was not stored: because nothing can be stored now, or because of that message.
//!
//! A locked row of `items` holds back only that item, until `manager.prefetch` messages wait, and gives 503 by HTTP.
//! The leader's trial write fires the user's triggers, whose sequences can get gaps.

use std::time::Duration;

use symphony_client::WebClient;
use symphony_faults::STORAGE;
use symphony_model::records::Leader;
use symphony_store::{DatabaseError, Store};
use tokio::time::timeout;

use crate::known_leader::KnownLeader;

/// Longest time for an empty transaction of a database that works.
const WRITE_TIMEOUT: Duration = Duration::from_secs(5);

/// Checks whether anything can be stored now. Cheap to clone.
#[derive(Clone)]
pub(crate) struct WriteCheck {
    pub(crate) client: WebClient,
    pub(crate) known_leader: KnownLeader,
    /// Without a database, only the leader's readiness is checked.
    pub(crate) database: Option<Store>,
}

impl WriteCheck {
    /// Returns whether there is a leader that is ready.
    pub(crate) async fn has_ready_leader(&self) -> bool {
        let Some(leader) = self.known_leader.current() else { return false };
        self.is_ready(&leader).await
    }

    /// Returns whether there is a leader that is ready, and the database commits.
    pub(crate) async fn passes(&self) -> bool {
        self.has_ready_leader().await && self.commits().await
    }

    /// Returns whether the node still leads this term and is ready.
    pub(crate) async fn is_ready(&self, leader: &Leader) -> bool {
        let info = self.known_leader.ask(leader, self.client.leader(&leader.url)).await;
        matches!(info, Ok(Some(info)) if info.term == leader.token.term)
            && self.known_leader.ask(leader, self.client.readiness(&leader.url)).await.is_ok()
    }

    /// Returns whether the leader knows that any message would fail now, as on a full disk or beside a locked table.
    pub(crate) async fn fails_for_all(&self, leader: &Leader) -> bool {
        let health = self.known_leader.ask(leader, self.client.health(&leader.url)).await;
        health.is_ok_and(|health| health.error_of(STORAGE).is_some())
    }

    /// Returns whether the database commits a transaction that locks the fence. The readiness of a leader lags behind
    /// its database. Call this only while the leader is ready: each commit that stalls occupies a connection.
    async fn commits(&self) -> bool {
        let Some(database) = &self.database else { return true };
        // Keeping no letters is an empty transaction. A refusal by the fence also shows that the database works.
        matches!(timeout(WRITE_TIMEOUT, database.keep_letters(&[])).await, Ok(Ok(()) | Err(DatabaseError::Fenced(_))))
    }
}
