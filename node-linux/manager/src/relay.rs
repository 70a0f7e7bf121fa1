//! Passes the requests of scrapers from the queue on to the leader, so that a scraper needs no token and no address.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use symphony_client::WebClient;
use symphony_model::records::Leader;
use symphony_protocols::{
    broker::{
        Broker,
        request::{Ask, AskError},
    },
    http::ClientError,
};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::known_leader::Route;

/// Longest wait for another leader. The scraper waits a little longer for its answer.
const FAILOVER_WAIT: Duration = Duration::from_secs(2);

pub(crate) struct Relay {
    pub(crate) client: WebClient,
    pub(crate) route: Route,
}

impl Relay {
    /// Runs until `shutdown`.
    pub(crate) async fn run(self, broker: Arc<dyn Broker>, shutdown: CancellationToken) {
        if let Some(server) = broker.server() {
            shutdown.run_until_cancelled(server.answer(&self)).await;
        }
        shutdown.cancelled().await;
    }

    async fn pass_on(&self, request: Bytes) -> Result<Bytes, AskError> {
        let leader = self.route.current().ok_or_else(|| AskError::Unanswered("no web node leads".to_owned()))?;
        let answer = self.route.ask(&leader, self.client.work(&leader.url, leader.token.term, request)).await;
        let error = match answer {
            Ok(answer) => return Ok(answer),
            Err(error) => error,
        };
        match &error {
            // A web node that is starting lacks the route, too.
            ClientError::Refused { status: 404 | 405, .. } if self.still_leads(&leader).await => {
                return Err(AskError::Nobody("the leader is of an earlier release".to_owned()));
            }
            ClientError::NotLeader { leader: other, .. } => self.route.follow_node(other.clone()),
            _ => {}
        }
        self.route.doubt();
        Err(AskError::Unanswered(error.to_string()))
    }

    async fn still_leads(&self, leader: &Leader) -> bool {
        matches!(self.client.leader(&leader.url).await, Ok(Some(it)) if it.term == leader.token.term)
    }
}

impl Ask for Relay {
    fn ask(&self, request: Bytes) -> BoxFuture<'_, Result<Bytes, AskError>> {
        Box::pin(async move {
            let mut routes = self.route.subscribe();
            match self.pass_on(request.clone()).await {
                Err(AskError::Unanswered(_)) if timeout(FAILOVER_WAIT, routes.changed()).await.is_ok() => {
                    self.pass_on(request).await
                }
                answer => answer,
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{client, web::StandIn};

    #[tokio::test]
    async fn a_missing_route_means_an_earlier_release_only_while_the_node_leads() {
        let web = StandIn::start(1, []).await;
        let relay = Relay { client: client(), route: Route::new() };
        relay.route.offer(web.leader(1)).unwrap();
        assert!(matches!(relay.pass_on(Bytes::new()).await, Err(AskError::Nobody(_))));
        web.set(|script| script.term = 2);
        assert!(matches!(relay.pass_on(Bytes::new()).await, Err(AskError::Unanswered(_))));
    }
}
