//! Checks that the cluster would survive the loss of its leader, while that still lives.
//!
//! Heartbeats prove only that a member answers the leader. To take over, it must also reach the other members with a
//! vote, save, stay up, and be able to work. So followers probe each other with handshake requests, which every release
//! answers and nobody saves. They tell the leader what they find in a [`Report`].
//!
//! Time is counted in *ticks*, of which the grace time has [`GRACE`]. A process that was frozen counts one tick, because
//! it has not listened.

mod campaigns;
mod member;
mod raised;
mod report;
mod restarts;
mod saves;

use heapless::Vec;

use self::{
    campaigns::Campaigns,
    member::Checked,
    raised::Raised,
    report::{Finding, Report},
    saves::Saves,
};
use super::silence::Silence;
use crate::{Alarm, Duration, Instant, MemberKind, Node, NodeId, Receipt, Role};

/// The ticks of the grace time, after which a member is [silent](Alarm::MemberSilent).
const GRACE: u16 = 20;

/// The fewest ticks between two probes of a member that answers. In a large cluster, each member has its own tick.
const ROUND_MIN: usize = 10;

/// The ticks between two repetitions of a report. Several fit into the grace time, so that some may be lost.
const REPORT_INTERVAL: usize = 3;

#[derive(Debug)]
pub(super) struct Redundancy<const P: usize> {
    tick: Duration,
    ticked_at: Instant,
    /// Begins at this node's id, so that nodes that start together do not probe the same member at once.
    ticks: usize,
    members: Vec<Checked, P>,
    saves: Saves,
    campaigns: Campaigns,
    /// The ticks for which this node has been unable to work.
    unfit_for: u16,
    raised: Raised,
}

impl<const P: usize> Redundancy<P> {
    pub(super) fn new(own: NodeId, grace: Duration) -> Self {
        Self {
            tick: Duration::from_micros(grace.as_micros() / u64::from(GRACE)),
            ticked_at: Instant::MIN,
            ticks: own.0.into(),
            members: Vec::new(),
            saves: Saves::default(),
            campaigns: Campaigns::default(),
            unfit_for: 0,
            raised: Raised::default(),
        }
    }

    pub(super) fn heard(&mut self, receipt: Receipt) {
        if let Some(member) = self.members.iter_mut().find(|member| member.id == receipt.sender) {
            member.heard(receipt.proof);
        }
    }

    pub(super) fn save_ended(&mut self, has_succeeded: bool) {
        self.saves.ended(has_succeeded);
    }

    /// Probes, reports and updates the alarms, if a tick is due. `is_unfit` says that this node cannot work until
    /// somebody repairs it.
    pub(super) fn update<const V: usize>(
        &mut self,
        node: &mut Node<P, V>,
        now: Instant,
        silence: &Silence<P>,
        is_unfit: bool,
    ) {
        self.campaigns.note_lease(node, now);
        if !self.begin_tick(now) {
            return;
        }

        self.saves.tick(node.stats().waits_for_save);
        self.campaigns.tick(node);
        self.unfit_for = if is_unfit { self.unfit_for.saturating_add(1) } else { 0 };
        self.update_members(node);
        self.probe(node);

        self.raise_alarms(node, silence);
        self.send_report(node, silence);
    }

    pub(super) fn alarms(&self) -> impl Iterator<Item = Alarm> {
        self.raised.alarms()
    }

    pub(super) fn poll_alarm(&mut self) -> Option<Alarm> {
        self.raised.poll_alarm()
    }

    /// Returns whether a tick is due. Ticks wake nobody up, but come with the next heartbeat.
    fn begin_tick(&mut self, now: Instant) -> bool {
        // The clock may have gone back.
        self.ticked_at = self.ticked_at.min(now);
        let due_at = self.ticked_at + self.tick;
        if now < due_at {
            return false;
        }

        self.ticked_at = if now - due_at < self.tick { due_at } else { now };
        self.ticks = self.ticks.wrapping_add(1);
        true
    }

    /// Keeps a record for each peer, at the peer's index.
    fn update_members<const V: usize>(&mut self, node: &Node<P, V>) {
        for (index, peer) in node.state().peers().iter().enumerate() {
            match self.members.get_mut(index) {
                Some(member) if member.id == peer.id && node.document().lists(peer.id) => {
                    member.tick(peer.incarnation.boot);
                }
                Some(former) => *former = Checked::new(peer),
                None => drop(self.members.push(Checked::new(peer))),
            }
        }
    }

    fn probe<const V: usize>(&mut self, node: &mut Node<P, V>) {
        let leader = node.leader();
        let of_leader = self.members.iter().find(|member| Some(member.id) == leader);
        let leader_finds = of_leader.and_then(|leader| leader.report.finding(node.document()));
        let turn = self.ticks % self.members.len().max(ROUND_MIN);

        for (index, member) in self.members.iter_mut().enumerate() {
            // The leader names a dead member. The same news from each follower would bury that alarm.
            let is_missed_by_leader =
                leader_finds == Some(Finding::Silent(member.id)) || leader_finds == Some(Finding::SeveralSilent);
            if is_missed_by_leader || !must_probe(node, member.id) {
                member.forget_probes();
            } else if member.is_probe_due(index == turn, leader.is_some()) {
                node.connections.probe(member.id);
            }
        }
    }

    fn raise_alarms<const V: usize>(&mut self, node: &Node<P, V>, silence: &Silence<P>) {
        let own = node.id();
        let raised = &mut self.raised;
        raised.keep_if(self.saves.are_failing(), Alarm::CannotSave { node: own });
        raised.keep_if(self.campaigns.are_failing(), Alarm::ElectionsFail);

        for member in &mut self.members {
            let id = member.id;
            raised.keep_if(member.restarts.is_loop(), Alarm::KeepsRestarting { node: id });
            raised.keep_if(member.is_unreachable() && !silence.names(id), unreachable(own, id));

            if node.role() == Role::Leader {
                raise_reported(raised, member, node);
            } else if node.leader() != Some(id) {
                // Only a leader is told when a fault has ended.
                member.report = Report::NONE;
            }
        }
        raised.end_others();
    }

    /// Sends a follower's report to the leader, and a leader's to those with a vote. A healthy cluster sends none.
    fn send_report<const V: usize>(&self, node: &mut Node<P, V>, silence: &Silence<P>) {
        let leads = node.role() == Role::Leader;
        let report = if leads {
            Report::new(find_silent(node, silence), node.document())
        } else {
            let report = Report::new(self.first_finding(), node.document());
            report.with_own_faults(self.saves.are_failing(), self.unfit_for > GRACE)
        };

        let is_news = core::mem::replace(&mut node.connections.report, report.0) != report.0;
        let is_repeated = report != Report::NONE && self.ticks.is_multiple_of(REPORT_INTERVAL);
        if !is_news && !is_repeated {
            return;
        }
        for member in &self.members {
            if node.leader() == Some(member.id) || leads && node.document().member(member.id).kind.has_vote() {
                node.connections.probe(member.id);
            }
        }
    }

    /// Returns the one finding that a follower's report has room for. The leader sees most restarts itself.
    fn first_finding(&self) -> Option<Finding> {
        if let Some(member) = self.members.iter().find(|member| member.is_unreachable()) {
            return Some(Finding::Unreachable(member.id));
        }
        self.members.iter().find(|member| member.restarts.is_loop()).map(|member| Finding::Restarting(member.id))
    }
}

/// Returns whether an election may need the link to `peer`, and nothing else tests it.
fn must_probe<const P: usize, const V: usize>(node: &Node<P, V>, peer: NodeId) -> bool {
    let has_heartbeats = node.role() == Role::Leader || node.leader() == Some(peer);
    // A node that sends nothing must not blame the network.
    let is_mute = !node.election.may_send() || node.state().is_retired();
    let may_carry_vote = match (node.document().own.kind, node.document().member(peer).kind) {
        (MemberKind::Voter, other) | (other, MemberKind::Voter) => other.has_vote(),
        _ => false,
    };
    may_carry_vote && !has_heartbeats && !is_mute
}

/// Raises on the leader what a follower has reported.
fn raise_reported<const P: usize, const V: usize>(raised: &mut Raised, member: &Checked, node: &Node<P, V>) {
    raised.keep_if(member.report.cannot_save(), Alarm::CannotSave { node: member.id });
    raised.keep_if(member.report.cannot_work(), Alarm::CannotWork { node: member.id });
    match member.report.finding(node.document()) {
        Some(Finding::Unreachable(peer)) => raised.keep(unreachable(member.id, peer)),
        // A leader that restarts forgets that it does.
        Some(Finding::Restarting(peer)) => raised.keep(Alarm::KeepsRestarting { node: peer }),
        Some(Finding::Silent(_) | Finding::SeveralSilent) | None => {}
    }
}

/// Returns the members with a vote that this leader misses.
fn find_silent<const P: usize, const V: usize>(node: &Node<P, V>, silence: &Silence<P>) -> Option<Finding> {
    let mut silent = silence.quiet_members().filter(|id| node.document().member(*id).kind.has_vote());
    let first = silent.next()?;
    Some(if silent.next().is_some() { Finding::SeveralSilent } else { Finding::Silent(first) })
}

/// Returns the same alarm for both ends of a link.
fn unreachable(one: NodeId, other: NodeId) -> Alarm {
    Alarm::Unreachable { node: one.min(other), peer: one.max(other) }
}
