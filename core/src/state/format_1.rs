//! Reads a state in format 1, which release 0.0 wrote, and configures the first start from it.

use heapless::Vec;
use serde::Deserialize;

use super::{KnownPeer, PersistentState, checked_body};
use crate::{
    config::{Config, Member, Settings, Timing, check_members, check_votes, digest},
    document::Document,
    error::{ConfigError, StateError},
    keys::KeyRing,
    promise::Promise,
    types::{Boot, ClusterId, Incarnation, NodeId, Session, Term},
};

/// A state in format 1. It has no mark and no checksum, and all its numbers have a variable width.
#[derive(Deserialize)]
struct State<const PEERS_MAX: usize> {
    salt: [u8; 8],
    boot: u32,
    term: u64,
    vote: Option<u16>,
    retired: bool,
    peers: Vec<Peer, PEERS_MAX>,
}

#[derive(Deserialize)]
struct Peer {
    id: u16,
    salt: [u8; 8],
    boot: u32,
    session: u32,
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> PersistentState<PEERS_MAX, VALUE_MAX> {
    /// Decodes a state that release 0.0 wrote. It has no document, so the node takes its members from its [`Config`],
    /// as at a first start.
    ///
    /// That format has no checksum. Use this function only for bytes that the storage has checked.
    ///
    /// # Errors
    /// [`StateError::UnknownFormat`] for a state in any later format, [`StateError::Corrupt`].
    pub fn decode_format_1(bytes: &[u8]) -> Result<Self, StateError> {
        if checked_body(bytes).is_some() {
            return Err(StateError::UnknownFormat);
        }
        let Ok((State::<PEERS_MAX> { salt, boot, term, vote, retired, peers }, [])) = postcard::take_from_bytes(bytes)
        else {
            return Err(StateError::Corrupt);
        };
        let peers = peers.iter().map(|&Peer { id, salt, boot, session }| KnownPeer {
            id: NodeId(id),
            incarnation: Incarnation { salt, boot: Boot(boot), session: Session(session) },
        });
        let (boot, term, vote) = (Boot(boot), Term(term), vote.map(NodeId));
        let (peers, document) = (peers.collect(), Document::new());
        Ok(Self { salt, boot, term, vote, retired, peers, document, promise: Promise::UNKNOWN })
    }
}

impl<const PEERS_MAX: usize> Config<PEERS_MAX> {
    /// Returns the configuration for a state in format 1. Unlike [`Self::new`], it accepts more witnesses than voters,
    /// because such a cluster may have them, and must start with the members of its last run.
    #[doc(hidden)]
    pub fn of_release_0_0(
        cluster: ClusterId,
        id: NodeId,
        members: &[Member],
        timing: Timing,
        keys: KeyRing,
        seed: u64,
    ) -> Result<Self, ConfigError> {
        timing.check()?;
        check_members(members, members.len().saturating_sub(1), PEERS_MAX)?;
        let own = *members.iter().find(|member| member.id == id).ok_or(ConfigError::OwnIdMissing)?;
        if check_votes(members) == Err(ConfigError::NoVoter) {
            return Err(ConfigError::NoVoter);
        }
        Ok(Self::build(own, members, digest(members), Settings { id, timing, cluster, keys }, seed))
    }
}
