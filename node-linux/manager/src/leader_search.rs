//! Finds a leader that has not announced itself: reads the fence, and then asks the web nodes.

use std::time::Duration;

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use symphony_client::WebClient;
use symphony_protocols::{backoff::Backoff, http::Dependency};
use symphony_store::Store;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::known_leader::Route;

/// Longest request to the database.
const DATABASE_TIMEOUT: Duration = Duration::from_secs(3);
/// Backoff between searches while no leader is known, or it does not act as one.
const SEARCH_BACKOFF_MIN: Duration = Duration::from_millis(100);
const SEARCH_BACKOFF_MAX: Duration = Duration::from_secs(2);
/// Time between searches while a leader is known, in case an announcement was lost.
const CALM: Duration = Duration::from_secs(15);

/// Keeps the route up to date.
pub(crate) struct Finder {
    pub(crate) route: Route,
    pub(crate) database: Store,
    pub(crate) client: WebClient,
    /// Base URLs of the web nodes.
    pub(crate) web: Vec<String>,
    pub(crate) health: Dependency,
}

impl Finder {
    /// Searches at the start, when the route is in doubt, and from time to time, until `shutdown`.
    pub(crate) async fn run(self, shutdown: CancellationToken) {
        let mut backoff = Backoff::new(SEARCH_BACKOFF_MIN, SEARCH_BACKOFF_MAX);
        let mut routes = self.route.subscribe();
        loop {
            tokio::select! {
                () = shutdown.cancelled() => return,
                () = self.look() => {}
            }
            if routes.has_changed().unwrap_or(false) {
                routes.mark_unchanged();
                backoff.reset();
                self.health.up();
            } else if self.route.current().is_none() {
                self.health.down("no leader is known");
            }
            // Every failed request causes a doubt, so limit the number of searches.
            let pause = backoff.next_wait();
            tokio::select! {
                () = shutdown.cancelled() => return,
                () = sleep(pause) => {}
            }
            if self.route.current().is_none() {
                continue;
            }
            tokio::select! {
                () = shutdown.cancelled() => return,
                () = self.route.doubted() => {}
                _ = routes.changed() => self.health.up(),
                () = sleep(CALM) => backoff.reset(),
            }
        }
    }

    /// Searches once: reads the fence, and asks the web nodes if it has not changed.
    async fn look(&self) {
        let before = self.route.current();
        match timeout(DATABASE_TIMEOUT, self.database.leader()).await {
            Ok(Ok(leader)) => self.route.follow_fence(leader),
            Ok(Err(error)) => tracing::debug!(%error, "cannot read the fence"),
            Err(_) => tracing::debug!("cannot read the fence: the database does not answer"),
        }
        if self.route.current() != before {
            return;
        }
        let mut answers: FuturesUnordered<_> = self.web.iter().map(|url| self.client.leader(url)).collect();
        // A node that is frozen or gone must not delay the news of its successor.
        while self.route.current() == before
            && let Some(answer) = answers.next().await
        {
            self.route.follow_node(answer.ok().flatten());
        }
    }
}
