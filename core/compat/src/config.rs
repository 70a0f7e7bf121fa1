//! The configuration of a node: members, timing and keys.

use embassy_time::Duration;
use heapless::Vec;
use serde::{Deserialize, Serialize};
use symphony_raft::{self as raft, ClusterId, ConfigError, KeyRing, MEMBERS_MAX, MemberKind, NodeId};

use crate::time;

/// What a member does in elections.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum Suffrage {
    /// Votes, and may become leader.
    Voter,
    /// Votes, and never becomes leader.
    Witness,
    /// Learns who leads, and never votes.
    Observer,
}

/// A member of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Member {
    /// The member's identity.
    pub id: NodeId,
    /// What it does in elections.
    pub suffrage: Suffrage,
    /// A leader hands its leadership over to a healthy voter with a higher priority.
    pub priority: u8,
}

impl Member {
    /// Returns a voter with priority 0.
    #[must_use]
    pub const fn voter(id: u16) -> Self {
        Self { id: NodeId(id), suffrage: Suffrage::Voter, priority: 0 }
    }

    /// Returns a witness.
    #[must_use]
    pub const fn witness(id: u16) -> Self {
        Self { id: NodeId(id), suffrage: Suffrage::Witness, priority: 0 }
    }

    /// Returns an observer.
    #[must_use]
    pub const fn observer(id: u16) -> Self {
        Self { id: NodeId(id), suffrage: Suffrage::Observer, priority: 0 }
    }

    /// Returns the member with another priority.
    #[must_use]
    pub const fn with_priority(self, priority: u8) -> Self {
        Self { priority, ..self }
    }
}

impl From<Member> for raft::Member {
    fn from(Member { id, suffrage, priority }: Member) -> Self {
        let kind = match suffrage {
            Suffrage::Voter => MemberKind::Voter,
            Suffrage::Witness => MemberKind::Witness,
            Suffrage::Observer => MemberKind::Observer,
        };
        Self { id, kind, priority }
    }
}

/// The timing of elections: see [`symphony_raft::Timing`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Timing {
    /// The time between two heartbeats of a leader: at most half the shortest election timeout.
    pub heartbeat_interval: Duration,
    /// The shortest wait for a heartbeat before an election.
    pub election_timeout_min: Duration,
    /// The longest wait for a heartbeat before an election.
    pub election_timeout_max: Duration,
    /// How much faster or slower than true time any member's clock may run, in per cent, below 50.
    pub clock_drift_max_percent: u8,
}

impl Timing {
    /// For a local network: heartbeats every 50 ms, elections after 150 to 300 ms, clock drift of 1 per cent.
    pub const LOCAL: Self = Self {
        heartbeat_interval: Duration::from_millis(50),
        election_timeout_min: Duration::from_millis(150),
        election_timeout_max: Duration::from_millis(300),
        clock_drift_max_percent: 1,
    };
}

impl From<Timing> for raft::Timing {
    fn from(timing: Timing) -> Self {
        Self {
            heartbeat_interval: time::to_duration(timing.heartbeat_interval),
            election_timeout_min: time::to_duration(timing.election_timeout_min),
            election_timeout_max: time::to_duration(timing.election_timeout_max),
            clock_drift_max_percent: timing.clock_drift_max_percent,
        }
    }
}

/// The configuration of a node, checked. `PEERS_MAX` is the room for other members, below [`MEMBERS_MAX`].
#[derive(Clone, Debug)]
pub struct Config<const PEERS_MAX: usize> {
    checked: raft::Config<PEERS_MAX>,
    peers: Vec<Member, PEERS_MAX>,
}

impl<const PEERS_MAX: usize> Config<PEERS_MAX> {
    /// Checks and returns a configuration. `members` includes this node, `id`, and must be the same on all members.
    /// Draw a new `seed` at every start. It is not a secret.
    ///
    /// # Errors
    /// [`ConfigError`]: the first mistake found.
    pub fn new(
        cluster: ClusterId,
        id: NodeId,
        members: &[Member],
        timing: Timing,
        keys: KeyRing,
        seed: u64,
    ) -> Result<Self, ConfigError> {
        let mut all = Vec::<raft::Member, MEMBERS_MAX>::new();
        for member in members {
            all.push((*member).into()).map_err(|_| ConfigError::TooManyMembers)?;
        }
        let checked = raft::Config::of_release_0_0(cluster, id, &all, timing.into(), keys, seed)?;
        Ok(Self { checked, peers: members.iter().filter(|member| member.id != id).copied().collect() })
    }

    /// Returns the id of this node.
    #[must_use]
    pub fn id(&self) -> NodeId {
        self.checked.id()
    }

    /// Returns the other members.
    #[must_use]
    pub fn peers(&self) -> &[Member] {
        &self.peers
    }
}

impl<const PEERS_MAX: usize> From<Config<PEERS_MAX>> for raft::Config<PEERS_MAX> {
    fn from(config: Config<PEERS_MAX>) -> Self {
        config.checked
    }
}
