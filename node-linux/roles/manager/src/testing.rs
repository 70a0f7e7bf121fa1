//! Helpers for the tests of the manager.

pub(super) mod broker;
pub(super) mod web;

use std::time::Duration;

use symphony_adapters::{
    driver::Status,
    http::Bearer,
    lease::{BootTime, Lease},
    tls::Tls,
};
use symphony_client::WebClient;
use symphony_model::records::Leader;
use symphony_raft::{DocumentVersion, Member, NodeId, Role};

/// API token of the tests.
pub(crate) fn bearer() -> Bearer {
    Bearer::new("token-of-the-tests").unwrap()
}

/// Returns a client with the token.
pub(crate) fn client() -> WebClient {
    WebClient::new(&Tls::new(None).unwrap(), Some(bearer())).unwrap()
}

/// Returns the status of node 1 while it follows `leader`.
pub(crate) fn follower_status(leader: Option<&Leader>) -> Status {
    let term = leader.map_or(0, |leader| leader.token.term);
    let leader = leader.map(|leader| NodeId(leader.token.holder));
    Status { role: Role::Follower, leader, lease: None, ..leader_status(term) }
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
        members: vec![Member::voter(1)],
        value: Vec::new(),
        store_error: None,
        alarms: Vec::new(),
        document: DocumentVersion::FIRST,
    }
}
