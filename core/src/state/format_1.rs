//! Reads the state of release 0.0.

use heapless::Vec;
use serde::Deserialize;

use crate::{
    document::Document,
    error::StateError,
    promise::Promise,
    state::{KnownPeer, PersistentState, checked_body},
    types::{Boot, Incarnation, NodeId, Session, Term},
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
    /// Decodes what `Saved::encode` of release 0.0 wrote. The state has no document, so the node takes its members from
    /// its [`crate::Config`], as at a first start.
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
