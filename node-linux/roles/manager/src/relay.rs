//! Passes the requests of scrapers from the queue on to the leader, so that a scraper needs no token and no address.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use symphony_adapters::{
    broker::{
        Broker,
        request::{Ask, AskError},
    },
    http::ClientError,
};
use symphony_client::WebClient;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::known_leader::KnownLeader;

/// Longest wait for another leader. The scraper waits a little longer for its response.
const FAILOVER_WAIT: Duration = Duration::from_secs(2);

pub(crate) struct Relay {
    pub(crate) client: WebClient,
    pub(crate) known_leader: KnownLeader,
}

impl Relay {
    /// Runs until `shutdown`.
    pub(crate) async fn run(self, broker: Arc<dyn Broker>, shutdown: CancellationToken) {
        if let Some(server) = broker.server() {
            shutdown.run_until_cancelled(server.answer(&self)).await;
        }
        shutdown.cancelled().await;
    }

    async fn forward(&self, request: Bytes) -> Result<Bytes, AskError> {
        let leader = self.known_leader.current().ok_or_else(|| AskError::Unanswered("no web node leads".to_owned()))?;
        let response = self.known_leader.ask(&leader, self.client.work(&leader.url, leader.token.term, request)).await;
        let error = match response {
            Ok(response) => return Ok(response),
            Err(error) => error,
        };
        if let ClientError::NotLeader { leader: other, .. } = &error {
            self.known_leader.follow_node(other.clone());
        }
        self.known_leader.request_search();
        Err(AskError::Unanswered(error.to_string()))
    }
}

impl Ask for Relay {
    fn ask(&self, request: Bytes) -> BoxFuture<'_, Result<Bytes, AskError>> {
        Box::pin(async move {
            let mut leaders = self.known_leader.subscribe();
            match self.forward(request.clone()).await {
                Err(AskError::Unanswered(_)) if timeout(FAILOVER_WAIT, leaders.changed()).await.is_ok() => {
                    self.forward(request).await
                }
                response => response,
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{client, web::StandIn};

    #[tokio::test]
    async fn a_scraper_is_told_to_ask_again_if_the_node_answers_404() {
        let web = StandIn::start(1, []).await;
        let relay = Relay { client: client(), known_leader: KnownLeader::new() };
        relay.known_leader.offer(web.leader(1)).unwrap();
        assert!(matches!(relay.forward(Bytes::new()).await, Err(AskError::Unanswered(_))));
    }
}
