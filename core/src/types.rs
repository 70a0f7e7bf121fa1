//! Identities of clusters, nodes, terms and incarnations.
//!
//! Ids, boots and sessions are encoded with a fixed width, because the header of a datagram has a fixed length.

use serde::{Deserialize, Serialize};

/// The identity of a node, unique in its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct NodeId(#[serde(with = "postcard::fixint::le")] pub u16);

/// The identity of a cluster. Nodes refuse datagrams of other clusters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[cfg_attr(feature = "record", derive(Serialize, Deserialize))]
pub struct ClusterId(pub [u8; 16]);

/// The number of an election. Each term has at most one leader (thesis, section 3.3).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Term(#[serde(serialize_with = "crate::encoding::varint")] pub u64);

impl Term {
    /// The terms between two recoveries. At three elections a second, they last for ten years.
    const PER_RECOVERY: u64 = 1_000_000_000;

    /// Returns how often the cluster was recovered before this term: each [`crate::PersistentState::recover`] moves to
    /// the next multiple of a billion. [`crate::PersistentState::recover_above`] may skip numbers.
    ///
    /// A system that checks fencing tokens should accept another [`crate::Document::origin`] only if this number has
    /// increased.
    #[must_use]
    pub const fn recoveries(self) -> u64 {
        self.0 / Self::PER_RECOVERY
    }

    pub(crate) fn after_recovery(self) -> Option<Self> {
        (self.recoveries() + 1).checked_mul(Self::PER_RECOVERY).map(Self)
    }
}

/// How often a node has been started.
///
/// It also rises when a running node needs a new incarnation: by one if its clock goes back or its counters run out,
/// and by 1,000 before the only voter of a cluster gets a second one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Boot(#[serde(with = "postcard::fixint::le")] pub u32);

/// A random number drawn at every start. It tells two starts with the same [`Boot`] apart. Zero means "none".
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Session(#[serde(with = "postcard::fixint::le")] pub u32);

/// One run of one node. All fields are zero if no incarnation is known.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Incarnation {
    /// Random bytes drawn when the node was set up. They tell two devices with the same id apart.
    pub salt: [u8; 8],
    /// The start that began this incarnation.
    pub boot: Boot,
    /// The random number of that start.
    pub session: Session,
}

impl Incarnation {
    pub(crate) fn is_known(&self) -> bool {
        self.session != Session(0)
    }
}

/// What a member does in elections.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum MemberKind {
    /// Votes, and may become leader.
    Voter,
    /// Votes, and never becomes leader: the third member that two servers need.
    Witness,
    /// Learns who leads, and never votes.
    Observer,
    /// Becomes a voter as soon as it has the latest list of members. Until then it is an observer.
    JoiningVoter,
    /// Becomes a witness as soon as it has the latest list of members. Until then it is an observer.
    JoiningWitness,
    /// Is no member: it was removed, or has not joined yet.
    NonMember,
}

impl MemberKind {
    /// Returns whether the member's vote counts towards a quorum.
    pub(crate) const fn has_vote(self) -> bool {
        matches!(self, Self::Voter | Self::Witness)
    }

    /// Returns what a new member of this kind is at first.
    pub(crate) const fn joining(self) -> Self {
        match self {
            Self::Voter => Self::JoiningVoter,
            Self::Witness => Self::JoiningWitness,
            other => other,
        }
    }

    /// Returns what a member of this kind becomes.
    pub(crate) const fn joined(self) -> Self {
        match self {
            Self::JoiningVoter => Self::Voter,
            Self::JoiningWitness => Self::Witness,
            other => other,
        }
    }
}

/// The role of a node (thesis, figure 3.3; pre-candidate: section 9.6).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum Role {
    /// Follows a leader, or waits for one.
    Follower,
    /// Asks whether it could win an election, without starting one.
    PreCandidate,
    /// Asks for votes.
    Candidate,
    /// Leads.
    Leader,
}

impl core::fmt::Display for Role {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.write_str(match self {
            Self::Follower => "follower",
            Self::PreCandidate => "pre-candidate",
            Self::Candidate => "candidate",
            Self::Leader => "leader",
        })
    }
}
