//! An authentic datagram, with everything that its maker knows about it.

use std::fmt;

use symphony_raft::{Incarnation, Message, NodeId, Session, decode};

use super::{MESSAGE, Peer, REQUEST};

/// A datagram from a peer to the node.
pub(super) struct Datagram {
    pub(super) from: NodeId,
    /// The run of the peer that made it.
    pub(super) sender: Incarnation,
    /// The run of the node that it was made for. A handshake request may name none.
    pub(super) receiver: Incarnation,
    pub(super) kind: u8,
    pub(super) counter: u32,
    /// The counter of the handshake request that a reply answers.
    pub(super) answers: u32,
    pub(super) content: Vec<u8>,
    pub(super) bytes: Vec<u8>,
}

/// Tells a datagram from all others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct DatagramId {
    pub(super) from: NodeId,
    session: u32,
    counter: u32,
}

impl Datagram {
    /// Returns the next datagram of a peer.
    pub(super) fn new(peer: &mut Peer, kind: u8, receiver: Incarnation, answers: u32, content: &[u8]) -> Self {
        // A request names only the session of its receiver.
        let named = Incarnation { session: receiver.session, ..Incarnation::default() };
        let bytes = peer.encrypt(kind, if kind == REQUEST { named } else { receiver }, answers, content);
        let content = content.to_vec();
        Self { from: peer.id, sender: peer.incarnation, receiver, kind, counter: peer.counter, answers, content, bytes }
    }

    pub(super) const fn id(&self) -> DatagramId {
        let Session(session) = self.sender.session;
        DatagramId { from: self.from, session, counter: self.counter }
    }

    /// Returns the content, if it is a well-formed message.
    pub(super) fn message(&self) -> Option<Message> {
        if self.kind == MESSAGE { decode(&self.content) } else { None }
    }
}

impl fmt::Debug for Datagram {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { from, sender, receiver, kind, counter, .. } = self;
        write!(f, "datagram {counter} of kind {kind} from {from:?} in {sender:?} to {receiver:?}")?;
        self.message().map_or(Ok(()), |message| write!(f, " with {message:?}"))
    }
}
