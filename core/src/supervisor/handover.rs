//! Moves the leadership away from a node that cannot work.
//!
//! With [`crate::Timing::ETHERNET`], such a leader does this:
//!
//! 1. It hands over to the member with the next id that can take over. Node 2 of three tries node 3, and then node 1.
//! 2. If none can, another voter may still be able to work: one that is cut off from the leader but reaches the
//!    witness, or one that defers to the leader. So the leader steps down if a voter has not answered for 1 s, or has a
//!    higher priority. It does so only after it has led for 1 s, and only once per failure or per 128 s.
//! 3. If a voter has a higher priority, the node then stays paused for 2 s, so that this voter campaigns first.
//! 4. Until the next leader is elected, the node is reluctant: it leads only if no other can.
//!
//! A voter *defers* if its own work has failed lately: it then does not take the work from a leader of lower priority.
//! The module `work` has the lengths of these waits.
//!
//! A leader that cannot work and knows no successor steps down, because it cannot tell whether a standby is dead or
//! only cut off from it. If the standby is dead, that costs one election.
//!
//! An exclusive lease delays the hand-over instead of the successor. A plain lease can end early, so a successor that
//! must not overlap has to wait a whole lease. With an exclusive lease, the leader keeps its heartbeats going until its
//! program has stopped.
//!
//! The driver never shortens a time that `lease.remaining()` has returned, because the work may have loaded that time
//! into a hardware timer, which outlives the work's future. Only these returned times delay a hand-over. Work that
//! never calls `remaining` moves at once.

use super::work::WorkHistory;
use crate::{Command, CommandError, Instant, MemberKind, Node, NodeId, Role};

#[derive(Debug)]
pub(super) struct Handover {
    phase: Phase,
    /// The earliest time for the next step-down. If all other voters are dead, each costs an election for nothing.
    may_step_down_at: Instant,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Idle,
    /// The node is paused, and leads until its lease is released.
    SteppingDown,
    /// The node stays paused for an election timeout. A voter that defers is reluctant too, and must campaign first.
    Yielding {
        until: Instant,
    },
    /// The node is reluctant until the next leader is elected, even if its backoff ends before.
    StandingBack,
}

impl Handover {
    pub(super) const fn new() -> Self {
        Self { phase: Phase::Idle, may_step_down_at: Instant::MIN }
    }

    /// Allows one step-down, because the work has failed again.
    pub(super) const fn allow_step_down(&mut self) {
        self.may_step_down_at = Instant::MIN;
    }

    pub(super) const fn needs_pause(&self) -> bool {
        matches!(self.phase, Phase::SteppingDown | Phase::Yielding { .. })
    }

    pub(super) fn update<const P: usize, const V: usize>(
        &mut self,
        node: &mut Node<P, V>,
        now: Instant,
        work: &WorkHistory,
    ) {
        match self.phase {
            Phase::Idle => self.leave_if_resting(node, now, work),
            Phase::SteppingDown if node.role() != Role::Leader => self.phase = phase_after_step_down(node, now),
            Phase::Yielding { .. } | Phase::StandingBack if node.leader().is_some() => self.phase = Phase::Idle,
            Phase::Yielding { until } if now >= until => self.phase = Phase::StandingBack,
            Phase::SteppingDown | Phase::Yielding { .. } | Phase::StandingBack => {}
        }
    }

    /// Returns until when the node leads only if no other can.
    pub(super) fn reluctance_end<const P: usize, const V: usize>(
        &self,
        node: &Node<P, V>,
        work: &WorkHistory,
    ) -> Instant {
        if self.phase != Phase::Idle {
            Instant::MAX
        } else if would_be_preferred(node) {
            work.rests_until().max(work.defers_until())
        } else {
            work.rests_until()
        }
    }

    fn leave_if_resting<const P: usize, const V: usize>(
        &mut self,
        node: &mut Node<P, V>,
        now: Instant,
        work: &WorkHistory,
    ) {
        let Some(leading_since) = work.leading_since() else { return };
        if now >= work.rests_until() || hand_over_in_turn(node, now) {
            return;
        }

        // A new leader knows no successor until the voters have answered.
        let has_waited_for_answers = now - leading_since >= node.election.settings().timing.election_timeout_min;
        if has_waited_for_answers && now >= self.may_step_down_at && may_have_unknown_successor(node, now) {
            self.phase = Phase::SteppingDown;
            self.may_step_down_at = now + work.longest_backoff();
        }
    }
}

/// Hands over to the member with the next id that can take over, and returns whether there is one. With the election's
/// own choice, two members whose work fails slowly could pass it back and forth beside a healthy third.
fn hand_over_in_turn<const P: usize, const V: usize>(node: &mut Node<P, V>, now: Instant) -> bool {
    let own = node.id();
    let distance = |id: &NodeId| id.0.wrapping_sub(own.0);
    let mut tried = own;
    loop {
        let untried = node.peers(now).map(|peer| peer.id).filter(|id| distance(id) > distance(&tried));
        let Some(next) = untried.min_by_key(distance) else { return false };
        if node.handle_command(now, Command::Transfer(Some(next))) != Err(CommandError::NoSuccessor) {
            return true;
        }
        tried = next;
    }
}

/// Returns whether a voter may be able to work, although it has not offered this leader to take over.
fn may_have_unknown_successor<const P: usize, const V: usize>(node: &Node<P, V>, now: Instant) -> bool {
    let timeout = node.election.settings().timing.election_timeout_min;
    let mut voters = node.peers(now).filter(|peer| peer.kind == MemberKind::Voter);
    let may_be_cut_off = voters.any(|voter| voter.answered_ago >= Some(timeout));
    may_be_cut_off || may_be_deferred_to(node)
}

fn phase_after_step_down<const P: usize, const V: usize>(node: &Node<P, V>, now: Instant) -> Phase {
    if may_be_deferred_to(node) {
        Phase::Yielding { until: now + node.election.settings().timing.election_timeout_max }
    } else {
        Phase::StandingBack
    }
}

/// Returns whether a voter has a higher priority than this node. Only such a voter defers.
fn may_be_deferred_to<const P: usize, const V: usize>(node: &Node<P, V>) -> bool {
    let document = node.document();
    document.members().any(|member| member.kind == MemberKind::Voter && member.priority > document.own.priority)
}

/// Returns whether this node has a higher priority than the leader; without a leader, than any voter.
fn would_be_preferred<const P: usize, const V: usize>(node: &Node<P, V>) -> bool {
    let document = node.document();
    let voters = document.members().filter(|member| member.kind == MemberKind::Voter);
    let mut rivals = voters.filter(|voter| node.leader().is_none_or(|leader| leader == voter.id));
    rivals.any(|rival| rival.priority < document.own.priority)
}
