//! The failures of a node's work, and the backoff that follows from them.

use crate::{Duration, Instant, WorkFailure};

/// The longest backoff, in election timeouts. Each retry may cost an election, and so wears the flash of boards.
const BACKOFF_TIMEOUTS_MAX: u32 = 64;

/// How long a failure is shown after its backoff, so that monitoring sees it.
const ALARM_TIME: Duration = Duration::from_secs(600);

#[derive(Debug)]
pub(super) struct Work {
    /// The longest election timeout, which is also the first backoff.
    timeout: Duration,
    /// The running calls; none before the first.
    calls: Option<u32>,
    is_hung: bool,
    failure: Option<WorkFailure>,
    backoff: Duration,
    retry_at: Instant,
}

impl Work {
    pub(super) const fn new(timeout: Duration) -> Self {
        Self { timeout, calls: None, is_hung: false, failure: None, backoff: Duration::ZERO, retry_at: Instant::MIN }
    }

    pub(super) fn call_began(&mut self) {
        self.calls = Some(self.calls.unwrap_or(0).saturating_add(1));
    }

    pub(super) fn call_dropped(&mut self, now: Instant) {
        self.calls = self.calls.map(|calls| calls.saturating_sub(1));
        self.failed(now, WorkFailure::Dropped);
    }

    pub(super) const fn hang_began(&mut self) {
        self.is_hung = true;
    }

    pub(super) const fn hang_ended(&mut self) {
        self.is_hung = false;
    }

    /// Returns the backoff. It doubles, unless the node has had no failure for as long as the longest backoff.
    pub(super) fn failed(&mut self, now: Instant, failure: WorkFailure) -> Duration {
        let longest = self.timeout * BACKOFF_TIMEOUTS_MAX;
        if now - self.retry_at > longest {
            self.backoff = Duration::ZERO;
        }

        self.backoff = (self.backoff * 2).max(self.timeout).min(longest);
        self.retry_at = now + self.backoff;
        self.failure = Some(failure);
        self.backoff
    }

    /// Returns until when others should lead. That has no end while the program has dropped all its calls.
    pub(super) fn rests_until(&self) -> Instant {
        if self.calls == Some(0) { Instant::MAX } else { self.retry_at }
    }

    pub(super) fn recent_failure(&self, now: Instant) -> Option<WorkFailure> {
        if self.is_hung {
            return Some(WorkFailure::Hung);
        }
        self.failure.filter(|_| now < self.rests_until() + ALARM_TIME)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_backoff_doubles_up_to_its_limit_and_starts_over_after_a_quiet_time() {
        let mut work = Work::new(Duration::from_secs(1));
        for (quiet, backoff) in [(0, 1), (0, 2), (5, 4), (0, 8), (0, 16), (0, 32), (0, 64), (64, 64), (65, 1)] {
            let now = work.rests_until() + Duration::from_secs(quiet);
            assert_eq!(work.failed(now, WorkFailure::Error), Duration::from_secs(backoff));
        }
    }
}
