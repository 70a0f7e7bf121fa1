//! Finds the duties that are open, and fails if one is overdue.
//!
//! It sees the outputs, and the alarms and members that programs can see. It never asks who leads.

use std::{collections::BTreeMap, time::Duration};

use symphony_raft::{Alarm, NodeId};

use super::{
    View,
    duty::{Duty, LOOP_RESTARTS},
    machine::Machine,
    situation::Situation,
    story::Work,
    weakness::Weakness,
};

/// A node counts a member's silence only while it does not follow. So no name is due within the usual bound while the
/// leadership keeps moving, as it does when the work fails everywhere: after this many starts in one situation.
const RESTLESS_STARTS: usize = 8;

pub(super) struct Oracle {
    timeout: Duration,
    /// See [`super::Rig::PATIENCE`].
    patience: Option<Duration>,
    /// When the story has last changed the situation, and how many works had started by then.
    changed_at: Duration,
    starts_at_change: usize,
    starts_at_check: usize,
    /// The open duties, and since when their time runs.
    open: Vec<(Duty, Duration)>,
}

/// All that the oracle knows at one moment.
pub(super) struct Scene<'a> {
    pub(super) now: Duration,
    pub(super) situation: &'a Situation,
    pub(super) machine: &'a Machine,
    /// The nodes that run.
    pub(super) views: &'a BTreeMap<u16, View>,
}

impl Oracle {
    pub(super) const fn new(timeout: Duration, patience: Option<Duration>) -> Self {
        Self {
            timeout,
            patience,
            changed_at: Duration::ZERO,
            starts_at_change: 0,
            starts_at_check: 0,
            open: Vec::new(),
        }
    }

    /// Starts the time of all duties again.
    pub(super) fn note_change(&mut self, now: Duration, machine: &Machine) {
        self.changed_at = now;
        self.starts_at_change = machine.starts;
        self.open.clear();
    }

    pub(super) fn open_duties(&self) -> impl Iterator<Item = Duty> {
        self.open.iter().map(|(duty, _)| *duty)
    }

    pub(super) fn check(&mut self, scene: &Scene<'_>) -> Result<(), String> {
        if let Some(failure) = &scene.machine.failure {
            return Err(failure.clone());
        }

        if self.starts_at_check != scene.machine.starts {
            // There may be a new leader.
            self.open.retain(|(duty, _)| !matches!(duty, Duty::Name(_) | Duty::Show(_)));
            self.starts_at_check = scene.machine.starts;
        }
        self.open = self.find_duties(scene).into_iter().map(|duty| (duty, self.open_since(duty, scene.now))).collect();

        for (duty, since) in &self.open {
            let bound = self.patience.unwrap_or(duty.bound(self.timeout));
            if scene.now - *since > bound {
                return Err(format!("{duty:?} is not done within {bound:?}"));
            }
        }
        Ok(())
    }

    fn open_since(&self, duty: Duty, now: Duration) -> Duration {
        if matches!(duty, Duty::EndAlarm(..)) && self.patience.is_none() {
            // An alarm about a member that has long been well is wrong from its first moment.
            return self.changed_at;
        }
        self.open.iter().find(|(open, _)| *open == duty).map_or(now, |(_, since)| *since)
    }

    fn find_duties(&self, scene: &Scene<'_>) -> Vec<Duty> {
        let worker = self.steady_worker(scene);
        let mut duties = Vec::new();

        if scene.situation.can_work() && worker.is_none() {
            duties.push(Duty::BringOutputBack);
            if scene.machine.output_at(scene.now).is_none() && scene.alarms().next().is_none() {
                duties.push(Duty::WorkOrRaiseAlarm);
            }
        }
        if scene.situation.must_survive && worker.is_none() {
            duties.push(Duty::Survive);
        }
        if scene.machine.wants_write && worker.is_some_and(|worker| scene.can_commit(worker)) {
            duties.push(Duty::WriteSetPoint);
        }
        if let Some(worker) = worker.filter(|_| scene.situation.replacement.is_none()) {
            duties.extend(scene.hidden_weaknesses(worker).map(Duty::Show));
        }

        // A leader that keeps restarting forgets whom it misses.
        let may_forget = worker.is_none() && scene.situation.hosts.values().any(|host| host.restart_loop.is_some());
        if scene.machine.starts - self.starts_at_change < RESTLESS_STARTS && !may_forget {
            duties.extend(scene.unnamed_members().map(Duty::Name));
        }
        duties.extend(scene.wrong_alarms().map(|(node, alarm)| Duty::EndAlarm(node, alarm)));

        if scene.is_replacement_unreported() {
            duties.push(Duty::ReportReplacement);
        }
        if worker.is_some_and(|worker| scene.could_finish_replacement(worker)) {
            duties.push(Duty::FinishReplacement);
        }
        duties
    }

    /// Returns the healthy node whose output has been on for a timeout in this situation. No single lease is that long.
    fn steady_worker(&self, scene: &Scene<'_>) -> Option<u16> {
        let output = scene.machine.output_at(scene.now)?;
        let is_steady = scene.now - output.since.max(self.changed_at) >= self.timeout;
        (is_steady && scene.situation.is_healthy(output.node)).then_some(output.node)
    }
}

impl Scene<'_> {
    /// Returns whether a node lists the members as they are after the replacement, with their kinds and priorities.
    pub(super) fn lists_future_members(&self, id: u16) -> bool {
        let future = self.situation.future_members();
        let Some(view) = self.views.get(&id) else { return false };
        view.members.len() == future.len() && future.iter().all(|member| view.members.contains(member))
    }

    /// Returns an alarm whose cause lasts. One that only remains from an earlier chapter would hide a missing one.
    pub(super) fn warning(&self) -> Option<(u16, Alarm)> {
        self.alarms().find(|(id, alarm)| match alarm {
            Alarm::WorkFailed(_) => !self.situation.is_healthy(*id),
            Alarm::KeepsRestarting { node } => self.situation.hosts[&node.0].restart_loop.is_some(),
            _ => !is_about_results(*alarm),
        })
    }

    /// A lease proves that a majority answers, but not that it can save.
    fn can_commit(&self, worker: u16) -> bool {
        let situation = self.situation;
        situation.reaches_majority(worker)
            || self.views.keys().all(|id| situation.is_sound(*id) == situation.is_well(*id))
    }

    fn hidden_weaknesses(&self, worker: u16) -> impl Iterator<Item = Weakness> {
        let alarms = &self.views[&worker].alarms;
        let all = Weakness::find(self.situation, self.machine, worker).into_iter();
        all.filter(|weakness| !alarms.iter().any(|alarm| weakness.is_shown_by(*alarm)))
    }

    /// Returns the alarms of the nodes that are well. One with the wrong key misses all others.
    fn alarms(&self) -> impl Iterator<Item = (u16, Alarm)> {
        let well = self.views.iter().filter(|(id, _)| self.situation.is_well(**id));
        well.flat_map(|(id, view)| view.alarms.iter().map(|alarm| (*id, *alarm)))
    }

    fn has_alarm(&self, wanted: Alarm) -> bool {
        self.alarms().any(|(_, alarm)| alarm == wanted)
    }

    fn unnamed_members(&self) -> impl Iterator<Item = u16> {
        let members: Vec<_> = self.situation.certain_members().iter().map(|member| member.id.0).collect();
        let has_reporter = members.iter().any(|id| self.situation.is_sound(*id));
        members.into_iter().filter(move |id| {
            has_reporter && !self.situation.is_well(*id) && !self.has_alarm(Alarm::MemberSilent { node: NodeId(*id) })
        })
    }

    fn wrong_alarms(&self) -> impl Iterator<Item = (u16, Alarm)> {
        let members = self.situation.certain_members();
        // A node that is being added or removed hears little, and is heard little.
        let is_member = move |id: u16| members.iter().any(|member| member.id.0 == id);

        self.alarms().filter(move |(id, alarm)| match alarm {
            _ if !is_member(*id) => false,
            // It outlasts its cause by ten minutes.
            Alarm::WorkFailed(_) => false,
            Alarm::MemberSilent { node } if is_member(node.0) => self.situation.are_connected(*id, node.0),
            Alarm::MemberSilent { .. } | Alarm::ReplacementUnfinished { .. } => self.situation.replacement.is_none(),
            Alarm::Unreachable { node, peer } => {
                is_member(node.0) && is_member(peer.0) && self.situation.are_connected(node.0, peer.0)
            }
            Alarm::CannotSave { node } => self.situation.hosts[&node.0].storage_broken_after.is_none(),
            Alarm::KeepsRestarting { node } => self.situation.hosts[&node.0].starts <= LOOP_RESTARTS,
            Alarm::CannotWork { node } => self.situation.hosts[&node.0].work.get() == Work::Healthy,
            // No story gives a cause for any other.
            _ => !is_about_results(*alarm),
        })
    }

    fn is_replacement_unreported(&self) -> bool {
        let Some(replacement) = self.situation.replacement else { return false };
        let is_known = |id: &u16| self.situation.is_well(*id) && self.situation.hosts[id].knows_replacement;
        let is_done = |id: &u16| *id != replacement.spare.id.0 && self.lists_future_members(*id);

        self.views.keys().any(is_known)
            && !self.views.keys().any(is_done)
            && !self.has_alarm(Alarm::ReplacementUnfinished { old: NodeId(replacement.old) })
    }

    fn could_finish_replacement(&self, worker: u16) -> bool {
        let situation = self.situation;
        let Some(replacement) = situation.replacement else { return false };
        let is_outdated = |id: u16| situation.are_connected(worker, id) && !self.lists_future_members(id);

        situation.hosts[&worker].knows_replacement
            && situation.are_connected(worker, replacement.spare.id.0)
            && situation.reaches_majority(worker)
            && situation.future_members().iter().any(|member| is_outdated(member.id.0))
    }
}

/// Returns whether an alarm sums up earlier chapters. The module `trial` judges these.
const fn is_about_results(alarm: Alarm) -> bool {
    matches!(alarm, Alarm::WorkInterrupted | Alarm::FlashWears { .. } | Alarm::MemberUnreliable { .. })
}
