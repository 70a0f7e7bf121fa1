//! Announces the leader to the managers.

use std::time::Duration;

use futures_util::future::join_all;
use symphony_adapters::backoff::Backoff;
use symphony_client::WebClient;
use symphony_model::api::LeaderInfo;
use tokio::time::sleep;
use tracing::{info, warn};

/// Time between announcements. They are repeated because a manager that restarts has forgotten the leader.
const AGAIN_AFTER: Duration = Duration::from_secs(5);
/// Backoff after a failed announcement.
const RETRY_MIN: Duration = Duration::from_millis(100);
const RETRY_MAX: Duration = Duration::from_secs(5);

/// Announces a leader to every manager.
pub(super) struct Announcer {
    pub(super) managers: Vec<String>,
    pub(super) client: WebClient,
}

impl Announcer {
    /// Repeats the announcement until dropped.
    pub(super) async fn repeat(&self, leader: &LeaderInfo) {
        join_all(self.managers.iter().map(|manager| self.repeat_to(manager, leader))).await;
    }

    async fn repeat_to(&self, manager: &str, leader: &LeaderInfo) {
        let mut backoff = Backoff::new(RETRY_MIN, RETRY_MAX);
        // Log changes only.
        let mut was_heard = None;
        loop {
            let result = self.client.announce(manager, leader).await;
            if was_heard != Some(result.is_ok()) {
                match &result {
                    Ok(()) => info!(manager, term = leader.term, "manager knows the leader"),
                    Err(error) => warn!(manager, term = leader.term, %error, "manager does not know the leader yet"),
                }
            }
            was_heard = Some(result.is_ok());
            if result.is_ok() {
                backoff.reset();
                sleep(AGAIN_AFTER).await;
            } else {
                sleep(backoff.next_wait()).await;
            }
        }
    }
}
