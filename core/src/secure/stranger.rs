//! Datagrams of nodes that are not peers.

use super::{
    Channels, Endpoints, Envelope, Kind, Local, Payload, Plaintext, Reply, Request, channel::Source,
    handshake::check_own_state,
};
use crate::{
    alarm::Retirement,
    config::Settings,
    message::{Body, Message},
    time::Instant,
    types::{Incarnation, NodeId, Session},
};

/// An authentic datagram of a node that is not a peer, but may be a member that this node does not know yet.
#[derive(Clone, Copy, Debug)]
pub(crate) enum FromStranger<'a> {
    /// A handshake request. It says whether its sender leads, and whether that has met a node with the receiver's id.
    Request { source: Source, origin: u32, leads: bool, has_met_receiver: bool },
    /// The reply of a stranger that this node has [asked](Channels::ask_stranger).
    Reply(Reply),
    /// The handshake request of a joining node that has no origin yet.
    Joiner(Source),
    /// A message of the visitor. It needs no further care.
    Message,
    /// The encoded document of the visitor.
    Document(&'a [u8]),
}

/// The one stranger that this node talks to, without a place among the peers.
///
/// Its incarnation comes from a request, which may be a replay, and it has no replay window. So this node uses only
/// what stays true in a replay: a newer document, or what the stranger remembers of this node.
#[derive(Clone, Copy, Debug)]
pub(super) struct Visitor {
    id: NodeId,
    /// Unknown if the stranger is only [asked](Channels::ask_stranger), and may send no document.
    incarnation: Incarnation,
    /// Whether the stranger that is asked has said that it leads.
    leads: bool,
    /// The origin of the two. One of them may be joining, and have none yet.
    origin: u32,
    /// The counter of its request.
    request: u32,
    owed: Option<Owed>,
}

/// The next datagram for the visitor.
#[derive(Clone, Copy, Debug)]
enum Owed {
    /// A handshake request.
    Request,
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
        let mut known = Incarnation::default();
        if envelope.header.kind != Kind::HandshakeRequest {
            known = self.visitor.as_ref().filter(|visitor| visitor.id == from)?.incarnation;
            let was_asked = !known.is_known();
            let is_reply = envelope.header.kind == Kind::HandshakeReply;
            // A stranger that was asked may only reply, and no other may.
            if envelope.header.to_session != self.session || is_reply != was_asked {
                return None;
            }
        }
        let sender = envelope.sender(&known);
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
                    let has_met_receiver = envelope.header.to_session != Session(0);
                    FromStranger::Request { source, origin, leads, has_met_receiver }
                }
            }
            Payload::Reply(reply) if reply.origin == own.origin => FromStranger::Reply(reply),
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
        let incarnation = request.sender;
        self.visitor = Some(Visitor { id, incarnation, leads: false, origin, request: request.counter, owed });
    }

    /// Asks a stranger what it remembers of this node. The request names no session of the stranger, so two strangers
    /// do not ask each other for ever.
    pub(crate) fn ask_stranger(&mut self, id: NodeId, origin: u32, leads: bool) {
        let owed = Some(Owed::Request);
        self.visitor = Some(Visitor { id, incarnation: Incarnation::default(), leads, origin, request: 0, owed });
    }

    /// Ends the visit of the stranger that was asked. Returns why this node must retire, if the reply shows that its
    /// state is not the latest.
    pub(crate) fn handle_stranger_reply(
        &mut self,
        local: Local<'_, PEERS_MAX, VALUE_MAX>,
        reply: &Reply,
        has_lease: bool,
    ) -> Option<Retirement> {
        let Visitor { id: by, leads, .. } = self.visitor.take()?;
        let retirement = check_own_state(local.state, &self.incarnation(local), by, reply);

        // Copies from the nodes' last run pass that check, and a majority of old members can elect a second leader with
        // them. Of the two leaders, the one that has forgotten the other is outdated. A node with an intact state
        // forgets a peer only to make room.
        let has_forgotten_stranger = reply.known.is_known() && !local.state.peers.is_full();
        let is_second_leader = has_lease && leads && has_forgotten_stranger;
        retirement.or(is_second_leader.then_some(Retirement::RolledBack { by }))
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
        let plaintext = match owed {
            Owed::Request => Plaintext::Request(Request {
                origin,
                has_exclusive_leases: self.has_exclusive_leases,
                ..Request::default()
            }),
            Owed::Reply => Plaintext::Reply { answers, reply: Reply { origin, ..Reply::default() } },
            Owed::Version => {
                let document = local.state.document.version;
                Plaintext::Message(Message { term: local.state.term, document, body: Body::CompareDocuments })
            }
        };
        Some((to, self.write_datagram(local, to, &receiver, self.sent_to_visitors, &plaintext, buffer)?))
    }
}
