//! The failures of a node's work, and the waits that follow from them.
//!
//! | wait | length | meanwhile the node |
//! |---|---|---|
//! | *backoff* | 1 to 64 election timeouts | does not start the work, and leads only if no other can |
//! | *deferral* | 2 to 32 times as long as the work took to fail | does not take the work from a leader of lower priority |
//!
//! Both double with each failure. With a longest election timeout of 2 s, the backoff is 2, 4, 8 and at last 128 s. It
//! starts over if the work has not failed for 128 s after a backoff.
//!
//! Work that always fails after 35 s is deferred for 70, 140, 280, 560 and at last 1,120 s, so it is tried every
//! 19 minutes. Work that has run for more than 30 minutes is not deferred. A deferral ends early when the leadership
//! has moved as often as there are voters, because then no other voter is healthy either.
//!
//! A reset erases both waits. The healthy leader keeps the wait after a reset: see the election's module `resets`.

use crate::{Duration, Instant, NodeId, WorkFailure, alarm::ALARM_TIME, election::ATTEMPT_TIME_MAX};

/// The longest backoff, in election timeouts. Each retry may cost an election, and so wears the flash of boards.
const BACKOFF_TIMEOUTS_MAX: u32 = 64;

/// The longest deferral, as a multiple of the time that the work took to fail.
const DEFERRAL_FACTOR_MAX: u32 = 32;

#[derive(Debug)]
pub(super) struct WorkHistory {
    /// The longest election timeout, which is also the first backoff.
    timeout: Duration,
    calls: Calls,
    pub(super) fails_self_test: bool,
    leading_since: Option<Instant>,
    failure: Option<WorkFailure>,
    backoff: Duration,
    retry_at: Instant,
    deferral_factor: u32,
    defers_until: Instant,
    /// The failure that has begun the latest deferral.
    deferral_cause: WorkFailure,
    latest_leader: Option<NodeId>,
    /// How often the leadership has moved since the deferral began.
    moves: u32,
}

/// The program's calls to its driver that run work that can fail. While such a call is expected, or all were dropped,
/// the node cannot work.
#[derive(Clone, Copy, Debug)]
enum Calls {
    /// The program has announced no such call, and may never make one.
    Unknown,
    Expected {
        since: Instant,
    },
    /// So many calls are running. Zero means that the program has dropped all of them.
    Running(u32),
}

impl WorkHistory {
    pub(super) const fn new(timeout: Duration) -> Self {
        Self {
            timeout,
            calls: Calls::Unknown,
            fails_self_test: false,
            leading_since: None,
            failure: None,
            backoff: Duration::ZERO,
            retry_at: Instant::MIN,
            deferral_factor: 1,
            defers_until: Instant::MIN,
            deferral_cause: WorkFailure::Error,
            latest_leader: None,
            moves: 0,
        }
    }

    pub(super) const fn expect_call(&mut self, now: Instant) {
        self.calls = Calls::Expected { since: now };
    }

    pub(super) const fn awaits_call_since(&self) -> Option<Instant> {
        if let Calls::Expected { since } = self.calls { Some(since) } else { None }
    }

    /// Ends the wait for an expected call. The call that has begun runs work without a result, so it is not counted.
    pub(super) const fn plain_call_began(&mut self) {
        if let Calls::Expected { .. } = self.calls {
            self.calls = Calls::Unknown;
        }
    }

    pub(super) const fn call_began(&mut self) {
        let running = if let Calls::Running(running) = self.calls { running } else { 0 };
        self.calls = Calls::Running(running.saturating_add(1));
    }

    pub(super) const fn call_dropped(&mut self) {
        if let Calls::Running(running) = self.calls {
            self.calls = Calls::Running(running.saturating_sub(1));
        }
    }

    pub(super) fn note_role(&mut self, now: Instant, is_leader: bool) {
        self.leading_since = is_leader.then_some(self.leading_since.unwrap_or(now));
    }

    /// Returns since when this node leads; none if it does not.
    pub(super) const fn leading_since(&self) -> Option<Instant> {
        self.leading_since
    }

    /// Returns the backoff. It doubles, unless the node has had no failure for as long as the longest backoff.
    pub(super) fn failed(&mut self, now: Instant, failure: WorkFailure) -> Duration {
        self.defer(now, failure);

        if now - self.retry_at > self.longest_backoff() {
            self.backoff = Duration::ZERO;
        }
        self.backoff = (self.backoff * 2).max(self.timeout).min(self.longest_backoff());
        self.retry_at = now + self.backoff;
        self.failure = Some(failure);
        self.backoff
    }

    /// Begins a deferral, because an attempt has failed or hung.
    pub(super) fn defer(&mut self, now: Instant, cause: WorkFailure) {
        // A follower that drops its call has wasted no time.
        let Some(leading_since) = self.leading_since else { return };
        let attempt = now - leading_since.max(self.retry_at);
        if now - self.defers_until > ATTEMPT_TIME_MAX {
            // The earlier failures are long ago.
            self.deferral_factor = 1;
        }

        if attempt <= ATTEMPT_TIME_MAX {
            self.deferral_factor = (self.deferral_factor * 2).min(DEFERRAL_FACTOR_MAX);
            // A second call may fail just after the first, which has then begun a backoff.
            self.defers_until = self.defers_until.max(now + attempt * self.deferral_factor);
            self.deferral_cause = cause;
            self.moves = 0;
        }
    }

    pub(super) fn end_deferral(&mut self, now: Instant) {
        self.defers_until = self.defers_until.min(now);
    }

    /// Records the present leader of a cluster with so many voters.
    pub(super) fn note_leader(&mut self, now: Instant, leader: NodeId, voters: u32) {
        if self.latest_leader.replace(leader) == Some(leader) {
            return;
        }
        self.moves = self.moves.saturating_add(1);
        if self.moves >= voters {
            // The leadership goes round among the others, so none of them is healthy.
            self.end_deferral(now);
        }
    }

    /// Returns the failure for which this node defers; none if it does not.
    pub(super) fn deferral_cause(&self, now: Instant) -> Option<WorkFailure> {
        (now < self.defers_until).then_some(self.deferral_cause)
    }

    pub(super) fn is_backing_off(&self, now: Instant) -> bool {
        now < self.retry_at
    }

    pub(super) fn longest_backoff(&self) -> Duration {
        self.timeout * BACKOFF_TIMEOUTS_MAX
    }

    /// Returns until when this node cannot work. That has no end while the self-test fails, a call is expected, or
    /// all were dropped.
    #[cfg_attr(target_os = "none", inline(never))] // Saves a supervised node 130 bytes on a Cortex-M3.
    pub(super) const fn rests_until(&self) -> Instant {
        match self.calls {
            _ if self.fails_self_test => Instant::MAX,
            Calls::Expected { .. } | Calls::Running(0) => Instant::MAX,
            Calls::Unknown | Calls::Running(_) => self.retry_at,
        }
    }

    pub(super) const fn defers_until(&self) -> Instant {
        self.defers_until
    }

    pub(super) fn recent_failure(&self, now: Instant) -> Option<WorkFailure> {
        self.failure.filter(|_| now < self.rests_until() + ALARM_TIME)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_backoff_doubles_up_to_its_limit_and_starts_over_after_a_quiet_time() {
        let mut work = WorkHistory::new(Duration::from_secs(1));
        for (quiet, backoff) in [(0, 1), (0, 2), (5, 4), (0, 8), (0, 16), (0, 32), (0, 64), (64, 64), (65, 1)] {
            let now = work.rests_until() + Duration::from_secs(quiet);
            assert_eq!(work.failed(now, WorkFailure::Error), Duration::from_secs(backoff));
        }
    }

    #[test]
    fn the_deferral_doubles_up_to_its_limit_and_starts_over_after_half_an_hour_of_work() {
        let mut work = WorkHistory::new(Duration::from_secs(1));
        let failures = [(35, 70), (35, 140), (10, 80), (35, 560), (35, 1120), (1800, 57_600), (1801, 0), (35, 70)];
        for (attempt, deferral) in failures {
            let elected_at = work.defers_until().max(work.rests_until());
            work.note_role(elected_at, true);

            let now = elected_at + Duration::from_secs(attempt);
            work.failed(now, WorkFailure::Error);
            work.note_role(now, false);
            assert_eq!(work.defers_until() - now, Duration::from_secs(deferral), "after {attempt} s");
        }
    }
}
