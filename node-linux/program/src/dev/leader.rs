//! The scraper's way to the leader. The queue is a file, which carries no requests.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use symphony_client::WebClient;
use symphony_protocols::broker::request::{Ask, AskError};

use super::nodes::Nodes;

pub(super) struct OwnLeader {
    pub(super) nodes: Arc<Nodes>,
    pub(super) client: WebClient,
}

impl Ask for OwnLeader {
    fn ask(&self, request: Bytes) -> BoxFuture<'_, Result<Bytes, AskError>> {
        Box::pin(async move {
            let leader = self.nodes.leader().and_then(|leader| Some((self.nodes.url(leader.id.0)?, leader.term)));
            let (url, term) = leader.ok_or_else(|| AskError::Unanswered("no web node leads".to_owned()))?;
            self.client.work(&url, term, request).await.map_err(|error| AskError::Unanswered(error.to_string()))
        })
    }
}
