//! The way of a datagram into a node.

use super::{Node, local};
use crate::{
    alarm::RecurringAlarm,
    document::{Document, DocumentVersion},
    error::DatagramError,
    secure::{Conflict, Decision, FromStranger, HandshakeResult, Payload, Received, Reply, Situation, Source, decide},
    stats::count,
    time::Instant,
    types::{NodeId, Role},
};

/// A datagram that a node has accepted: see [`Node::receive`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct Receipt {
    /// The node that made the datagram.
    pub sender: NodeId,
    /// Whether the present incarnation of the sender made the datagram for the present incarnation of this node, and it
    /// has not arrived before. Otherwise it may be a replay. A handshake request is never fresh.
    pub is_fresh: bool,
    pub(crate) proof: Proof,
}

/// What a datagram tells a supervisor about the health of its sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub(crate) enum Proof {
    Nothing,
    /// It answers a handshake request of this node, so the link works in both directions.
    RoundTrip,
    /// It is a request of the sender's known incarnation, with this report.
    Report(u16),
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Node<PEERS_MAX, VALUE_MAX> {
    /// Processes a datagram, which is decrypted in place. Pass only the bytes that were received.
    /// [`Self::receive`] does the same, and also returns the sender.
    ///
    /// # Errors
    /// [`DatagramError`]: the datagram was ignored. That is normal now and then, for example during handshakes.
    pub fn handle_datagram(&mut self, now: Instant, datagram: &mut [u8]) -> Result<(), DatagramError> {
        self.receive(now, datagram).map(drop)
    }

    /// Does what [`Self::handle_datagram`] does, and returns who sent the datagram and whether it is fresh.
    ///
    /// Use it if you learn the addresses of members from their datagrams. Only a fresh datagram may replace an address.
    /// A member that restarts elsewhere begins with one that is not fresh, so send handshakes to that source as well.
    ///
    /// # Errors
    /// Those of [`Self::handle_datagram`].
    pub fn receive(&mut self, now: Instant, datagram: &mut [u8]) -> Result<Receipt, DatagramError> {
        let now = self.advance(now);
        let result = match self.receive_from_peer(now, datagram) {
            Err(DatagramError::Sender) => self.receive_from_stranger(now, datagram),
            result => result,
        };
        let stats = self.election.stats_mut();
        count(if result.is_ok() { &mut stats.datagrams_accepted } else { &mut stats.datagrams_refused });
        result
    }

    fn receive_from_peer(&mut self, now: Instant, datagram: &mut [u8]) -> Result<Receipt, DatagramError> {
        let Received { from, payload, source } = self.connections.decrypt(now, local(&self.election), datagram)?;
        let peer = *self.state().peers.get(from).ok_or(DatagramError::Sender)?;
        let mut proof = Proof::Nothing;
        let is_fresh = match payload {
            Payload::Message(_) if self.must_skip_boots_for(peer.id) => {
                // The message is dropped, so the joiner gets its vote only when it knows the new incarnation.
                self.connections.has_skipped_boots = true;
                self.election.skip_boots();
                self.restart_connections(now);
                true
            }
            Payload::Message(message) => {
                self.election.receive(from, message);
                self.declare_capacity(now, from);
                true
            }
            Payload::Document(bytes) => {
                self.receive_document(now, peer.id, bytes)?;
                self.declare_capacity(now, from);
                true
            }
            Payload::Request(request) => {
                if let Some(conflict) =
                    self.connections.handle_request(now, local(&self.election), from, source, &request)
                {
                    self.resolve(now, conflict);
                }
                self.note_lease_kind(from, source);
                if source.sender.session == peer.incarnation.session {
                    proof = Proof::Report(request.report);
                }
                // A request is never fresh, because the replay window may have missed it. For example, node 2 restarts
                // and sends a request with counter 1. Its new incarnation gets a window only with its reply, which has
                // counter 2. A replay of the request then passes that window.
                false
            }
            Payload::Reply(reply) => {
                let result = self.receive_reply(now, from, source, &reply);
                self.note_lease_kind(from, source);
                let is_accepted = matches!(result, HandshakeResult::Accepted { .. });
                if is_accepted {
                    proof = Proof::RoundTrip;
                }
                is_accepted
            }
        };
        Ok(Receipt { sender: peer.id, is_fresh, proof })
    }

    /// Returns whether this leader has the only vote, and is about to give a second one to this peer.
    ///
    /// Every copy of its state so far can elect itself. A copy from this incarnation would start with the next boot,
    /// and pass for a restart. So the node first skips boots, and its peers then know all those copies as old.
    fn must_skip_boots_for(&self, peer: NodeId) -> bool {
        if self.role() != Role::Leader || self.connections.has_skipped_boots || !self.election.has_only_vote() {
            return false;
        }
        let kind = self.document().member(peer).kind;
        kind != kind.joined()
    }

    /// Returns what this node does about a conflict, if that is proved.
    fn decision(&self, conflict: Conflict) -> Decision {
        let situation = Situation {
            is_joining: self.document().origin == 0,
            others_may_answer: self.election.has_just_started() && self.document().others.len() > 1,
            has_only_vote: self.election.has_only_vote(),
            has_lease: self.election.has_lease(),
        };
        decide(conflict, situation)
    }

    /// Carries out the decision about a conflict.
    fn resolve(&mut self, now: Instant, conflict: Conflict) {
        match self.decision(conflict) {
            Decision::Retire(reason) => {
                self.connections.retire(reason);
                self.election.retire();
            }
            Decision::NewIncarnation => {
                self.election.restart_after_snapshot();
                self.connections.snapshot_alarm.set(true);
                self.restart_connections(now);
            }
            Decision::Alarm => {
                self.connections.other_cluster_alarm.raise(conflict.by, now, &self.election.settings().timing);
            }
            Decision::Nothing => {}
        }
    }

    /// Tells the leader how much room this node has. The leader needs that if it removes itself.
    fn declare_capacity(&mut self, now: Instant, peer: usize) {
        let leads = self.state().peers.get(peer).is_some_and(|peer| Some(peer.id) == self.leader());
        // A leader writes its term into the document before its first change. Until then it needs no capacity.
        if leads && self.document().version.term == self.term() {
            self.connections.declare_capacity(now, self.election.settings(), peer);
        }
    }

    /// Processes the datagram of a *stranger*: a node that has the key, but is not among this node's peers.
    ///
    /// The stranger may be joining, or may be a member that was added by a document which this node has missed. A
    /// datagram that is of no use for either case is refused. The first arm that matches decides.
    fn receive_from_stranger(&mut self, now: Instant, datagram: &mut [u8]) -> Result<Receipt, DatagramError> {
        let received = self.connections.decrypt_from_stranger(now, local(&self.election), datagram);
        let (id, content) = received.ok_or(DatagramError::Sender)?;
        let own_origin = self.document().origin;

        match content {
            // After a recovery, the cluster has a new origin. Tell it to the joiner at once, because the joiner would
            // otherwise take the old origin from a former member.
            FromStranger::Joiner(request) if self.term().recoveries() > 0 => {
                self.connections.begin_visit(id, request, own_origin);
            }
            // Without a recovery, a joiner gets no answer until it is added to the members.
            FromStranger::Joiner(_) => return Err(DatagramError::Sender),

            // One of the two nodes is outdated, so the stranger must not become a peer, nor bring its document.
            FromStranger::Request { source, origin, has_leader, conflict: Some(conflict), .. } if own_origin != 0 => {
                let decision = self.decision(conflict);
                if matches!(decision, Decision::Retire(_)) {
                    // A request can be a replay, so only a reply may retire this node.
                    self.connections.ask_stranger(id, source, origin, has_leader);
                } else {
                    self.resolve(now, conflict);
                }
                if decision == Decision::Alarm && !self.connections.needs_visitor() {
                    // The stranger then keeps asking in turn, so the alarm lasts while it runs.
                    self.connections.ask_stranger(id, source, origin, has_leader);
                }
            }
            // The cluster may have two leaders. A reply tells more than a request.
            FromStranger::Request { source, origin, has_leader: true, has_met_receiver: true, .. }
                if self.leader().is_some() =>
            {
                self.connections.ask_stranger(id, source, origin, true);
            }
            FromStranger::Reply { counter, reply } => {
                if let Some(conflict) = self.connections.handle_stranger_reply(local(&self.election), counter, &reply) {
                    self.resolve(now, conflict);
                }
            }

            // The remaining arms look for a newer document. A node with a leader gets every document from that leader.
            _ if self.leader().is_some() => return Err(DatagramError::Sender),
            // This node is joining, and has no origin yet. The stranger may belong to the cluster from before a
            // recovery. So the members in `Config::join` get the restart wait to answer first. After that wait, only a
            // stranger with a leader is heard, because this node's vote could revive a cluster that has lost its majority.
            FromStranger::Request { has_leader, .. }
                if own_origin == 0 && (!has_leader || self.election.has_just_started()) =>
            {
                return Err(DatagramError::Sender);
            }
            // The stranger becomes a peer, so that the two nodes can complete a handshake and compare their documents.
            FromStranger::Request { .. } if self.state().has_spare_place() => {
                self.election.admit(id);
                self.connections.update(now, local(&self.election));
            }
            // Members take up all places for peers. The stranger becomes the visitor, which can only bring a document.
            FromStranger::Request { source, origin, .. } => self.connections.begin_visit(id, source, origin),
            // If the message has announced a newer document, `decrypt_from_stranger` has arranged to ask for it.
            FromStranger::Message => {}
            FromStranger::Document(bytes) => self.receive_document(now, id, bytes)?,
        }

        // A stranger has no replay window, so its datagram proves nothing about the present.
        Ok(Receipt { sender: id, is_fresh: false, proof: Proof::Nothing })
    }

    fn receive_document(&mut self, now: Instant, from: NodeId, bytes: &[u8]) -> Result<(), DatagramError> {
        let is_newer =
            postcard::from_bytes(bytes).is_ok_and(|theirs: DocumentVersion| theirs > self.document().version);
        let Some(document) = Document::decode_for(self.id(), bytes) else {
            // An older document that does not fit does no harm.
            if is_newer {
                let timing = &self.election.settings().timing;
                self.connections.too_large_alarm.raise(from, now, timing);
                // The alarm may name an earlier leader.
                self.connections.too_large_alarm.prolong(now, timing);
            }
            return Err(DatagramError::DocumentTooLarge);
        };
        // A joining node without a spare place takes the origin from the document of a visitor.
        let origin = self.document().origin;
        if origin != 0 && document.origin != origin {
            return Err(DatagramError::Cluster);
        }
        if is_newer {
            self.connections.too_large_alarm = RecurringAlarm::CLEAR;
            self.connections.has_skipped_boots = false;
        }
        self.election.receive_document(from, document);
        self.connections.update(now, local(&self.election));
        Ok(())
    }

    fn receive_reply(&mut self, now: Instant, from: usize, source: Source, reply: &Reply) -> HandshakeResult {
        self.election.end_isolation();
        let result = self.connections.handle_reply(local(&self.election), from, source, reply);
        match result {
            HandshakeResult::Refused => {}
            HandshakeResult::Accepted { is_new } => {
                if self.document().origin == 0 {
                    // This node is joining, and has met its cluster.
                    self.election.set_origin(reply.origin);
                }
                if is_new {
                    self.election.set_incarnation(from, source.sender);
                }
            }
            HandshakeResult::Conflict(conflict) => self.resolve(now, conflict),
        }
        result
    }

    /// Tells the election which kind of lease the sender of a handshake has, if it is the peer's known incarnation.
    fn note_lease_kind(&mut self, from: usize, source: Source) {
        let peer = self.state().peers.get(from).filter(|peer| peer.incarnation == source.sender);
        if let Some(id) = peer.map(|peer| peer.id).filter(|_| self.election.has_exclusive_leases()) {
            self.election.set_lease_kind(id, self.connections.is_exclusive(from, &source.sender));
        }
    }
}
