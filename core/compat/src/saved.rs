//! The persistent state, with the fields and the encoding of release 0.0.

use heapless::Vec;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use symphony_raft::{self as raft, DocumentVersion, NodeId, PersistentState, StateError, Term};

/// How often a node has been started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Boot(pub u32);

/// A random number drawn at every start. Zero means "none".
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Session(pub u32);

/// One run of one node. All fields are zero if no run is known.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Incarnation {
    /// Random bytes drawn when the node was set up.
    pub install_salt: [u8; 8],
    /// The start that began this run.
    pub boot: Boot,
    /// The random number of that start.
    pub session: Session,
}

impl Incarnation {
    pub(crate) const fn of(raft::Incarnation { salt, boot, session }: raft::Incarnation) -> Self {
        Self { install_salt: salt, boot: Boot(boot.0), session: Session(session.0) }
    }

    pub(crate) const fn to_raft(self) -> raft::Incarnation {
        let Self { install_salt, boot, session } = self;
        raft::Incarnation { salt: install_salt, boot: raft::Boot(boot.0), session: raft::Session(session.0) }
    }
}

/// The latest run of a peer that has proved its identity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct KnownPeer {
    /// The peer.
    #[serde(serialize_with = "serialize_id", deserialize_with = "deserialize_id")]
    pub id: NodeId,
    /// Its latest run.
    pub incarnation: Incarnation,
}

/// The state that must survive a crash.
///
/// Store it so that a crash at any moment leaves either the old or the new state. A node whose state is lost must not
/// start again under the same id.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Saved<const PEERS_MAX: usize> {
    /// Random bytes drawn when the node was set up.
    pub install_salt: [u8; 8],
    /// The latest start of this node.
    pub boot: Boot,
    /// The latest term known. It never decreases.
    pub term: Term,
    /// The candidate that got this node's vote in that term.
    #[serde(default, serialize_with = "serialize_vote", deserialize_with = "deserialize_vote")]
    pub vote: Option<NodeId>,
    /// Whether this node has shut itself out permanently.
    pub retired: bool,
    /// The latest run of each peer, in the order of the configuration.
    pub peers: Vec<KnownPeer, PEERS_MAX, u8>,
}

impl<const PEERS_MAX: usize> Saved<PEERS_MAX> {
    /// The largest encoding in bytes: salt, boot, term, vote, `retired`, peers.
    pub const SIZE_MAX: usize = 8 + 5 + 10 + 4 + 1 + 1 + PEERS_MAX * (3 + 8 + 5 + 5);

    /// Returns the state of a node that has never run.
    #[must_use]
    pub const fn provision(install_salt: [u8; 8]) -> Self {
        Self { install_salt, boot: Boot(0), term: Term(0), vote: None, retired: false, peers: Vec::new() }
    }

    /// Encodes the state into `buffer` and returns the part used.
    ///
    /// # Errors
    /// The buffer is too small. [`Self::SIZE_MAX`] bytes are always enough.
    pub fn encode<'a>(&self, buffer: &'a mut [u8]) -> Result<&'a mut [u8], postcard::Error> {
        postcard::to_slice(self, buffer)
    }

    /// Decodes a state that takes up all of `bytes`.
    ///
    /// # Errors
    /// The bytes are not a state, or have more peers than `PEERS_MAX`.
    pub fn decode(bytes: &[u8]) -> Result<Self, postcard::Error> {
        match postcard::take_from_bytes(bytes) {
            Ok((saved, [])) => Ok(saved),
            _ => Err(postcard::Error::DeserializeBadEncoding),
        }
    }

    /// Returns all of `state` but its document.
    pub(crate) fn of<const VALUE_MAX: usize>(state: &PersistentState<PEERS_MAX, VALUE_MAX>) -> Self {
        let peers = state.peers().iter();
        Self {
            install_salt: state.salt(),
            boot: Boot(state.boot().0),
            term: state.term(),
            vote: state.vote(),
            retired: state.is_retired(),
            peers: peers
                .map(|peer| KnownPeer { id: peer.id, incarnation: Incarnation::of(peer.incarnation) })
                .collect(),
        }
    }
}

/// The state has no document, so [`symphony_raft::Node::new`] takes the members from the configuration.
impl<const PEERS_MAX: usize, const VALUE_MAX: usize> From<Saved<PEERS_MAX>> for PersistentState<PEERS_MAX, VALUE_MAX> {
    fn from(Saved { install_salt, boot, term, vote, retired, peers }: Saved<PEERS_MAX>) -> Self {
        let peers = peers.iter().map(|peer| raft::KnownPeer { id: peer.id, incarnation: peer.incarnation.to_raft() });
        Self::of_release_0_0(install_salt, raft::Boot(boot.0), term, vote, retired, peers)
    }
}

/// Refuses with [`StateError::UnknownFormat`] if the members or the shared value have changed: that would be lost.
impl<const PEERS_MAX: usize, const VALUE_MAX: usize> TryFrom<&PersistentState<PEERS_MAX, VALUE_MAX>>
    for Saved<PEERS_MAX>
{
    type Error = StateError;

    fn try_from(state: &PersistentState<PEERS_MAX, VALUE_MAX>) -> Result<Self, StateError> {
        (state.document().version() <= DocumentVersion::FIRST).then(|| Self::of(state)).ok_or(StateError::UnknownFormat)
    }
}

/// An id as release 0.0 serialized it: a number, where [`NodeId`] is two bytes.
#[derive(Serialize, Deserialize)]
#[serde(rename = "NodeId")]
struct Id(u16);

fn serialize_id<S: Serializer>(id: &NodeId, serializer: S) -> Result<S::Ok, S::Error> {
    Id(id.0).serialize(serializer)
}

fn deserialize_id<'de, D: Deserializer<'de>>(deserializer: D) -> Result<NodeId, D::Error> {
    Id::deserialize(deserializer).map(|id| NodeId(id.0))
}

fn serialize_vote<S: Serializer>(vote: &Option<NodeId>, serializer: S) -> Result<S::Ok, S::Error> {
    vote.map(|id| Id(id.0)).serialize(serializer)
}

fn deserialize_vote<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<NodeId>, D::Error> {
    Ok(Option::<Id>::deserialize(deserializer)?.map(|id| NodeId(id.0)))
}
