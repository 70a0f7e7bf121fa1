//! Checks that the cluster would survive the loss of its leader, while that still lives.
//!
//! Heartbeats prove only that a member answers the leader. To take over, it must also reach the other members with a
//! vote, save, stay up, and be able to work. So followers probe each other with handshake requests, which every release
//! answers and nobody saves. They tell the leader what they find in a [`Report`].
//!
//! Three modules measure a symptom, whatever its cause: [`interruptions`] of the work, [`wear`] of the flash, and the
//! [`presence`] of a member.
//!
//! These modules count time in four units:
//!
//! | unit | what it is | with [`crate::Timing::ETHERNET`] |
//! |---|---|---|
//! | *grace time* | the silence after which a member gets [`Alarm::MemberSilent`] | 40 s |
//! | *tick* | a twentieth of the grace time; the alarms are updated once in each | 2 s |
//! | *turn* | a tick and a sixteenth; in each, a follower probes the next member | 2.125 s |
//! | *beat* | a heartbeat interval | 0.25 s |
//!
//! For example, node 1 leads, and the link between nodes 2 and 3 breaks. Node 2 probes node 3 in vain for 20 turns,
//! about 43 s. It then raises [`Alarm::Unreachable`], and reports that to node 1 every 6 s. Node 1 raises the same
//! alarm.
//!
//! # What raises no alarm
//!
//! A broken link takes longer to show in clusters of more than 16 members, and a failure that comes and goes takes
//! longer, the rarer it is. The loss of 5 % of all datagrams raises no alarm if the shortest election timeout is four
//! heartbeats or more, and a step of the work takes at most a fifth of a heartbeat. With `Timing::LOCAL`, or with
//! longer steps, that loss does interrupt the work.
//!
//! Besides those in `docs/library.md`, these weaknesses go unnoticed:
//!
//! - Storage that is too slow for an election, once `LoopStalled` has ended. The probes write nothing, but on Linux a
//!   follower notices a state file that has become read-only.
//! - A former leader whose work has failed or stalled, once its alarm has ended.
//! - On tokio, work that reloads a timer too late. Only the watchdog finds that.
//! - With a driver, a member that is too late only by the output's stop time, which the driver does not know.
//! - A member that misses only values that are replaced within a second or two.
//! - A link between two followers that delays datagrams by less than a lease, or loses only long ones. It shows once
//!   one of them leads.
//! - Short and rare outages of a link, such as 35 s in every 20 minutes. A longer outage that is as rare shows only
//!   while it lasts.
//! - Restarts of all members in turn, as with one bug in their firmware. Only a member that stays up can count them.
//! - The saves of a member that runs a plain `Node`, and the link between two such members.
//!
//! A member that cannot save a new term sends nothing, so the leader shows `MemberSilent` instead of `CannotSave`.

mod cover;
mod interruptions;
mod member;
mod metronome;
mod presence;
mod raised;
mod report;
mod saves;
mod series;
mod wear;

use heapless::Vec;

use self::{
    cover::Period,
    member::Checked,
    metronome::Metronome,
    raised::Raised,
    report::{Finding, Report},
    saves::Saves,
};
pub(crate) use self::{interruptions::Interruptions, wear::Wear};
use super::silence::Silence;
use crate::{Alarm, Duration, Instant, MemberKind, Node, NodeId, Receipt, Role, config::Settings};

/// The ticks of the grace time, after which a member is [silent](Alarm::MemberSilent).
const GRACE_TICKS: u16 = 20;

/// The ticks for which an alarm about such a symptom outlasts its cause, so that a person sees it.
const ALARM_TICKS: u16 = 15 * GRACE_TICKS;

/// The most links that a follower probes in every heartbeat interval: all that it has among five members.
const DOUBTED_LINKS_MAX: usize = 3;

/// A turn is longer than a tick by the tick divided by this. In step with the ticks, all probes could miss a link that
/// fails for one second in every five.
const TURN_EXTRA_DIVISOR: u64 = 16;

/// The ticks between two repetitions of a report. Several fit into the grace time, so that some may be lost.
const REPORT_INTERVAL_TICKS: usize = 3;

#[derive(Debug)]
pub(crate) struct Redundancy<const P: usize> {
    tick: Metronome,
    beat: Metronome,
    turn: Metronome,
    updated_at: Instant,
    /// See the module `cover`.
    pub(super) lead_time: Duration,
    ticks: usize,
    /// Begins at this node's id, so that nodes that start together do not probe the same member at once.
    turns: usize,
    members: Vec<Checked, P>,
    saves: Saves,
    pub(crate) interruptions: Interruptions,
    pub(crate) wear: Wear,
    /// The ticks for which this node has been unable to work.
    unfit_for: u16,
    raised: Raised,
}

impl<const P: usize> Redundancy<P> {
    pub(super) fn new(settings: &Settings, grace: Duration) -> Self {
        let tick_micros = grace.as_micros() / u64::from(GRACE_TICKS);
        Self {
            tick: Metronome::new(Duration::from_micros(tick_micros)),
            beat: Metronome::new(settings.timing.heartbeat_interval),
            turn: Metronome::new(Duration::from_micros(tick_micros + tick_micros / TURN_EXTRA_DIVISOR)),
            updated_at: Instant::MIN,
            lead_time: Duration::ZERO,
            ticks: 0,
            turns: settings.id.0.into(),
            members: Vec::new(),
            saves: Saves::default(),
            interruptions: Interruptions::default(),
            wear: Wear::default(),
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
        self.check_answers(node, now);
        self.interruptions.update(node, now);
        if self.beat.advance(now) {
            self.probe_doubted_links(node);
        }
        if self.turn.advance(now) {
            self.probe(node);
        }
        if !self.tick.advance(now) {
            return;
        }

        self.ticks = self.ticks.wrapping_add(1);
        self.saves.tick(node.stats().waits_for_save && !self.delays_save(node, now));
        self.interruptions.tick(node, now, &mut self.raised);
        self.unfit_for = if is_unfit { self.unfit_for.saturating_add(1) } else { 0 };
        self.update_members(node, now);

        self.raise_alarms(node, now, silence);
        self.send_report(node, now, silence);
    }

    pub(super) fn alarms(&self) -> impl Iterator<Item = Alarm> {
        self.raised.alarms()
    }

    pub(super) fn poll_alarm(&mut self) -> Option<Alarm> {
        self.raised.poll_alarm()
    }

    /// Returns whether the node's next save waits, to spare the flash. To the election, that is slow storage.
    pub(crate) fn delays_save<const V: usize>(&self, node: &Node<P, V>, now: Instant) -> bool {
        self.wear.delays_all(now) || self.wear.delays_restarts(now) && !node.election.is_save_urgent()
    }

    /// On a leader, adds to each member's absence the time since the previous update in which its answers alone would
    /// not have kept the output on. See the modules `cover` and `presence`.
    fn check_answers<const V: usize>(&mut self, node: &Node<P, V>, now: Instant) {
        let start = core::mem::replace(&mut self.updated_at, now);
        // A leader that misses all members is itself to blame.
        let lease_until = self.interruptions.lease_until().filter(|until| *until > now);
        let period = lease_until.map(|lease_until| Period { start, end: now, lease_until, lead_time: self.lead_time });

        for (index, member) in self.members.iter_mut().enumerate() {
            if let Some(answer) = node.election.latest_answer(index) {
                member.check_answer(period.as_ref(), &node.election.settings().timing, &answer);
            }
        }
    }

    /// Probes as often as a leader sends heartbeats, to learn whether a link could keep a lease.
    fn probe_doubted_links<const V: usize>(&mut self, node: &mut Node<P, V>) {
        let mut probes = 0;
        for member in &mut self.members {
            let may_probe = probes < DOUBTED_LINKS_MAX && member.is_probed && node.leader().is_some();
            if may_probe && member.beat(&node.election.settings().timing) {
                node.connections.probe(member.id);
                probes += 1;
            }
        }
    }

    /// Keeps a record for each peer, at the peer's index.
    fn update_members<const V: usize>(&mut self, node: &Node<P, V>, now: Instant) {
        for (index, peer) in node.state().peers().iter().enumerate() {
            match self.members.get_mut(index) {
                Some(member) if member.id == peer.id && node.document().lists(peer.id) => {
                    member.tick(peer.incarnation.boot);
                    let answer = node.election.latest_answer(index);
                    member.judge(now, self.tick.interval, &node.election.settings().timing, answer);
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

        self.turns = self.turns.wrapping_add(1);
        let turn = self.turns % self.members.len().max(1);

        for (index, member) in self.members.iter_mut().enumerate() {
            // A member that the leader reports as silent is not probed. The leader has an alarm for it, which a further
            // alarm from each follower would bury.
            let is_missed_by_leader =
                leader_finds == Some(Finding::Silent(member.id)) || leader_finds == Some(Finding::SeveralSilent);
            member.is_probed = !is_missed_by_leader && must_probe(node, member.id);
            if !member.is_probed {
                member.forget_probes();
            } else if member.is_probe_due(index == turn, leader.is_some()) {
                node.connections.probe(member.id);
            }
        }
    }

    fn raise_alarms<const V: usize>(&mut self, node: &Node<P, V>, now: Instant, silence: &Silence<P>) {
        let own = node.id();
        let raised = &mut self.raised;
        raised.keep_if(self.saves.are_failing(), Alarm::CannotSave { node: own });
        raised.keep_if(self.wear.is_too_fast(now), Alarm::FlashWears { node: own });

        for member in &mut self.members {
            let id = member.id;
            raised.keep_if(member.keeps_restarting(), Alarm::KeepsRestarting { node: id });
            if !silence.names(id) {
                raised.keep_if(member.is_unreachable(), unreachable(own, id));
                raised.keep_if(member.health.in_heartbeats.is_too_low(), Alarm::MemberUnreliable { node: id });
                raised.keep_if(member.health.clock.has_failed(), Alarm::ClockDiffers { node: id });
            }

            if node.role() == Role::Leader {
                raise_reported(raised, member, node);
            } else if node.leader() != Some(id) {
                // Followers report only to the leader. A node that no longer leads would not hear that a reported fault
                // has ended, so it forgets the report.
                member.report = Report::NONE;
            }
        }
        raised.end_others();
    }

    /// Sends a follower's report to the leader, and a leader's to those with a vote. A healthy cluster sends none.
    fn send_report<const V: usize>(&self, node: &mut Node<P, V>, now: Instant, silence: &Silence<P>) {
        let leads = node.role() == Role::Leader;
        let report = if leads {
            Report::new(find_silent(node, silence), node.document())
        } else {
            let wearing = self.wear.is_too_fast(now).then_some(Finding::Wearing(node.id()));
            let report = Report::new(self.first_finding().or(wearing), node.document());
            report.with_own_faults(self.saves.are_failing(), self.unfit_for > GRACE_TICKS)
        };

        let is_news = core::mem::replace(&mut node.connections.report, report.0) != report.0;
        let is_repeated = report != Report::NONE && self.ticks.is_multiple_of(REPORT_INTERVAL_TICKS);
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
        self.members.iter().find(|member| member.keeps_restarting()).map(|member| Finding::Restarting(member.id))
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
        // The member may be this leader itself, which cannot count its own restarts.
        Some(Finding::Restarting(peer)) => raised.keep(Alarm::KeepsRestarting { node: peer }),
        Some(Finding::Wearing(peer)) => raised.keep(Alarm::FlashWears { node: peer }),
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
