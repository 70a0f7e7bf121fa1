//! Section `[node]`: the election.

use std::{
    net::{IpAddr, SocketAddr},
    path::PathBuf,
    time::Duration,
};

use serde::{Deserialize, Serialize};

use super::{FloatingAddress, any};

/// Election, and the program that runs on the leader.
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
    /// Time from SIGTERM to SIGKILL for the program of `exec`, as long as the lease is renewed.
    #[serde(with = "crate::duration")]
    pub stop_timeout: Duration,
    /// A shell command that must exit with 0, or an HTTP URL that must answer with 2xx.
    pub check: Option<String>,
    /// What the check tests.
    pub check_scope: CheckScope,
    /// Time from the end of a check to the start of the next.
    #[serde(with = "crate::duration")]
    pub check_interval: Duration,
    /// Time after which a check has failed.
    #[serde(with = "crate::duration")]
    pub check_timeout: Duration,
    /// Failures in a row that make the node unhealthy.
    pub check_failures: u16,
    /// Passes in a row that make it healthy again.
    pub check_passes: u16,
    /// Time to pass the check after the start of the program, or else of the leadership.
    #[serde(with = "crate::duration")]
    pub check_grace: Duration,
    /// Addresses that only the leader has.
    pub floating: Vec<FloatingAddress>,
    /// Machines that the leader must reach on the network of those addresses, if any voter does.
    pub floating_neighbours: Vec<IpAddr>,
    /// Keeps IPv4 addresses off their interface, where clients can reach them on `lo`.
    pub floating_only_on_loopback: bool,
}

impl Node {
    /// Largest drift between the clocks of two machines, in percent. Crystals are a thousand times more accurate.
    pub const CLOCK_DRIFT_MAX_PERCENT: u8 = 1;

    /// Returns whether this node asks other members before its first start.
    pub fn may_join(&self) -> bool {
        self.join.is_some() || self.address.is_some()
    }

    /// Returns this node's entry in `node.members`. With `node.join`, only `node.address` can select one.
    pub fn listed_self(&self) -> Option<&Member> {
        self.members.iter().find(|member| match &self.address {
            Some(address) => member.address == *address,
            None => member.id == self.id && self.join.is_none(),
        })
    }

    /// Returns the check if it is a URL.
    #[must_use]
    pub fn check_url(&self) -> Option<&str> {
        let is_scheme = |text: &str| text.chars().all(|letter| letter.is_ascii_alphabetic());
        self.check.as_deref().map(str::trim).filter(|check| check.split_once("://").is_some_and(|url| is_scheme(url.0)))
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
            stop_timeout: Duration::from_secs(30),
            check: None,
            check_scope: CheckScope::Node,
            check_interval: Duration::from_secs(1),
            check_timeout: Duration::from_secs(2),
            check_failures: 3,
            check_passes: 2,
            check_grace: Duration::from_secs(30),
            floating: Vec::new(),
            floating_neighbours: Vec::new(),
            floating_only_on_loopback: false,
        }
    }
}

/// What `node.check` tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum CheckScope {
    /// Whether this node could lead. The check runs all the time.
    Node,
    /// Whether the program of `exec` works. The check runs only while the program does.
    Program,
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
