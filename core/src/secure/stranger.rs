//! Datagrams of nodes that are not peers.

use super::{
    Channels, Endpoints, Envelope, HandshakeHeader, Kind, Local, Payload, Reply, Request, channel::Source, header,
};
use crate::{
    config::Settings,
    message::{Body, Message},
    time::Instant,
    types::{Incarnation, NodeId},
};

/// An authentic datagram of a node that is not a peer, but may be a member that this node does not know yet.
#[derive(Clone, Copy, Debug)]
pub(crate) enum FromStranger<'a> {
    /// A handshake request, with the origin of its sender, and whether that leads.
    Request { source: Source, origin: u32, leads: bool },
    /// The handshake request of a joining node that has no origin yet.
    Joiner(Source),
    /// A message of the visitor. It needs no further care.
    Message,
    /// The encoded document of the visitor.
    Document(&'a [u8]),
}

/// A stranger that may send its document, although there is no place for it among the peers.
///
/// Its incarnation comes from a request, which may be a replay, and it has no replay window. So nothing but its
/// document is used: that is accepted only if it is newer, and from any node.
#[derive(Clone, Copy, Debug)]
pub(super) struct Visitor {
    id: NodeId,
    incarnation: Incarnation,
    /// The origin of the two. One of them may be joining, and have none yet.
    origin: u32,
    /// The counter of its request.
    request: u32,
    owed: Option<Owed>,
}

/// The next datagram for the visitor.
#[derive(Clone, Copy, Debug)]
enum Owed {
    /// The reply to the handshake request.
    Reply,
    /// The version of this node's document. The visitor then sends its newer one.
    Version,
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Channels<PEERS_MAX, VALUE_MAX> {
    /// Decrypts a datagram whose sender is not a peer. Returns the sender and the content; none if it is refused. A
    /// request of another origin raises an alarm.
    pub(crate) fn decrypt_from_stranger<'a>(
        &mut self,
        now: Instant,
        local: Local<'_, PEERS_MAX, VALUE_MAX>,
        datagram: &'a mut [u8],
    ) -> Option<(NodeId, FromStranger<'a>)> {
        let envelope = Envelope::read(datagram).ok()?;
        let Settings { id, keys, cluster, timing } = local.settings;
        let from = envelope.header.from;
        let sender = match envelope.header.kind {
            Kind::HandshakeRequest => envelope.sender(&Incarnation::default()),
            // The datagram is for another run of this node.
            Kind::Message | Kind::Document if envelope.header.to_session != self.session => return None,
            Kind::Message | Kind::Document => self.visitor.filter(|visitor| visitor.id == from)?.incarnation,
            // This node sends no requests to strangers.
            Kind::HandshakeReply => return None,
        };
        // Anybody can reflect this node's own datagrams, or make it decrypt a flood.
        if from == *id || !self.unknown_id_limit.allow(now) {
            return None;
        }

        let ends = Endpoints { sender, receiver: self.incarnation(local) };
        let content = envelope.decrypt(datagram, keys, *cluster, &ends).ok()?;
        let own = &local.state.document;
        let received = match Payload::new(envelope.header.kind, content) {
            Payload::Request(Request { origin, leads, .. }) => {
                let counter = envelope.header.counter;
                let source = Source { sender, counter, is_request: true, knows_receiver: false };
                if origin == 0 {
                    FromStranger::Joiner(source)
                } else if own.origin != 0 && own.origin != origin {
                    // The sender has the key, but is of another cluster, which may have a leader too.
                    self.other_cluster_alarm.raise(from, now, timing);
                    return None;
                } else {
                    FromStranger::Request { source, origin, leads }
                }
            }
            Payload::Reply(_) => return None,
            Payload::Message(message) => {
                // The visitor sends its newer document when it learns this node's version.
                if let Some(visitor) = self.visitor.as_mut().filter(|_| message.document > own.version) {
                    visitor.owed.get_or_insert(Owed::Version);
                }
                FromStranger::Message
            }
            Payload::Document(bytes) => FromStranger::Document(bytes),
        };
        Some((from, received))
    }

    /// Makes the sender of a request the visitor.
    pub(crate) fn begin_visit(&mut self, id: NodeId, request: Source, origin: u32) {
        let owed = Some(Owed::Reply);
        self.visitor = Some(Visitor { id, incarnation: request.sender, origin, request: request.counter, owed });
    }

    /// Sends nothing more to this node as a visitor.
    pub(super) fn end_visit(&mut self, id: NodeId) {
        self.visitor.take_if(|visitor| visitor.id == id);
    }

    /// Writes the next datagram for the visitor into `buffer`. Returns the visitor's id and the datagram's length.
    pub(crate) fn poll_visitor(
        &mut self,
        local: Local<'_, PEERS_MAX, VALUE_MAX>,
        buffer: &mut [u8],
    ) -> Option<(NodeId, usize)> {
        let visitor = self.visitor.as_mut()?;
        let owed = visitor.owed.take()?;
        let Visitor { id: to, incarnation: receiver, origin, request: answers, .. } = *visitor;
        self.sent_to_visitors = self.highest_counter().checked_add(1)?;
        let sender = self.incarnation(local);
        let document = &local.state.document;
        let (kind, handshake) = match owed {
            Owed::Reply => {
                (Kind::HandshakeReply, Some(HandshakeHeader { salt: sender.salt, boot: sender.boot, answers }))
            }
            Owed::Version => (Kind::Message, None),
        };
        let header = header(local, kind, to, &sender, &receiver, self.sent_to_visitors);
        let envelope = Envelope { header, handshake };
        let plaintext = buffer.get_mut(envelope.size()..)?;
        let encoded = match owed {
            Owed::Reply => postcard::to_slice(&Reply { origin, ..Reply::default() }.encode(), plaintext),
            Owed::Version => {
                let message =
                    Message { term: local.state.term, document: document.version, body: Body::CompareDocuments };
                postcard::to_slice(&message, plaintext)
            }
        };
        let size = encoded.ok()?.len();
        let Settings { keys, cluster, .. } = local.settings;
        Some((to, envelope.encrypt(keys, *cluster, &Endpoints { sender, receiver }, size, buffer)?))
    }
}
