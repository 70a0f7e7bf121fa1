//! Who campaigns first when a leader falls silent.
//!
//! All followers have the same document and have heard the same heartbeats, so they need no random wait. They take
//! turns by *rank*: higher priority first, then lower id. Compare Zhang and Jacobsen, "ESCAPE to Precaution against
//! Leader Failures" (ICDCS 2022). Only the first round is ranked; later ones are random.

use core::cmp::Reverse;

use super::{Election, RoleState};
use crate::{
    config::Member,
    time::Duration,
    types::{MemberKind, NodeId},
};

/// The two ways in which this node leaves its turn to others. It takes each only once, so that its campaign cannot be put
/// off for ever.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Turn {
    /// Since the last leader: see [`Election::let_others_go_first`].
    pub(super) has_let_others_go_first: bool,
    /// Since the election timer was started: see [`Election::postpone_campaign_for`].
    pub(super) has_postponed_campaign: bool,
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    /// Returns how long this node waits for the next heartbeat of `leader`: the shortest election timeout, and one
    /// heartbeat interval for each voter that ranks higher, up to the longest timeout.
    pub(super) fn ranked_timeout(&mut self, leader: NodeId) -> Duration {
        let own = self.document().own;
        if own.kind != MemberKind::Voter {
            // A witness has no rank, because it never campaigns.
            return self.draw_election_timeout();
        }

        let mut timeout = self.settings.timing.election_timeout_min;
        for peer in &self.peers {
            // The leader is the one that will be missing.
            if peer.member.id != leader && outranks(peer.member, own) {
                timeout = timeout + self.settings.timing.heartbeat_interval;
            }
        }
        timeout.min(self.settings.timing.election_timeout_max)
    }

    /// Postpones this node's campaign, so that a peer that has got its pre-vote has time to save a new term and to ask
    /// for votes.
    pub(super) fn postpone_campaign_for(&mut self, candidate: Member) {
        if self.turn.has_postponed_campaign {
            // A candidate that never wins must not hold this node back for ever.
            return;
        }

        let timing = self.settings.timing;
        let is_first_round =
            self.leader_heard_ago().is_some_and(|ago| ago < timing.election_timeout_max + timing.heartbeat_interval);
        // The peer's storage is probably as slow as this one. If a save takes longer than a heartbeat interval, ranked
        // timers would otherwise make one candidate after the other.
        let save_time = if is_first_round { self.save_time() } else { Duration::ZERO };
        let until = self.now + timing.heartbeat_interval + save_time;

        match self.role {
            RoleState::Follower => self.election_timer.put_off(until),
            // This node has missed the last heartbeat, so the two have timed out together. The higher rank goes on.
            RoleState::PreCandidate { .. } if is_first_round && outranks(candidate, self.document().own) => {
                #[cfg(feature = "defmt")]
                defmt::debug!("{}: giving way to {}", self.term(), candidate.id);
                self.role = RoleState::Follower;
                self.heartbeat_timer.stop();
                self.election_timer.start(until);
            }
            _ => return,
        }
        self.turn.has_postponed_campaign = true;
    }

    /// Repeats the requests for pre-votes as soon as a voter stops protecting the leader that it heard `ago`. That
    /// voter may have got the last heartbeat a moment later than this node.
    pub(super) fn ask_again_after_protection(&mut self, ago: Duration) {
        let left = self.settings.timing.election_timeout_min - ago;
        if left > Duration::ZERO {
            self.heartbeat_timer.start(self.heartbeat_timer.deadline().min(self.now + left));
        }
    }

    /// Returns whether this node is reluctant, and the others have not had their turn since the last leader.
    pub(super) const fn must_let_others_go_first(&self) -> bool {
        // With a quorum of one, there is nobody to wait for.
        self.is_reluctant && !self.turn.has_let_others_go_first && self.quorum > 1
    }

    /// Waits until the election timers of all other voters have ended.
    pub(super) fn let_others_go_first(&mut self) {
        self.turn.has_let_others_go_first = true;
        let timeout = self.settings.timing.election_timeout_max + self.draw_election_timeout();
        self.start_election_timer(timeout);
    }
}

/// Returns whether `one` is a voter that campaigns before `other`.
fn outranks(one: Member, other: Member) -> bool {
    one.kind == MemberKind::Voter && (one.priority, Reverse(one.id)) > (other.priority, Reverse(other.id))
}
