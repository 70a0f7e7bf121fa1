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
use tokio::time::timeout;

/// A scraper's way to the leader. Cheap to clone.
#[derive(Clone)]
pub enum Leader {
    /// Requests travel through the server of this queue.
    Queue(Arc<dyn Broker>),
    /// The leader is in this process, and has no other scraper.
    InProcess(Arc<dyn Ask>),
}

impl Leader {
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
