//! Builds the messages that wait to be sent.

use super::{Election, Peer, Pending, RoleState};
use crate::{
    message::{Body, Message},
    persistence::Saved,
    quorum::VoterSet,
    types::NodeId,
};

/// What [`Election::poll_message`] sends.
pub(crate) enum Outgoing {
    Message(Message),
    /// This node's document. It may be long, so it is not copied.
    Document,
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    /// Returns what to send next and the index of the peer it is for; none before term, vote and boot are saved.
    #[inline] // With this and `poll_event` inlined, a typed heartbeat takes 37 ns instead of 54.
    pub(crate) fn poll_message(&mut self) -> Option<(usize, Outgoing)> {
        let saved = self.persistence.saved()?;
        loop {
            let (index, peer) = self.peers.iter_mut().enumerate().find(|(_, peer)| peer.pending != 0)?;
            let pending = peer.take_pending()?;
            if pending == Pending::Document && !self.withholds_document_from(index) {
                return Some((index, Outgoing::Document));
            }
            if let Some(body) = self.peers.get(index).and_then(|peer| self.build(saved, peer, pending)) {
                // Naming a document confirms it, so it must be the saved one.
                let document = self.persistence.saved_document();
                return Some((index, Outgoing::Message(Message { term: saved.term(), document, body })));
            }
        }
    }

    #[cfg_attr(target_os = "none", inline(never))] // Saves a supervised node 90 bytes on a Cortex-M3.
    pub(super) fn send_to(&mut self, to: NodeId, message: Pending) {
        if let Some(peer) = self.peers.iter_mut().find(|peer| peer.member.id == to) {
            peer.send(message);
        }
    }

    /// Sends a request to every voter that is not in `answered`.
    pub(super) fn request_from_voters(&mut self, request: Pending, answered: VoterSet) {
        for (index, peer) in self.peers.iter_mut().enumerate() {
            if peer.member.kind.has_vote() && !answered.contains(index) {
                peer.send(request);
            }
        }
    }

    /// Builds a message with the latest information; none if there is no longer a reason to send it.
    fn build(&self, saved: Saved<'_, PEERS_MAX, VALUE_MAX>, peer: &Peer, pending: Pending) -> Option<Body> {
        let sent = self.now;
        let echo = peer.timestamp;
        Some(match (pending, self.role) {
            (Pending::HeartbeatReply, _) => self.heartbeat_reply(peer),
            (Pending::RequestVoteReply, _) => Body::RequestVoteReply { verdict: self.vote_verdict(saved, peer), sent },
            (Pending::RequestPreVoteReply, _) => {
                let verdict = self.pre_vote_verdict(peer);
                Body::RequestPreVoteReply { round: peer.round?, verdict, sent }
            }
            (Pending::TimeoutNow, _) if self.successor() == Some(peer.member.id) => {
                // Voters would refuse a candidate without the latest document (thesis, section 3.10).
                if !peer.has_document {
                    return None;
                }
                Body::TimeoutNow { echo }
            }
            (Pending::Heartbeat, RoleState::Leader(_)) => Body::Heartbeat { sent, echo },
            (Pending::RequestVote, RoleState::Candidate { released_term, .. }) => Body::RequestVote { released_term },
            (Pending::RequestPreVote, RoleState::PreCandidate { round, .. }) => Body::RequestPreVote { round },
            (Pending::CompareDocuments, _) => Body::CompareDocuments,
            // The role has changed since the message was queued, or the document is withheld.
            _ => return None,
        })
    }
}
