//! Helpers for the tests of the manager.

pub(super) mod broker;
pub(super) mod web;

use std::time::Duration;

use symphony_client::WebClient;
use symphony_protocols::{
    driver::Status,
    http::Bearer,
    lease::{BootTime, Lease},
};
use symphony_raft::{DocumentVersion, NodeId, Role};
use tokio::time::{Instant, sleep};

/// API token of the tests.
pub(crate) fn bearer() -> Bearer {
    Bearer::new("token-of-the-tests").unwrap()
}

/// Returns a client with the token.
pub(crate) fn client() -> WebClient {
    WebClient::new(bearer()).unwrap()
}

/// The time limit for an expected event, long enough for a busy machine.
const PATIENCE: Duration = Duration::from_secs(180);

/// Waits until a condition is true.
pub(crate) async fn eventually(condition: impl AsyncFn() -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !condition().await {
        assert!(Instant::now() < deadline, "the condition is not true within {PATIENCE:?}");
        sleep(Duration::from_millis(5)).await;
    }
}

/// Returns the status of node 1 while it leads `term`, as its election would report it.
pub(crate) fn leader_status(term: u64) -> Status {
    Status {
        id: NodeId(1),
        term,
        role: Role::Leader,
        leader: Some(NodeId(1)),
        lease: Some(Lease::new(BootTime::now(), Duration::from_secs(3600))),
        reason: String::new(),
        elected_at: None,
        members: Vec::new(),
        value: Vec::new(),
        store_error: None,
        alarms: Vec::new(),
        document: DocumentVersion::FIRST,
    }
}
