//! What a program expects of its node, after its commands and the node's events.

use symphony_raft::{Command, Duration, Event, Instant, Node, NodeId, Role, Term};

use crate::{
    invariant::{Invariant, Violation},
    plan::PEERS_MAX,
};

/// A transfer that an operator has asked for.
#[derive(Clone, Copy, Debug)]
struct Transfer {
    term: Term,
    to: Option<NodeId>,
    /// When it must have ended, on the node's clock.
    ends: Instant,
}

/// The accepted commands and the events of one run of a node.
#[derive(Clone, Debug)]
pub(super) struct Expectations {
    id: NodeId,
    /// The node is paused, since this term.
    paused_since: Option<Term>,
    transfer: Option<Transfer>,
    leader: (Term, Option<NodeId>),
    pub(super) lease: bool,
}

impl Expectations {
    pub(super) fn new(id: NodeId) -> Self {
        Self { id, paused_since: None, transfer: None, leader: (Term(0), None), lease: false }
    }

    /// Records a command that `node` has accepted.
    pub(super) fn record_command(&mut self, command: Command, timeout: Duration, now: Instant, node: &Node<PEERS_MAX>) {
        let to = match command {
            Command::Transfer(to) => to,
            Command::Pause => {
                self.paused_since = self.paused_since.or(Some(node.term()));
                None
            }
            Command::Resume => {
                self.paused_since = None;
                return;
            }
            _ => return,
        };
        let under_way = self.transfer.is_some_and(|transfer| transfer.term == node.term());
        // A transfer that waits for the end of a lease has no deadline.
        let waits = node.held_lease(now).or(node.lease_delay(now)).is_some();
        if node.role() == Role::Leader && !under_way && !waits {
            self.transfer = Some(Transfer { term: node.term(), to, ends: now + timeout });
        }
    }

    pub(super) fn record_event(&mut self, event: Event) {
        match event {
            Event::LeaderChanged { term, leader } => self.leader = (term, leader),
            Event::LeaseAcquired => self.lease = true,
            Event::LeaseLost => self.lease = false,
            _ => {}
        }
    }

    /// Returns whether an operator has named another successor than `to` for the leader of this term.
    pub(super) fn names_another(&self, term: Term, to: NodeId) -> bool {
        let named = self.transfer.filter(|transfer| transfer.term == term).and_then(|transfer| transfer.to);
        named.is_some_and(|named| named != to)
    }

    /// Checks a node that has just returned all its events. `is_saved`: it was told that its present state is saved.
    pub(super) fn check(&self, at_us: u64, now: Instant, is_saved: bool, node: &Node<PEERS_MAX>) -> Option<Violation> {
        let (role, term, leader) = (node.role(), node.term(), node.leader());
        let lease = node.held_lease(now).or(node.lease(now)).is_some();
        let (_, reported_leader) = self.leader;
        let misses_a_loss = self.lease && !lease || reported_leader == Some(self.id) && leader != reported_leader;
        let is_up_to_date =
            self.lease == lease && reported_leader == leader && (leader.is_none() || self.leader == (term, leader));
        let campaigns = matches!(role, Role::PreCandidate | Role::Candidate);
        let leads = role == Role::Leader;
        let invariant = if misses_a_loss || is_saved && !is_up_to_date {
            Invariant::EventsAreComplete
        } else if self.paused_since.is_some_and(|since| campaigns || leads && term > since) {
            Invariant::PausedNodesDoNotCampaign
        } else if self.transfer.is_some_and(|transfer| transfer.term == term && leads && now > transfer.ends) {
            Invariant::TransferEnds
        } else {
            return None;
        };
        let detail = format!("n{}: {role}, {term:?}, leader {leader:?}, lease {lease}; {self:?}", self.id.0);
        Some(Violation { at_us, invariant, detail })
    }
}
