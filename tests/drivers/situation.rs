//! What the story has done to the cluster so far. No node knows this, but the oracle's demands depend on it.

use std::{
    cell::Cell,
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
    time::Duration,
};

use symphony_raft::{Member, MemberKind};

use super::story::Work;

pub(super) struct Situation {
    /// A replacement changes this list only when it is finished.
    pub(super) members: Vec<Member>,
    /// The members, the spare, and those that were replaced.
    pub(super) hosts: BTreeMap<u16, Host>,
    /// The sender and the receiver of datagrams that are lost.
    pub(super) cuts: BTreeSet<(u16, u16)>,
    pub(super) replacement: Option<Replacement>,
    /// A member has died while no alarm showed, so no fault excuses a stop of the work.
    pub(super) must_survive: bool,
}

#[derive(Default)]
pub(super) struct Host {
    pub(super) is_on: bool,
    pub(super) has_wrong_key: bool,
    pub(super) work: Rc<Cell<Work>>,
    /// `replace_member` was called since the latest start.
    pub(super) knows_replacement: bool,
    /// The latest set-point before its storage broke; none while that works.
    pub(super) storage_broken_after: Option<u32>,
    pub(super) restart_loop: Option<RestartLoop>,
    pub(super) starts: u32,
}

#[derive(Clone, Copy)]
pub(super) struct RestartLoop {
    pub(super) period: Duration,
    pub(super) next_at: Duration,
}

#[derive(Clone, Copy)]
pub(super) struct Replacement {
    pub(super) old: u16,
    pub(super) spare: Member,
    /// The spare has run, so it may have its vote, and the old member may be gone.
    pub(super) has_spare_run: bool,
}

impl Situation {
    pub(super) fn new(founders: &[Member]) -> Self {
        let hosts = founders.iter().map(|member| (member.id.0, Host::default())).collect();
        Self { members: founders.to_vec(), hosts, cuts: BTreeSet::new(), replacement: None, must_survive: false }
    }

    pub(super) fn host(&mut self, id: u16) -> &mut Host {
        self.hosts.get_mut(&id).unwrap()
    }

    pub(super) fn running(&self) -> Vec<u16> {
        self.hosts.iter().filter(|(_, host)| host.is_on).map(|(id, _)| *id).collect()
    }

    pub(super) fn members_and_spare(&self) -> Vec<Member> {
        self.members.iter().copied().chain(self.replacement.map(|replacement| replacement.spare)).collect()
    }

    /// Returns the members as they are after the replacement.
    pub(super) fn future_members(&self) -> Vec<Member> {
        let old = self.replacement.map(|replacement| replacement.old);
        self.members_and_spare().into_iter().filter(|member| Some(member.id.0) != old).collect()
    }

    /// Returns the members that are on the list however far the replacement has come.
    pub(super) fn certain_members(&self) -> Vec<Member> {
        let lists = self.possible_lists();
        self.members.iter().copied().filter(|member| lists.iter().all(|list| list.contains(member))).collect()
    }

    /// Returns whether a node runs with the right key.
    pub(super) fn is_well(&self, id: u16) -> bool {
        self.hosts[&id].is_on && !self.hosts[&id].has_wrong_key
    }

    /// Returns whether a node is well, stays up, and can save.
    pub(super) fn is_sound(&self, id: u16) -> bool {
        let host = &self.hosts[&id];
        self.is_well(id) && host.storage_broken_after.is_none() && host.restart_loop.is_none()
    }

    pub(super) fn is_healthy(&self, id: u16) -> bool {
        self.is_well(id) && self.hosts[&id].work.get() == Work::Healthy
    }

    /// Returns whether two nodes are well, and hear each other.
    pub(super) fn are_linked(&self, one: u16, other: u16) -> bool {
        let is_cut = self.cuts.contains(&(one, other)) || self.cuts.contains(&(other, one));
        self.is_well(one) && self.is_well(other) && !is_cut
    }

    /// Returns whether two nodes are sound, and hear each other.
    pub(super) fn are_connected(&self, one: u16, other: u16) -> bool {
        self.are_linked(one, other) && self.is_sound(one) && self.is_sound(other)
    }

    pub(super) fn reaches_majority(&self, id: u16) -> bool {
        self.possible_lists().iter().all(|list| {
            let reached = list.iter().filter(|member| self.are_connected(id, member.id.0));
            2 * reached.count() > list.len()
        })
    }

    /// Returns whether a connected majority has a healthy voter.
    pub(super) fn can_work(&self) -> bool {
        let mut voters = self.certain_members().into_iter().filter(|member| member.kind == MemberKind::Voter);
        voters.any(|voter| self.is_healthy(voter.id.0) && self.reaches_majority(voter.id.0))
    }

    /// Returns the lists of those with a vote that may be in force.
    fn possible_lists(&self) -> Vec<Vec<Member>> {
        if self.replacement.is_some_and(|replacement| replacement.has_spare_run) {
            vec![self.members.clone(), self.members_and_spare(), self.future_members()]
        } else {
            vec![self.members.clone()]
        }
    }
}
