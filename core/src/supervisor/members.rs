//! Adds, removes or replaces a member, through as many changes of the document as that takes.

use core::{fmt, ops::ControlFlow};

use super::{Progress, patience};
use crate::{Change, ChangeError, Instant, Member, MemberChange, Node, NodeId, Role};

/// Why a driver has not finished a change of the members. A part of it may be done, and the call is safe to repeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub enum MemberError {
    /// This node does not lead, or hands over. Make the call on the leader.
    NotLeader,
    /// The new member has not answered. It stays in the list, and gets its vote when it answers. A member that it
    /// replaces is removed only then.
    NoAnswer(NodeId),
    /// A member cannot be replaced under its own id.
    SameId,
    /// The leader has refused a step.
    Refused(ChangeError),
}

/// A change of the members that is under way.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct MemberTask {
    pub(super) add: Option<Member>,
    pub(super) remove: Option<NodeId>,
    /// When this node took the first step, as a leader.
    began_at: Option<Instant>,
}

impl MemberTask {
    /// Returns a task that adds a member, waits until that has its vote, and then removes another.
    pub fn new(add: Option<Member>, remove: Option<NodeId>) -> Result<Self, MemberError> {
        if add.is_some_and(|member| Some(member.id) == remove) {
            return Err(MemberError::SameId);
        }
        Ok(Self { add, remove, began_at: None })
    }

    pub(super) const fn replacing(old: NodeId, new: Member) -> Self {
        Self { add: Some(new), remove: Some(old), began_at: None }
    }

    /// Takes the next step. Breaks when all is committed.
    pub(super) fn step<const P: usize, const V: usize>(
        &mut self,
        node: &mut Node<P, V>,
        now: Instant,
    ) -> Progress<MemberError> {
        let version = node.document().version();
        let next = self.next_change(node);
        let is_leader = node.role() == Role::Leader;

        // A leader needs a commit of its own term. A node that has begun the task and no longer leads may have finished
        // it too: a leader that has removed itself hands over as soon as that is committed.
        let is_current = if is_leader { version.term == node.term() } else { self.began_at.is_some() };
        if next == Ok(None) && node.election.committed() == version && is_current {
            return Ok(ControlFlow::Break(()));
        }
        if !is_leader {
            return Err(MemberError::NotLeader);
        }

        let obstacle = match next {
            Ok(member) => MemberError::Refused(propose(node, now, member)?),
            Err(obstacle) => obstacle,
        };
        if now - *self.began_at.get_or_insert(now) > patience(node) {
            return Err(obstacle);
        }
        Ok(ControlFlow::Continue(node.election.settings().timing.heartbeat_interval))
    }

    /// Returns the first change that the document lacks, or an error while the new member waits for its vote.
    pub(super) fn next_change<const P: usize, const V: usize>(
        &self,
        node: &Node<P, V>,
    ) -> Result<Option<MemberChange>, MemberError> {
        if let Some(wanted) = self.add {
            let listed = node.document().member(wanted.id);
            if listed.kind.joined() != wanted.kind.joined() || listed.priority != wanted.priority {
                return Ok(Some(MemberChange::Set(wanted)));
            }
            if listed.kind != listed.kind.joined() {
                return Err(MemberError::NoAnswer(wanted.id));
            }
        }
        let listed = self.remove.filter(|id| node.document().lists(*id));
        Ok(listed.map(MemberChange::Remove))
    }
}

/// Proposes a change, and returns what there is to wait for. An empty change commits an inherited document.
fn propose<const P: usize, const V: usize>(
    node: &mut Node<P, V>,
    now: Instant,
    member: Option<MemberChange>,
) -> Result<ChangeError, MemberError> {
    match node.change(now, &Change { member, value: None }) {
        Ok(_) => Ok(ChangeError::InProgress { waiting_for: None }),
        Err(obstacle @ (ChangeError::InProgress { .. } | ChangeError::NoQuorum)) => Ok(obstacle),
        Err(ChangeError::NotLeader | ChangeError::HandingOver { .. }) => Err(MemberError::NotLeader),
        Err(error) => Err(MemberError::Refused(error)),
    }
}

impl fmt::Display for MemberError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotLeader => f.write_str("this node does not lead; make the call on the leader"),
            Self::NoAnswer(id) => {
                write!(f, "node {} does not answer; check its address, its key, and that it runs with `join`", id.0)
            }
            Self::SameId => f.write_str("the new member needs an id that was never used in this cluster"),
            Self::Refused(error) => error.fmt(f),
        }
    }
}

impl core::error::Error for MemberError {}
