//! What the checks know about one other member: whether its link works, and whether it keeps restarting.
//!
//! The times are those of [`crate::Timing::ETHERNET`]. The parent module defines ticks, turns and beats.
//!
//! A follower probes the member when its turn has come. If no answer arrives:
//!
//! 1. After 2 beats (0.5 s), the link is *in doubt*. For the next 600 s it gets a probe in every beat, from which the
//!    module `presence` learns whether it could keep a lease. These probes pause once 4 s have passed without an
//!    answer.
//! 2. The probe is also repeated in every second turn. After 20 turns (43 s) without any answer, the member is
//!    *unreachable*. So ten probes must fail, and a network that loses a tenth of its datagrams raises no alarm.
//!
//! Five restarts that are at most 1,800 s apart are a *loop*. A member that restarts every 60 s gets the alarm at its
//! fifth restart, and keeps it until 180 s after its last.

use super::{
    ALARM_TICKS, GRACE_TICKS,
    cover::{Cover, Period},
    presence::{ClockCheck, OUTAGE_TIMEOUTS_MAX, Presence},
    report::Report,
    series::Series,
};
use crate::{Boot, Duration, Instant, KnownPeer, NodeId, Timing, election::Answer, node::Proof};

/// The restarts that make a loop. A change of the key takes up to three, and an update one more.
const LOOP_RESTARTS_MIN: u16 = 5;

/// The heartbeat intervals after which a probe without an answer puts the link in doubt.
const DOUBT_AFTER_BEATS: u16 = 2;

/// The turns between two probes of a member that owes an answer.
const RETRY_INTERVAL_TURNS: u16 = 2;

#[derive(Clone, Copy, Debug)]
pub(super) struct Checked {
    pub(super) id: NodeId,
    pub(super) report: Report,
    restarts: Series,
    pub(super) health: Health,
    /// Nothing but probes tests the link to the member.
    pub(super) is_probed: bool,
    boot: Boot,
    /// The ticks since the report has arrived.
    report_age: u16,
    /// The turns since the first probe without an answer, including its own; zero if there is none.
    unanswered_for: u16,
    /// The same in heartbeat intervals.
    unanswered_beats: u16,
}

/// What this node has measured of the member's present incarnation.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Health {
    cover: Cover,
    pub(super) in_heartbeats: Presence,
    pub(super) in_probes: Presence,
    pub(super) clock: ClockCheck,
    /// For this many more ticks, the member gets a probe in every heartbeat interval.
    doubt_ticks: u16,
    /// The member has answered a probe in this tick.
    has_answered_probe: bool,
}

impl Checked {
    pub(super) fn new(peer: &KnownPeer) -> Self {
        Self {
            id: peer.id,
            report: Report::NONE,
            restarts: Series::default(),
            health: Health::default(),
            is_probed: false,
            boot: peer.incarnation.boot,
            report_age: 0,
            unanswered_for: 0,
            unanswered_beats: 0,
        }
    }

    pub(super) const fn heard(&mut self, proof: Proof) {
        match proof {
            Proof::RoundTrip => {
                self.health.has_answered_probe = true;
                self.forget_probes();
            }
            Proof::Report(bits) => {
                self.report = Report(bits);
                self.report_age = 0;
            }
            // The link may work in this direction only.
            Proof::Nothing => {}
        }
    }

    /// Lets a tick pass. `boot` is that of the member's known incarnation.
    pub(super) fn tick(&mut self, boot: Boot) {
        let earlier = core::mem::replace(&mut self.boot, boot);
        // Zero stands for a member that this node has never met.
        let has_restarted = earlier != boot && earlier != Boot(0);
        self.restarts.tick(has_restarted);
        if self.restarts.count >= LOOP_RESTARTS_MIN && !self.keeps_restarting() {
            // The loop is over, so the restart for its repair must not continue it.
            self.restarts = Series::default();
        }
        if has_restarted {
            self.health = Health::default();
        }
        if self.report.cannot_save() {
            // That has an alarm of its own, and explains why the member lacks the document.
            self.health.in_heartbeats = Presence::default();
        }

        self.report_age = self.report_age.saturating_add(1);
        if has_restarted || self.report_age > GRACE_TICKS {
            self.report = Report::NONE;
        }
    }

    /// Judges the answers of this tick. Only a leader has an `answer`.
    pub(super) fn judge(&mut self, now: Instant, tick: Duration, timing: &Timing, answer: Option<Answer>) {
        let health = &mut self.health;
        health.doubt_ticks = health.doubt_ticks.saturating_sub(1);
        health.in_probes.tick(tick, core::mem::take(&mut health.has_answered_probe));

        let age = answer.map_or(Duration::MAX, |answer| now - answer.heartbeat_sent);
        health.cover.tick();
        health.in_heartbeats.tick(tick, age < timing.election_timeout_max);
        health.clock.tick(tick, timing, answer.filter(|_| age < timing.election_timeout_min));
    }

    /// Counts the part of a period that the member has not covered, and then takes its latest answer.
    pub(super) fn check_answer(&mut self, period: Option<&Period>, timing: &Timing, answer: &Answer) {
        let health = &mut self.health;
        if let Some(period) = period
            && period.end - answer.heartbeat_sent < timing.election_timeout_max * OUTAGE_TIMEOUTS_MAX
        {
            health.in_heartbeats.note_absence(health.cover.gap(period));
        }
        health.cover.extend(answer, timing);
    }

    /// Lets a heartbeat interval pass, and returns whether the member gets a probe in it.
    pub(super) fn beat(&mut self, timing: &Timing) -> bool {
        let health = &mut self.health;
        if self.unanswered_for == 0 && health.doubt_ticks == 0 {
            return false;
        }
        if self.unanswered_beats == DOUBT_AFTER_BEATS {
            health.doubt_ticks = ALARM_TICKS;
        }

        self.unanswered_beats = self.unanswered_beats.saturating_add(1);
        let answered_ago = timing.heartbeat_interval * self.unanswered_beats.into();
        if health.doubt_ticks == 0 || answered_ago >= timing.election_timeout_max * OUTAGE_TIMEOUTS_MAX {
            return false;
        }
        if answered_ago >= timing.election_timeout_min {
            health.in_probes.note_absence(timing.heartbeat_interval);
        }
        true
    }

    /// Returns whether the member gets a probe in this turn, and counts the turns without an answer.
    pub(super) const fn is_probe_due(&mut self, is_its_turn: bool, has_leader: bool) -> bool {
        if self.unanswered_for > GRACE_TICKS {
            return is_its_turn;
        }
        // Without a leader, the election itself shows who is silent.
        if !has_leader || self.unanswered_for == 0 && !is_its_turn {
            return false;
        }

        let is_due = self.unanswered_for.is_multiple_of(RETRY_INTERVAL_TURNS);
        self.unanswered_for += 1;
        is_due
    }

    pub(super) const fn forget_probes(&mut self) {
        self.unanswered_for = 0;
        self.unanswered_beats = 0;
    }

    pub(super) const fn is_unreachable(&self) -> bool {
        self.unanswered_for > GRACE_TICKS || self.health.in_probes.is_too_low()
    }

    pub(super) fn keeps_restarting(&self) -> bool {
        self.restarts.lasts(LOOP_RESTARTS_MIN, GRACE_TICKS)
    }
}
