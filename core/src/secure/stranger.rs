//! Datagrams of nodes that are not peers.
//!
//! Such a node is a *stranger*: it has the key, but is not among this node's peers. This node talks to one stranger at a
//! time, the *visitor*, to get a newer document or to learn what the stranger remembers of this node.
//! `Node::receive_from_stranger` decides what each datagram leads to.

use super::{
    Connections, Endpoints, Envelope, Kind, Local, Payload, Plaintext, Reply, Request,
    connection::Source,
    retirement::{Conflict, Memory, Standing},
};
use crate::{
    config::Settings,
    message::{Body, Message},
    time::Instant,
    types::{Incarnation, NodeId, Session},
};

/// How many datagrams a stranger may have sent between its request and its reply. After more, the request may be a
/// recording from when it had a leader. A leader sends one at every heartbeat interval of the round trip.
const REQUEST_AGE_DATAGRAMS_MAX: u32 = 16;

/// An authentic datagram of a node that is not a peer, but may be a member that this node does not know yet.
#[derive(Clone, Copy, Debug)]
pub(crate) enum FromStranger<'a> {
    /// A handshake request. It has a `conflict` if it remembers another state of this node.
    Request { source: Source, origin: u32, has_leader: bool, has_met_receiver: bool, conflict: Option<Conflict> },
    /// The reply of a stranger that this node has [asked](Connections::ask_stranger).
    Reply { counter: u32, reply: Reply },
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
///
/// The place also holds the request of an unfamiliar peer that has a leader: see [`Connections::note_peer_with_leader`].
#[derive(Clone, Copy, Debug)]
pub(super) struct Visitor {
    id: NodeId,
    incarnation: Incarnation,
    purpose: Purpose,
    /// The origin of the two. One of them may be joining, and have none yet.
    origin: u32,
    /// The counter of its request.
    request: u32,
    owed: Option<Owed>,
}

/// What this node wants from the visitor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Purpose {
    Document,
    /// The reply to a handshake request. The visitor's own request has said whether it has a leader.
    Reply {
        has_leader: bool,
    },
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

impl Visitor {
    const fn new(id: NodeId, request: Source, origin: u32, purpose: Purpose, owed: Option<Owed>) -> Self {
        Self { id, incarnation: request.sender, purpose, origin, request: request.counter, owed }
    }
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Connections<PEERS_MAX, VALUE_MAX> {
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
        let visitor = self.visitor.as_ref().filter(|visitor| visitor.id == from);
        let sender = envelope.sender(&visitor.map_or(Incarnation::default(), |visitor| visitor.incarnation));
        if envelope.header.kind != Kind::HandshakeRequest {
            let visitor = visitor.filter(|visitor| visitor.incarnation == sender)?;
            let was_asked = visitor.purpose != Purpose::Document;
            let is_reply = envelope.header.kind == Kind::HandshakeReply;
            // A stranger that was asked may only reply, and no other may.
            if envelope.header.to_session != self.session || is_reply != was_asked {
                return None;
            }
        }
        // Anybody can reflect this node's own datagrams, or make it decrypt a flood.
        if from == *id || !self.unknown_id_limit.allow(now) {
            return None;
        }

        let ends = Endpoints { sender, receiver: self.incarnation(local) };
        let content = envelope.decrypt(datagram, keys, *cluster, &ends).ok()?;
        let own = &local.state.document;
        let counter = envelope.header.counter;
        let received = match Payload::new(envelope.header.kind, content) {
            Payload::Request(request @ Request { origin, has_leader, .. }) => {
                let source = Source { sender, counter, is_request: true, knows_receiver: false };
                if origin == 0 {
                    FromStranger::Joiner(source)
                } else if own.origin != 0 && own.origin != origin {
                    // The sender has the key, but is of another cluster, which may have a leader too.
                    self.other_cluster_alarm.raise(from, now, timing);
                    return None;
                } else {
                    let has_met_receiver = envelope.header.to_session != Session(0);
                    let sender = Standing::Unfamiliar { has_leader };
                    let conflict = Memory::from_request(&ends.receiver, self.highest_counter(), &request)
                        .map(|remembers| Conflict { by: from, sender, remembers });
                    FromStranger::Request { source, origin, has_leader, has_met_receiver, conflict }
                }
            }
            Payload::Reply(reply) if reply.origin == own.origin => FromStranger::Reply { counter, reply },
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
        self.visitor = Some(Visitor::new(id, request, origin, Purpose::Document, Some(Owed::Reply)));
    }

    /// Asks the sender of a request what it remembers of this node.
    pub(crate) fn ask_stranger(&mut self, id: NodeId, request: Source, origin: u32, has_leader: bool) {
        self.visitor = Some(Visitor::new(id, request, origin, Purpose::Reply { has_leader }, Some(Owed::Request)));
    }

    /// Returns whether the visitor may bring a document, or may know a second leader.
    pub(crate) fn needs_visitor(&self) -> bool {
        self.visitor.as_ref().is_some_and(|visitor| visitor.purpose != Purpose::Reply { has_leader: false })
    }

    /// Remembers the request in which an unfamiliar peer has said that it has a leader. Its connection asks for the reply.
    pub(super) fn note_peer_with_leader(&mut self, id: NodeId, request: Source, origin: u32) {
        self.visitor = Some(Visitor::new(id, request, origin, Purpose::Reply { has_leader: true }, None));
    }

    /// Returns whether a node has said that it has a leader, shortly before its datagram with this counter.
    pub(super) fn just_had_leader(&self, id: NodeId, incarnation: &Incarnation, counter: u32) -> bool {
        self.visitor.as_ref().is_some_and(|visitor| {
            let is_sender = visitor.id == id && visitor.incarnation == *incarnation;
            let is_recent = counter.wrapping_sub(visitor.request) <= REQUEST_AGE_DATAGRAMS_MAX;
            is_sender && is_recent && visitor.purpose == Purpose::Reply { has_leader: true }
        })
    }

    /// Ends the visit of the stranger that was asked. Returns the conflict that its reply with this counter shows.
    pub(crate) fn handle_stranger_reply(
        &mut self,
        local: Local<'_, PEERS_MAX, VALUE_MAX>,
        counter: u32,
        reply: &Reply,
    ) -> Option<Conflict> {
        let Visitor { id: by, incarnation, .. } = self.visitor?;
        let sender = Standing::Unfamiliar { has_leader: self.just_had_leader(by, &incarnation, counter) };
        self.visitor = None;

        // A node with an intact state forgets a peer only to make room.
        let has_forgotten_stranger = reply.known.is_known() && !local.state.peers.is_full();
        let remembers = Memory::from_reply(local.state, &self.incarnation(local), by, reply)
            .or(has_forgotten_stranger.then_some(Memory::Meeting))?;
        Some(Conflict { by, sender, remembers })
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
            // The request claims no knowledge and no leader, so two strangers do not ask each other for ever.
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
