//! Notices a member that only seems to be there.
//!
//! The measure is its *absence*: the time in which its answers alone would not have kept the output on. After the death
//! of another member, the output would be off for that time. The leader gets it from the module `cover`, and a follower
//! from the answers to its probes.
//!
//! With [`crate::Timing::ETHERNET`], one second of absence is forgiven in 400 s, and 7 s raise the alarm for 600 s. A
//! member that loses 5 % of its datagrams is absent for 0.4 s in 400 s. At 30 % it is 100 s, so the alarm takes 30 s. An
//! outage counts for at most 3 s, so a cable may be pulled twice. A restart begins anew, because restarts have their own
//! alarm.
//!
//! A member whose clock stands answers well, but never campaigns. So the leader compares the timestamps of its answers
//! with the own clock, every 20 s. They may differ by the allowed drift, and by 2 s.

use super::{ALARM_TICKS, GRACE_TICKS};
use crate::{Duration, Instant, Timing, election::Answer};

/// Absence is counted in parts of a tick, and each tick forgives one part.
const PARTS_PER_TICK: u32 = 400;

/// The absence that raises the alarm: three and a half ticks.
const ABSENT_PARTS_MAX: u32 = PARTS_PER_TICK * 7 / 2;

/// An outage counts until the latest answer is this many of the longest election timeouts old.
pub(super) const OUTAGE_TIMEOUTS_MAX: u32 = 2;

/// The ticks between two comparisons of the clocks.
const CLOCK_CHECK_TICKS: u16 = GRACE_TICKS / 2;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Presence {
    absent_in_tick: Duration,
    absent_parts: u32,
    /// The ticks for which the alarm still lasts.
    alarm_ticks: u16,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ClockCheck {
    /// The two clocks at the start of this comparison, and the ticks until its end.
    own: Instant,
    theirs: Instant,
    ticks_left: u16,
    alarm_ticks: u16,
}

impl Presence {
    pub(super) fn note_absence(&mut self, time: Duration) {
        self.absent_in_tick = self.absent_in_tick + time;
    }

    /// Lets a tick pass. A member that does not answer at present may be dead, and has another alarm then.
    pub(super) fn tick(&mut self, tick: Duration, answers: bool) {
        let absent = core::mem::take(&mut self.absent_in_tick) * PARTS_PER_TICK;
        let parts = (absent.as_micros() / tick.as_micros().max(1)) as u32;
        self.absent_parts = self.absent_parts.saturating_add(parts).saturating_sub(1);

        self.alarm_ticks = self.alarm_ticks.saturating_sub(1);
        if answers && self.absent_parts > ABSENT_PARTS_MAX {
            self.absent_parts = ABSENT_PARTS_MAX;
            self.alarm_ticks = ALARM_TICKS;
        }
    }

    pub(super) const fn is_too_low(&self) -> bool {
        self.alarm_ticks > 0
    }
}

impl ClockCheck {
    /// Lets a tick pass. `answer` is the member's latest, if that is recent.
    pub(super) fn tick(&mut self, tick: Duration, timing: &Timing, answer: Option<Answer>) {
        self.alarm_ticks = self.alarm_ticks.saturating_sub(1);
        let Some(answer) = answer else {
            self.ticks_left = 0;
            return;
        };

        if self.ticks_left == 1 {
            let own = answer.heartbeat_sent - self.own;
            let theirs = answer.timestamp - self.theirs;
            if own.min(theirs) + tick < timing.discount_drift(own.max(theirs)) {
                self.alarm_ticks = ALARM_TICKS;
            }
        }

        self.ticks_left = self.ticks_left.saturating_sub(1);
        if self.ticks_left == 0 {
            self.own = answer.heartbeat_sent;
            self.theirs = answer.timestamp;
            self.ticks_left = CLOCK_CHECK_TICKS;
        }
    }

    pub(super) const fn has_failed(&self) -> bool {
        self.alarm_ticks > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TICK: Duration = Duration::from_secs(2);

    #[test]
    fn only_a_clock_that_is_far_too_slow_or_fast_fails() {
        for (percent, has_failed) in [(0, true), (85, true), (98, false), (102, false), (115, true)] {
            let mut check = ClockCheck::default();
            for seconds in (0..=20).step_by(2) {
                let heartbeat_sent = Instant::from_secs(seconds);
                let timestamp = Instant::from_millis(70_000 + seconds * 10 * percent);
                let answer = Answer { heartbeat_sent, timestamp, promised_until: Instant::MAX, lag: Duration::ZERO };
                check.tick(TICK, &Timing::ETHERNET, Some(answer));
            }
            assert_eq!(check.has_failed(), has_failed, "{percent} %");
        }
    }

    #[test]
    fn one_second_of_absence_in_400_is_forgiven() {
        for (millis, is_too_low) in [(5, false), (10, true)] {
            let mut presence = Presence::default();
            for _ in 0..2000 {
                presence.note_absence(Duration::from_millis(millis));
                presence.tick(TICK, true);
            }
            assert_eq!(presence.is_too_low(), is_too_low);
        }
    }
}
