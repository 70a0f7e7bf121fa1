//! The interface of an election without datagrams, for tests: messages go in and out as values.

use super::{Election, Outgoing};
use crate::{
    config::Config,
    document::Document,
    message::Message,
    state::PersistentState,
    time::{Duration, Instant},
    types::NodeId,
};

/// What the program does next for an [`Election`]: see [`crate::Output`].
#[derive(Clone, Debug)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum ElectionOutput<const PEERS_MAX: usize, const VALUE_MAX: usize = 0> {
    /// Save this state, then call [`Election::handle_saved`].
    Save(PersistentState<PEERS_MAX, VALUE_MAX>),
    /// Send this message.
    Send {
        /// The receiver.
        to: NodeId,
        /// The message.
        message: Message,
    },
    /// Send this document.
    SendDocument {
        /// The receiver.
        to: NodeId,
        /// The document.
        document: Document<PEERS_MAX, VALUE_MAX>,
    },
    /// React to this event.
    Event(crate::Event),
    /// Poll again after this time, or after the next call of any other function.
    Wait(Duration),
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    /// Starts a node. Counts the start in its state, as [`crate::Node::new`] does.
    #[must_use]
    pub fn new(config: Config<PEERS_MAX>, mut state: PersistentState<PEERS_MAX, VALUE_MAX>, now: Instant) -> Self {
        state.start(&config);
        Self::start(config, state, now)
    }

    /// Returns what to do next: see [`crate::Node::poll`].
    pub fn poll(&mut self, now: Instant) -> ElectionOutput<PEERS_MAX, VALUE_MAX> {
        self.handle_timers(now);
        if let Some(event) = self.poll_event() {
            ElectionOutput::Event(event)
        } else if let Some(state) = self.poll_save() {
            ElectionOutput::Save(state)
        } else if let Some((peer, outgoing)) = self.poll_message() {
            let to = self.peers.get(peer).map_or(self.settings.id, |peer| peer.member.id);
            match outgoing {
                Outgoing::Message(message) => ElectionOutput::Send { to, message },
                Outgoing::Document => ElectionOutput::SendDocument { to, document: self.document().clone() },
            }
        } else {
            ElectionOutput::Wait(self.wait(Instant::MAX))
        }
    }

    /// Processes a message. A message from a node that is not a peer is ignored.
    pub fn handle_message(&mut self, now: Instant, from: NodeId, message: Message) {
        self.advance(now);
        if let Some(peer) = self.peer_index(from) {
            self.receive(peer, message);
        }
    }

    /// Processes a document. One from a node that is not a peer is ignored, and so is one that this node has no room
    /// for.
    pub fn handle_document(&mut self, now: Instant, from: NodeId, document: Document<PEERS_MAX, VALUE_MAX>) {
        self.advance(now);
        if self.peer_index(from).is_some()
            && let Some(document) = document.kept_by(self.settings.id)
        {
            self.receive_document(from, document);
        }
    }

    fn peer_index(&self, id: NodeId) -> Option<usize> {
        self.peers.iter().position(|peer| peer.member.id == id)
    }
}
