//! Section `[node]`: the election.

use std::{net::SocketAddr, path::PathBuf, time::Duration};

use serde::{Deserialize, Serialize};

use super::any;

/// Election.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Node {
    /// Id of this node among the members.
    pub id: u16,
    /// Name of the cluster. Datagrams of other clusters are refused.
    pub cluster: String,
    /// UDP address to listen on.
    pub listen: SocketAddr,
    /// File of the persistent state (term, vote, boot).
    pub state: PathBuf,
    /// File of the cluster's keys, which is the same for all members (`symphony key gen`).
    pub keys: PathBuf,
    /// Members that the cluster begins with, including this node. Later changes are made with `symphony member`.
    pub members: Vec<Member>,
    /// Base URL, or `host:port` of the HTTP interface, of a member of a running cluster to join.
    pub join: Option<String>,
    /// `host:port` at which the others reach this node's UDP socket. With it, the node needs no `id`, and adds itself
    /// to a running cluster.
    pub address: Option<String>,
    /// Time between heartbeats; at most half of `election_timeout_min`.
    #[serde(with = "crate::duration")]
    pub heartbeat: Duration,
    /// Shortest wait for a heartbeat before a new election.
    #[serde(with = "crate::duration")]
    pub election_timeout_min: Duration,
    /// Longest wait for a heartbeat before a new election; longer than the shortest by at least a heartbeat.
    #[serde(with = "crate::duration")]
    pub election_timeout_max: Duration,
    /// Program that the role `node` runs on every change of leadership, with the new state in its environment.
    pub hook: Option<PathBuf>,
    /// HTTP address of health and metrics (role `node`).
    pub operations: SocketAddr,
}

impl Node {
    /// Returns whether this node asks other members before its first start.
    #[doc(hidden)]
    pub fn may_join(&self) -> bool {
        self.join.is_some() || self.address.is_some()
    }
}

impl Default for Node {
    fn default() -> Self {
        Self {
            id: 1,
            cluster: "symphony".into(),
            listen: any(7400),
            state: "symphony-data/node.state".into(),
            keys: "symphony-data/cluster.keys".into(),
            members: Vec::new(),
            join: None,
            address: None,
            heartbeat: Duration::from_millis(50),
            election_timeout_min: Duration::from_millis(250),
            election_timeout_max: Duration::from_millis(500),
            hook: None,
            operations: any(8090),
        }
    }
}

/// A member of the election.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Member {
    /// Unique id, from 1.
    pub id: u16,
    /// `host:port` of its UDP socket.
    pub address: String,
    /// Base URL of its HTTP interface; by default, its host with the port of this node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// Kind; by default a voter.
    #[serde(default)]
    pub kind: MemberKind,
    /// The member with the highest priority leads; by default 0.
    #[serde(default)]
    pub priority: u8,
}

/// Kind of a member.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum MemberKind {
    /// Votes and can lead.
    #[default]
    Voter,
    /// Votes, but never leads.
    Witness,
    /// Follows the leader, but never votes.
    Observer,
}
