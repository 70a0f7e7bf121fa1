//! The way of a datagram into a node.

use super::{Node, local};
use crate::{
    alarm::RecurringAlarm,
    document::{Document, DocumentVersion},
    error::DatagramError,
    secure::{Content, FromStranger, Handshake, HandshakeResult, Received, Source},
    stats::count,
    time::Instant,
    types::NodeId,
};

/// A datagram that a node has accepted: see [`Node::receive`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct Receipt {
    /// The node that made the datagram.
    pub sender: NodeId,
    /// Whether the present run of the sender made the datagram for the present run of this node, and it has not arrived
    /// before. Otherwise it may be a recording. A handshake request is never fresh.
    pub is_fresh: bool,
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Node<PEERS_MAX, VALUE_MAX> {
    /// Processes a datagram, which is decrypted in place. Pass only the bytes that were received.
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
        let Received { from, content, source } = self.channels.decrypt(now, local(&self.election), datagram)?;
        let peer = *self.state().peers.get(from).ok_or(DatagramError::Sender)?;
        let is_fresh = match content {
            Content::Message(message) => {
                self.election.receive(from, message);
                self.declare_capacity(now, from);
                true
            }
            Content::Document(bytes) => {
                self.receive_document(now, peer.id, bytes)?;
                self.declare_capacity(now, from);
                true
            }
            Content::Handshake(request) if source.is_request => {
                self.channels.handle_request(now, local(&self.election), from, source, &request);
                self.note_lease_kind(from, source);
                // Even the request of the known run may have arrived before, when that run had no replay window yet.
                false
            }
            Content::Handshake(reply) => {
                let result = self.receive_reply(from, source, &reply);
                self.note_lease_kind(from, source);
                matches!(result, HandshakeResult::Accepted { .. })
            }
        };
        Ok(Receipt { sender: peer.id, is_fresh })
    }

    /// Declares this node's capacity to a peer that leads and has written a document, as it does before any change.
    fn declare_capacity(&mut self, now: Instant, peer: usize) {
        let leads = self.state().peers.get(peer).is_some_and(|peer| Some(peer.id) == self.leader());
        if leads && self.document().version.term == self.term() {
            self.channels.declare_capacity(now, self.election.settings(), peer);
        }
    }

    /// Listens to an unknown node of this cluster while there is no leader: this node may have missed the change that
    /// has added it.
    ///
    /// A joining node without an origin cannot tell that cluster from the one before a recovery. So the members that it
    /// has named get time to answer, and a recovered one does that even before it has added the node. Afterwards the
    /// node listens only to a leader, because its own vote could revive a cluster that has none.
    fn receive_from_stranger(&mut self, now: Instant, datagram: &mut [u8]) -> Result<Receipt, DatagramError> {
        let received = self.channels.decrypt_from_stranger(now, local(&self.election), datagram);
        let ((id, content), own_origin) = (received.ok_or(DatagramError::Sender)?, self.document().origin);
        match content {
            FromStranger::Joiner(request) if self.term().recoveries() > 0 => {
                self.channels.begin_visit(id, request, own_origin);
            }
            FromStranger::Joiner(_) => return Err(DatagramError::Sender),
            _ if self.leader().is_some() => return Err(DatagramError::Sender),
            FromStranger::Request { leads, .. } if own_origin == 0 && (!leads || self.election.has_just_started()) => {
                return Err(DatagramError::Sender);
            }
            FromStranger::Request { .. } if self.state().has_spare_place() => {
                self.election.admit(id);
                self.channels.update(now, local(&self.election));
            }
            FromStranger::Request { source, origin, .. } => self.channels.begin_visit(id, source, origin),
            FromStranger::Message => {}
            FromStranger::Document(bytes) => self.receive_document(now, id, bytes)?,
        }
        // A stranger has no replay window.
        Ok(Receipt { sender: id, is_fresh: false })
    }

    fn receive_document(&mut self, now: Instant, from: NodeId, bytes: &[u8]) -> Result<(), DatagramError> {
        let is_newer =
            postcard::from_bytes(bytes).is_ok_and(|theirs: DocumentVersion| theirs > self.document().version);
        let Some(document) = Document::decode_for(self.id(), bytes) else {
            if is_newer {
                let timing = &self.election.settings().timing;
                self.channels.too_large_alarm.raise(from, now, timing);
                // The alarm may name an earlier leader.
                self.channels.too_large_alarm.prolong(now, timing);
            }
            return Err(DatagramError::DocumentTooLarge);
        };
        // A joining node without a spare place takes the origin from the document of a visitor.
        let origin = self.document().origin;
        if origin != 0 && document.origin != origin {
            return Err(DatagramError::Cluster);
        }
        if is_newer {
            self.channels.too_large_alarm = RecurringAlarm::CLEAR;
        }
        self.election.receive_document(from, document);
        self.channels.update(now, local(&self.election));
        Ok(())
    }

    fn receive_reply(&mut self, from: usize, source: Source, reply: &Handshake) -> HandshakeResult {
        self.election.end_isolation();
        let has_just_started = self.election.has_just_started();
        let result = self.channels.handle_reply(local(&self.election), from, source, reply, has_just_started);
        match result {
            HandshakeResult::Refused => {}
            HandshakeResult::Accepted { is_new } => {
                if self.document().origin == 0 {
                    self.election.set_origin(reply.members_digest);
                }
                if is_new {
                    self.election.set_incarnation(from, source.sender);
                }
            }
            HandshakeResult::Retired => self.election.retire(),
        }
        result
    }

    /// Tells the election which kind of lease the sender of a handshake has, if it is the peer's known incarnation.
    fn note_lease_kind(&mut self, from: usize, source: Source) {
        let peer = self.state().peers.get(from).filter(|peer| peer.incarnation == source.sender);
        if let Some(id) = peer.map(|peer| peer.id).filter(|_| self.election.has_exclusive_leases()) {
            self.election.set_lease_kind(id, self.channels.is_exclusive(from, &source.sender));
        }
    }
}
