//! Reads single datagrams into the types of release 0.0. [`symphony_raft::secure`] specifies their bytes.

use symphony_raft::{self as raft, ClusterId, NodeId, Term, secure as new};
pub use symphony_raft::{Alarm, DatagramError, KEY_SIZE, Key, KeyRing, Retirement};

use crate::{
    endpoint::without_too_long,
    message::Message,
    saved::{Boot, Incarnation, Session},
};

/// What a datagram contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A message of the election.
    Message,
    /// A handshake request.
    Hello,
    /// The reply to it.
    HelloReply,
}

/// The header of every datagram.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header {
    /// What the datagram contains.
    pub kind: Kind,
    /// The key that it is encrypted with.
    pub key_id: u8,
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// The first bytes of the cluster's id.
    pub cluster_tag: [u8; 2],
    /// The sender's session.
    pub from_session: Session,
    /// The receiver's session; in a handshake request the latest one known, or zero.
    pub to_session: Session,
    /// The number of datagrams from the sender to the receiver in this run, including this one.
    pub counter: u32,
}

/// The second part of the header in handshakes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Introduction {
    /// The sender's salt.
    pub install_salt: [u8; 8],
    /// The sender's boot.
    pub boot: Boot,
    /// The counter of the request that a reply answers; zero in a request.
    pub echo: u32,
}

/// The encrypted content of a handshake.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Hello {
    /// The sender of this reply wants a reply, too.
    pub asks: bool,
    /// The digest of the sender's first members.
    pub members: u32,
    /// The latest incarnation of the receiver that the sender knows.
    pub known: Incarnation,
    /// The latest term in which the receiver voted for the sender.
    pub voted: Term,
}

/// The incarnations between which a datagram is sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Ends {
    /// The sender's. A handshake carries it itself.
    pub sender: Incarnation,
    /// The receiver's. A handshake request does not depend on it.
    pub receiver: Incarnation,
}

/// The encrypted part of a datagram.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Text {
    /// Of a message.
    Message(Message),
    /// Of a handshake request or reply.
    Hello(Hello),
}

/// The part of a datagram that anybody can read. Nothing in it is proved until the rest has been decrypted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Envelope {
    /// The header.
    pub header: Header,
    /// The second part of the header, in handshakes.
    pub introduction: Option<Introduction>,
}

impl Envelope {
    /// Reads the header of a datagram.
    ///
    /// # Errors
    /// [`DatagramError::Version`], also for a document; [`DatagramError::Malformed`].
    pub fn read(datagram: &[u8]) -> Result<Self, DatagramError> {
        let new::Envelope { header, handshake } = new::Envelope::read(datagram).map_err(without_too_long)?;
        let new::Header { kind, key_id, from, to, cluster_tag, from_session, to_session, counter } = header;
        let kind = match kind {
            new::Kind::Message => Kind::Message,
            new::Kind::HandshakeRequest => Kind::Hello,
            new::Kind::HandshakeReply => Kind::HelloReply,
            new::Kind::Document => return Err(DatagramError::Version),
        };
        let (from_session, to_session) = (Session(from_session.0), Session(to_session.0));
        Ok(Self {
            header: Header { kind, key_id, from, to, cluster_tag, from_session, to_session, counter },
            introduction: handshake.map(|new::HandshakeHeader { salt, boot, answers }| Introduction {
                install_salt: salt,
                boot: Boot(boot.0),
                echo: answers,
            }),
        })
    }

    /// Decrypts the content of the datagram that [`Self::read`] was called with, in place.
    ///
    /// # Errors
    /// [`DatagramError::Cluster`], [`DatagramError::Key`], [`DatagramError::Forged`] (also for other ends),
    /// [`DatagramError::Malformed`] (also for a kind of message that [`crate::Body`] does not have).
    pub fn open(
        &self,
        datagram: &mut [u8],
        keys: &KeyRing,
        cluster: ClusterId,
        ends: &Ends,
    ) -> Result<Text, DatagramError> {
        let ends = new::Endpoints { sender: ends.sender.to_raft(), receiver: ends.receiver.to_raft() };
        let text = match self.to_raft().decrypt(datagram, keys, cluster, &ends)? {
            new::Content::Message(message) => Message::of(message).map(Text::Message),
            new::Content::Handshake(handshake) => Some(Text::Hello(Hello {
                asks: handshake.wants_reply,
                members: handshake.members_digest,
                known: Incarnation::of(handshake.known),
                voted: Term(handshake.voted_term),
            })),
            new::Content::Document(_) => None,
        };
        text.ok_or(DatagramError::Malformed)
    }

    fn to_raft(self) -> new::Envelope {
        let Header { kind, key_id, from, to, cluster_tag, from_session, to_session, counter } = self.header;
        let kind = match kind {
            Kind::Message => new::Kind::Message,
            Kind::Hello => new::Kind::HandshakeRequest,
            Kind::HelloReply => new::Kind::HandshakeReply,
        };
        let (from_session, to_session) = (raft::Session(from_session.0), raft::Session(to_session.0));
        new::Envelope {
            header: new::Header { kind, key_id, from, to, cluster_tag, from_session, to_session, counter },
            handshake: self.introduction.map(|Introduction { install_salt, boot, echo }| new::HandshakeHeader {
                salt: install_salt,
                boot: raft::Boot(boot.0),
                answers: echo,
            }),
        }
    }
}
