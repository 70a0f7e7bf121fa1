//! Measures, on a leader, for how long the output would be off if one member gave the only answers.
//!
//! A member's answer *covers* the time until its promise ends. It counts only if the member could take over with it:
//!
//! - **The member has the leader's document,** or keeps up with its changes. Otherwise a voter would get no votes, and a
//!   witness could not confirm the next leader's value.
//! - **The answer comes early enough for the output's timer,** which is the *lead time* before the cover ends.
//!
//! For example, a step of the work takes 225 ms, and the stop time is 25 ms, so the lead time is 475 ms. Heartbeats are
//! sent after every second step, at 0 and 450 ms, and each answer promises 980 ms. A slow witness's answer to the second
//! one is read at 900 ms. That would keep the lease, but it is 395 ms too late for the timer.

use crate::{Duration, Instant, Timing, election::Answer};

/// The time that a busy disk may take to save a document. The cover of an earlier answer bridges a usual save, but a
/// server's timeouts are often much shorter than this. The longest election timeout is subtracted for that cover, so a
/// member with timeouts of 1 to 2 s gets no extra time: its cover bridges a save of 1 s.
const SLOW_SAVE: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Cover {
    until: Instant,
    /// Whether an answer was too late for the timer in this tick, and in the previous one.
    is_late: bool,
    was_late: bool,
}

/// The time between two updates, in which the leader has had its lease.
#[derive(Clone, Copy, Debug)]
pub(super) struct Period {
    pub(super) start: Instant,
    pub(super) end: Instant,
    /// The end of the lease, as of the first update.
    pub(super) lease_until: Instant,
    pub(super) lead_time: Duration,
}

impl Cover {
    /// Returns the part of a period that the answers before it have not covered.
    pub(super) fn gap(&mut self, period: &Period) -> Duration {
        // An answer that keeps up with the lease reaches the real timer, which shows whether it is early enough.
        let is_behind = self.until < period.lease_until;
        let due_at = self.until - period.lead_time;
        let is_late = is_behind && period.end > due_at;
        self.is_late |= is_late;

        // The lead time allows for bad luck, so it counts only if answers keep being late. Otherwise a network that
        // loses 5 % of its datagrams would raise the alarm.
        let covered_until = if is_late && self.was_late { due_at } else { self.until };
        period.end - covered_until.max(period.start)
    }

    pub(super) fn extend(&mut self, answer: &Answer, timing: &Timing) {
        if answer.lag <= SLOW_SAVE - timing.election_timeout_max {
            self.until = answer.promised_until;
        }
    }

    pub(super) const fn tick(&mut self) {
        self.was_late = core::mem::replace(&mut self.is_late, false);
    }
}
