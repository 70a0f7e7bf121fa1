//! Notices work that keeps being interrupted, or would be on this node, whatever the cause.
//!
//! The measure is the number of ticks with an *interruption*:
//!
//! - This leader's lease runs out or does not begin, or the timer of its output runs out.
//! - A term begins after the leader has fallen silent. A hand-over is no interruption.
//! - This voter's self-test begins to fail, its watchdog expires, or its loop is too slow for a leader.
//!
//! With [`crate::Timing::ETHERNET`], interruptions that are at most 1,800 s apart form a [`Series`]. A rolling update
//! causes one for each voter, so the alarm needs four more. It lasts for three of the longest gaps, but for 600 to
//! 1,800 s. If the leader of two controllers resets every 300 s, the witness raises the alarm at the sixth reset, after
//! 1,500 s, and ends it 900 s after the last.
//!
//! A node forgets its own restarts, so each of the others keeps such a series for it.

use super::{ALARM_TICKS, GRACE_TICKS, raised::Raised, series::Series};
use crate::{Alarm, Instant, MemberKind, Node, Role, Stall, Term, alarm::ALARM_TIME};

/// The interruptions that raise the alarm, beyond one for each voter.
const EXTRA_INTERRUPTIONS: u16 = 4;

/// The interruptions after which a lack of leaders is blamed on the elections. Split votes cost one or two.
const FAILED_ELECTIONS_MIN: u16 = 5;

/// The ticks after which a leader must have a lease.
const FIRST_LEASE_TICKS: u16 = 3;

#[derive(Debug, Default)]
pub(crate) struct Interruptions {
    series: Series,
    /// Whether this tick has had an interruption.
    is_interrupted: bool,
    /// The cause of a slow turn of the program's loop in this tick.
    slow_turn: Option<Stall>,

    /// The latest term that is accounted for.
    term: Term,
    /// The end of this node's lease, as of the latest update.
    lease_until: Option<Instant>,
    /// When this node last had a lease or heard a leader, and the ticks since.
    led_at: Instant,
    leaderless_ticks: u16,

    /// Whether the interruptions are blamed on the elections, which has an alarm of its own.
    elections_fail: bool,
    /// The activity that has last stalled the loop, at `stalled_at`. That has an alarm of its own too.
    stall: Option<Stall>,
    stalled_at: Instant,
}

impl Interruptions {
    /// Records an interruption that the election does not show.
    pub(crate) const fn note(&mut self) {
        self.is_interrupted = true;
    }

    /// Records a turn of the loop that would explain an interruption in this tick.
    pub(crate) const fn note_slow_turn(&mut self, stall: Stall) {
        self.slow_turn = Some(stall);
    }

    /// Raises the alarm about a stalled loop at the next tick. It needs no series, because a rolling update causes
    /// interruptions, but no stall.
    pub(crate) const fn note_stall(&mut self, now: Instant, stall: Stall) {
        self.stall = Some(stall);
        self.stalled_at = now;
    }

    pub(super) const fn lease_until(&self) -> Option<Instant> {
        self.lease_until
    }

    pub(super) fn update<const P: usize, const V: usize>(&mut self, node: &Node<P, V>, now: Instant) {
        let lease = node.lease(now);
        if lease.is_none() && self.lease_until.is_some_and(|until| until <= now) {
            self.note();
            // The next election belongs to the same interruption.
            self.term = self.term.max(Term(node.term().0.saturating_add(1)));
        }
        self.lease_until = lease.map(|left| now + left);

        let timing = &node.election.settings().timing;
        let is_starting = node.election.has_just_started();
        if node.term() > self.term {
            self.term = node.term();
            self.is_interrupted |= !is_starting && now - self.led_at >= timing.election_timeout_min;
        }

        let led_at = if node.election.has_lease() { now } else { node.election.leader_heard_at() };
        if led_at > self.led_at {
            self.led_at = led_at;
            self.leaderless_ticks = 0;
            self.elections_fail = false;
        }
    }

    pub(super) fn tick<const P: usize, const V: usize>(
        &mut self,
        node: &Node<P, V>,
        now: Instant,
        raised: &mut Raised,
    ) {
        self.leaderless_ticks = self.leaderless_ticks.saturating_add(1);
        let lacks_lease = node.role() == Role::Leader && self.leaderless_ticks > FIRST_LEASE_TICKS;
        let is_interrupted = core::mem::take(&mut self.is_interrupted) || lacks_lease;
        self.series.tick(is_interrupted);

        let voters = node.document().count(MemberKind::Voter) as u16;
        let keeps_happening = self.series.lasts(voters + EXTRA_INTERRUPTIONS, ALARM_TICKS);
        if is_interrupted {
            self.elections_fail = self.leaderless_ticks > GRACE_TICKS && self.series.count >= FAILED_ELECTIONS_MIN;
        }
        if let Some(stall) = self.slow_turn.take().filter(|_| is_interrupted && keeps_happening) {
            self.note_stall(now, stall);
        }

        raised.keep_if(self.elections_fail, Alarm::ElectionsFail);
        match self.stall.filter(|_| now - self.stalled_at < ALARM_TIME) {
            Some(stall) => raised.keep(Alarm::LoopStalled(stall)),
            None => raised.keep_if(keeps_happening && !self.elections_fail, Alarm::WorkInterrupted),
        }
    }
}
