//! Judges a whole cluster: a term has one leader, a hand-over is final, and no two nodes work at once.

use std::collections::BTreeMap;

use symphony_raft::{Body, Instant, Message, NodeId, Role, Term};

use super::{
    Node, TIMING,
    network::Packet,
    situations::{self, Situation},
};
use crate::common::{
    State,
    fuzz::{datagram::PlainDocument, failure::fail, rules::Ballots},
};

#[derive(Default)]
pub struct Oracle {
    pub reached: Vec<Situation>,
    ballots: BTreeMap<NodeId, Ballots>,
    leaders: BTreeMap<Term, NodeId>,
    handovers: BTreeMap<Term, Handover>,
    /// The node that has worked last, its fencing token, and when its output is off.
    worker: Option<NodeId>,
    token: Term,
    off_at: Instant,
}

/// The first `TimeoutNow` of a term.
struct Handover {
    leader: NodeId,
    successor: NodeId,
    sent_at: Instant,
    document: PlainDocument,
    /// The successor has got this message, or a repetition.
    has_arrived: bool,
}

impl Oracle {
    pub fn successor(&self, term: Term) -> Option<NodeId> {
        self.handovers.get(&term).map(|handover| handover.successor)
    }

    pub fn reach(&mut self, situation: Situation) {
        if !self.reached.contains(&situation) {
            self.reached.push(situation);
        }
    }

    /// Checks a node after a call.
    pub fn judge_node(&mut self, now: Instant, node: &Node) {
        let id = node.id();
        let leads = node.role() == Role::Leader;
        if leads {
            let first = *self.leaders.entry(node.term()).or_insert(id);
            require!(LeadershipIsEarned, first == id, "n{} leads in the term of n{}", id.0, first.0);
        }

        let Some(handover) = self.handovers.get(&node.term()).filter(|handover| handover.leader == id) else { return };
        let lease = node.lease(now).or(node.held_lease(now));
        require!(HandoverIsFinal, lease.is_none(), "n{} has a lease after it has sent TimeoutNow", id.0);

        // A leader may still write its term into an inherited document.
        let document = PlainDocument::new(node.document());
        let is_unchanged = document.members == handover.document.members && document.value == handover.document.value;
        require!(HandoverIsFinal, is_unchanged || !leads, "n{} writes after it has sent TimeoutNow", id.0);
    }

    /// Checks a datagram against earlier ones, and against the state that its sender has saved.
    pub fn judge_sent(&mut self, now: Instant, node: &Node, saved: &State, packet: &Packet) {
        let Packet { from, to, message, .. } = *packet;
        let ballots = self.ballots.entry(from).or_default();
        if let Err(breach) = ballots.check_sent(from, to, message, node.state(), Some(saved)) {
            fail(breach.rule, &format!("n{} {}", from.0, breach.detail));
        }

        match message.map(|message| message.body) {
            Some(Body::TimeoutNow { .. }) => self.judge_handover(now, node, to),
            Some(Body::RequestVote { released_term: Some(term) }) => self.judge_released_term(now, from, term),
            _ => {}
        }
    }

    /// Records a datagram that the node has accepted.
    pub fn record_received(&mut self, node: &Node, packet: &Packet) {
        if let Some(Message { term, body: Body::TimeoutNow { .. }, .. }) = packet.message
            && let Some(handover) = self.handovers.get_mut(&term)
        {
            handover.has_arrived = true;
        }
        if let Some(situation) = situations::of_report(node, packet) {
            self.reach(situation);
        }
    }

    /// Checks a step of the work, which keeps the output on until `off_at`.
    pub fn judge_work(&mut self, now: Instant, id: NodeId, token: Term, off_at: Instant) {
        require!(HandoverIsFinal, self.successor(token).is_none(), "n{} works after it has sent TimeoutNow", id.0);
        require!(LeaseIsEarned, self.leaders.get(&token) == Some(&id), "n{} works in a term that it never led", id.0);
        require!(LeaseStaysExclusive, token >= self.token, "n{} works with an outdated fencing token", id.0);

        if let Some(other) = self.worker.filter(|other| *other != id) {
            require!(LeaseStaysExclusive, now >= self.off_at, "n{} works while the output of n{} is on", id.0, other.0);
            let is_successor = self.successor(self.token) == Some(id);
            self.reach(if is_successor { Situation::SuccessorWorks } else { Situation::WorkFailsOver });
        }
        self.worker = Some(id);
        self.token = token;
        self.off_at = self.off_at.max(off_at);
    }

    /// Records that a program has cleared the timer of its output.
    pub fn record_stop(&mut self, id: NodeId, off_at: Instant) {
        if self.worker == Some(id) {
            self.off_at = self.off_at.min(off_at);
        }
    }

    fn judge_handover(&mut self, now: Instant, node: &Node, successor: NodeId) {
        let leader = node.id();
        let is_on = self.worker == Some(leader) && now < self.off_at;
        require!(LeaseStaysExclusive, !is_on, "n{} hands over while its output is on", leader.0);

        let document = PlainDocument::new(node.document());
        let handover = Handover { leader, successor, sent_at: now, document, has_arrived: false };
        let first = self.handovers.entry(node.term()).or_insert(handover);
        require!(HandoverIsFinal, first.successor == successor, "n{} names a second successor", leader.0);
    }

    fn judge_released_term(&mut self, now: Instant, candidate: NodeId, term: Term) {
        let handover = self.handovers.get(&term);
        let has_led = self.leaders.get(&term) == Some(&candidate);
        let was_asked = handover.is_some_and(|handover| handover.successor == candidate && handover.has_arrived);
        require!(HandoverIsFinal, has_led || was_asked, "n{} names a term that nobody released to it", candidate.0);

        if let Some(handover) = handover
            && has_led
            && now - handover.sent_at >= TIMING.election_timeout_min
        {
            self.reach(Situation::GivesUpOnSuccessor { was_asked: handover.has_arrived });
        }
    }
}
