//! Asks the leader: through the queue, where managers pass requests on, or within one process.
//!
//! Requests travel through the queue, with RabbitMQ's direct reply-to, so a scraper needs no API token. They have a
//! queue of their own, because behind a backlog of items they would wait until every lease had expired. A run cannot be
//! a message that stays unacknowledged until the run ends: 10,000 pages at one a second take 2.8 hours, and RabbitMQ
//! allows 30 minutes.

use std::{sync::Arc, time::Duration};

use symphony_adapters::broker::{
    Broker,
    request::{Ask, AskError},
};
use symphony_model::work::{WorkAnswer, WorkRequest};
use tokio::time::{Instant, timeout};

/// Longest wait for a response, unless the leader has been slow.
pub(crate) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);
/// Longest wait for any response. After 10 s without a poll, the leader would begin its schedule again.
const RESPONSE_TIMEOUT_MAX: Duration = Duration::from_secs(9);

/// Returns the timeout of a request that follows one which has taken `previous`, with or without a response.
///
/// The leader also works on the requests that nobody waits for any more. With a fixed timeout, a slow leader would get
/// new ones faster than it finishes them, and no response would ever be in time.
pub(crate) fn timeout_after(previous: Duration) -> Duration {
    Duration::from_secs(previous.saturating_mul(3).as_secs()).clamp(RESPONSE_TIMEOUT, RESPONSE_TIMEOUT_MAX)
}

/// A scraper's way to the leader. Cheap to clone.
#[derive(Clone)]
pub enum Leader {
    /// Requests travel through the server of this queue.
    Queue(Arc<dyn Broker>),
    /// The leader is in this process, and has no other scraper.
    InProcess(Arc<dyn Ask>),
}

impl Leader {
    /// Sends one of a series of requests, and sets `limit` for the next one.
    pub(crate) async fn ask_in_series(
        &self,
        request: &WorkRequest,
        limit: &mut Duration,
    ) -> Result<WorkAnswer, AskError> {
        let sent_at = Instant::now();
        let response = self.ask(request, *limit).await;
        *limit = timeout_after(sent_at.elapsed());
        response
    }

    /// Sends a request once.
    pub(crate) async fn ask(&self, request: &WorkRequest, limit: Duration) -> Result<WorkAnswer, AskError> {
        let request = serde_json::to_vec(request).unwrap_or_default().into();
        let response = match self {
            Self::Queue(broker) => match broker.server() {
                Some(server) => server.ask(request, limit).await,
                None => Err(AskError::Nobody("the queue is a file, which carries no requests".to_owned())),
            },
            Self::InProcess(leader) => {
                let late = |_| Err(AskError::Unanswered("no answer in time".to_owned()));
                timeout(limit, leader.ask(request)).await.unwrap_or_else(late)
            }
        };
        serde_json::from_slice(&response?).map_err(|error| AskError::Unanswered(format!("an unknown answer: {error}")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timeout_follows_the_previous_request_within_its_bounds() {
        let after = |ms| timeout_after(Duration::from_millis(ms));
        assert_eq!([0, 900, 1500, 3000, 3_600_000].map(after), [3, 3, 4, 9, 9].map(Duration::from_secs));
    }
}
