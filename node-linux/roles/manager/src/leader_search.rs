//! Finds a leader that has not announced itself: reads the fence, and then asks the web nodes.

use std::time::Duration;

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use symphony_adapters::{backoff::Backoff, http::Dependency};
use symphony_client::WebClient;
use symphony_store::Store;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::known_leader::KnownLeader;

/// Longest request to the database.
const DATABASE_TIMEOUT: Duration = Duration::from_secs(3);
/// Backoff between searches while no leader is known, or the known one fails.
const SEARCH_BACKOFF_MIN: Duration = Duration::from_millis(100);
const SEARCH_BACKOFF_MAX: Duration = Duration::from_secs(2);
/// Time between searches while a leader is known, in case an announcement was lost.
const IDLE_INTERVAL: Duration = Duration::from_secs(15);

/// Keeps the known leader up to date.
pub(crate) struct LeaderSearch {
    pub(crate) known_leader: KnownLeader,
    pub(crate) database: Store,
    pub(crate) client: WebClient,
    /// Base URLs of the web nodes.
    pub(crate) web: Vec<String>,
    /// The dependency `leader` in this manager's health.
    pub(crate) health: Dependency,
}

impl LeaderSearch {
    /// Searches at the start, on request, and from time to time, until `shutdown`.
    pub(crate) async fn run(self, shutdown: CancellationToken) {
        let mut backoff = Backoff::new(SEARCH_BACKOFF_MIN, SEARCH_BACKOFF_MAX);
        let mut leaders = self.known_leader.subscribe();
        loop {
            tokio::select! {
                () = shutdown.cancelled() => return,
                () = self.search() => {}
            }

            if leaders.has_changed().unwrap_or(false) {
                leaders.mark_unchanged();
                backoff.reset();
                self.health.up();
            } else if self.known_leader.current().is_none() {
                self.health.down("no leader is known");
            }

            // Every failed request to the leader asks for a search. This pause limits the number of searches.
            let pause = backoff.next_wait();
            tokio::select! {
                () = shutdown.cancelled() => return,
                () = sleep(pause) => {}
            }

            // Without a leader, the search goes on at once. With one, the next search needs a cause.
            if self.known_leader.current().is_none() {
                continue;
            }
            tokio::select! {
                () = shutdown.cancelled() => return,
                () = self.known_leader.search_requested() => {}
                _ = leaders.changed() => self.health.up(),
                () = sleep(IDLE_INTERVAL) => backoff.reset(),
            }
        }
    }

    /// Searches once: reads the fence, and asks the web nodes unless the fence names a new leader.
    async fn search(&self) {
        let before = self.known_leader.current();
        match timeout(DATABASE_TIMEOUT, self.database.leader()).await {
            Ok(Ok(leader)) => self.known_leader.follow_fence(leader),
            Ok(Err(error)) => tracing::debug!(%error, "cannot read the fence"),
            Err(_) => tracing::debug!("cannot read the fence: the database does not answer"),
        }
        if self.known_leader.current() != before {
            return;
        }

        let mut responses: FuturesUnordered<_> = self.web.iter().map(|url| self.client.leader(url)).collect();
        // All nodes are asked at once, and the first answer that changes the known leader ends the search. So a node
        // that is frozen or gone does not delay the discovery of its successor.
        while self.known_leader.current() == before
            && let Some(response) = responses.next().await
        {
            self.known_leader.follow_node(response.ok().flatten());
        }
    }
}
