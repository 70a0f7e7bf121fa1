//! The faults that stop no work, but could stop the next failover. The worker's own alarms must show them.

use symphony_raft::{Alarm, MemberKind};

use super::{machine::Machine, situation::Situation, story::Work};

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Weakness {
    /// This member is cut off from another, although both reach the worker.
    Link(u16),
    Storage(u16),
    Restarts(u16),
    SelfTest(u16),
}

impl Weakness {
    /// Returns the weaknesses that a worker can learn of.
    pub(super) fn find(situation: &Situation, machine: &Machine, worker: u16) -> Vec<Self> {
        let mut found = Vec::new();
        for id in situation.members.iter().map(|member| member.id.0).filter(|id| situation.are_linked(worker, *id)) {
            let host = &situation.hosts[&id];
            // Nobody can know of broken storage before it has something to save.
            if host.storage_broken_after.is_some_and(|set_point| set_point < machine.acknowledged) {
                found.push(Self::Storage(id));
            }
            if host.restart_loop.is_some() {
                found.push(Self::Restarts(id));
            }
            if situation.is_sound(id) && host.work.get() == Work::FailsSelfTest {
                found.push(Self::SelfTest(id));
            }
            if has_weak_link(situation, worker, id) {
                found.push(Self::Link(id));
            }
        }
        found
    }

    pub(super) const fn is_shown_by(self, alarm: Alarm) -> bool {
        match (self, alarm) {
            (Self::Link(id), Alarm::Unreachable { node, peer }) => id == node.0 || id == peer.0,
            // A member that cannot save a new term sends nothing more.
            (Self::Storage(id), Alarm::CannotSave { node } | Alarm::MemberSilent { node })
            | (Self::Restarts(id), Alarm::KeepsRestarting { node })
            | (Self::SelfTest(id), Alarm::CannotWork { node }) => id == node.0,
            _ => false,
        }
    }
}

fn has_weak_link(situation: &Situation, worker: u16, id: u16) -> bool {
    let reached = || situation.members.iter().filter(|member| situation.are_connected(worker, member.id.0));
    // While the leader misses several members, the followers leave all alarms to it.
    let misses_several = reached().count() + 1 < situation.members.len();
    let misses_voter = reached().any(|other| other.kind == MemberKind::Voter && !situation.are_linked(id, other.id.0));
    situation.is_sound(id) && misses_voter && !misses_several
}
