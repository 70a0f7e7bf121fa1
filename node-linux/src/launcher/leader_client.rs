//! Sends the scraper's requests to the leader over HTTP. In a cluster they go through RabbitMQ, but a queue in SQLite
//! carries no requests.

use bytes::Bytes;
use futures_util::future::BoxFuture;
use symphony_adapters::broker::request::{Ask, AskError};
use symphony_client::WebClient;

/// The web node that leads at this moment.
pub(crate) struct CurrentLeader {
    pub(crate) url: String,
    pub(crate) term: u64,
}

/// A client that looks up the leader before each request.
pub(crate) struct LeaderClient {
    pub(crate) client: WebClient,
    pub(crate) find_leader: Box<dyn Fn() -> Option<CurrentLeader> + Send + Sync>,
}

impl Ask for LeaderClient {
    fn ask(&self, request: Bytes) -> BoxFuture<'_, Result<Bytes, AskError>> {
        Box::pin(async move {
            let leader = (self.find_leader)().ok_or_else(|| AskError::Unanswered("no web node leads".to_owned()))?;
            let response = self.client.work(&leader.url, leader.term, request).await;
            response.map_err(|error| AskError::Unanswered(error.to_string()))
        })
    }
}
