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

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    /// Returns how long this node waits for the next heartbeat of `leader`: the shortest election timeout, and one
    /// heartbeat interval for each voter that ranks higher, up to the longest timeout.
    pub(super) fn ranked_timeout(&mut self, leader: NodeId) -> Duration {
        let own = self.document().own;
        if own.kind != MemberKind::Voter || self.has_rules_of_release_0_1() {
            return self.draw_election_timeout();
        }
        let mut timeout = self.settings.timing.election_timeout_min;
        for peer in &self.peers {
            if peer.member.id != leader && outranks(peer.member, own) {
                timeout = timeout + self.settings.timing.heartbeat_interval;
            }
        }
        timeout.min(self.settings.timing.election_timeout_max)
    }

    /// Lets a peer go first that gets this node's pre-vote, once per election timeout. The peer needs time to save its
    /// new term, and a second candidate in that time would split the votes.
    pub(super) fn give_way(&mut self, to: Member) {
        if self.gave_way {
            return;
        }
        let timing = self.settings.timing;
        let is_ranked_round = !self.has_rules_of_release_0_1()
            && self.leader_heard_ago().is_some_and(|ago| ago < timing.election_timeout_max + timing.heartbeat_interval);
        // The peer's storage is probably as slow as this one. If a save takes longer than a heartbeat interval, ranked
        // timers would otherwise make one candidate after the other.
        let until =
            self.now + timing.heartbeat_interval + if is_ranked_round { self.save_time() } else { Duration::ZERO };
        match self.role {
            RoleState::Follower => self.election_timer.put_off(until),
            // This node has missed the last heartbeat, so the two have timed out together.
            RoleState::PreCandidate { .. } if is_ranked_round && outranks(to, self.document().own) => {
                #[cfg(feature = "defmt")]
                defmt::debug!("{}: giving way to {}", self.term(), to.id);
                self.role = RoleState::Follower;
                self.heartbeat_timer.stop();
                self.election_timer.start(until);
            }
            _ => return,
        }
        self.gave_way = true;
    }

    /// Repeats the requests for pre-votes as soon as a voter stops protecting the leader that it heard `ago`. That
    /// voter may have got the last heartbeat a moment later than this node.
    pub(super) fn ask_again_after_protection(&mut self, ago: Duration) {
        let left = self.settings.timing.election_timeout_min - ago;
        if left > Duration::ZERO && !self.has_rules_of_release_0_1() {
            self.heartbeat_timer.start(self.heartbeat_timer.deadline().min(self.now + left));
        }
    }

    /// Lets the others go first if this node is reluctant, once after each leader. Returns whether it has done so.
    pub(super) fn stand_back(&mut self) -> bool {
        let stands_back = self.is_reluctant && !self.stood_back && self.quorum > 1;
        if stands_back {
            self.stood_back = true;
            let timeout = self.settings.timing.election_timeout_max + self.draw_election_timeout();
            self.start_election_timer(timeout);
        }
        stands_back
    }
}

/// Returns whether `one` is a voter that campaigns before `other`.
fn outranks(one: Member, other: Member) -> bool {
    one.kind == MemberKind::Voter && (one.priority, Reverse(one.id)) > (other.priority, Reverse(other.id))
}
