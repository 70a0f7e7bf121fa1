//! Decides when repeated short failures are one problem, and when that problem is over.

use std::time::Duration;

/// The problem is over after a pause that is this many times as long as the longest one between its failures.
const QUIET_FACTOR: u32 = 3;

/// A series of failures with short pauses between them.
#[derive(Clone, Copy, Debug)]
pub(super) struct Repeats {
    rule: RepeatRule,
    count: u32,
    longest_pause: Duration,
}

/// When failures form a series, and when the series is a problem.
#[derive(Clone, Copy, Debug)]
pub(super) struct RepeatRule {
    /// Number of failures from which the series is a problem.
    pub(super) count_min: u32,
    /// Least time without a failure that ends the problem.
    pub(super) quiet_min: Duration,
    /// A longer pause ends every series.
    pub(super) pause_max: Duration,
}

impl Repeats {
    /// Returns a series without failures.
    pub(super) fn new(rule: RepeatRule) -> Self {
        Self { rule, count: 0, longest_pause: Duration::ZERO }
    }

    /// Counts a failure that has begun `pause` after the one before. After a long pause, it begins a new series.
    pub(super) fn add(&mut self, pause: Duration) {
        if self.count == 0 || self.is_over_after(pause) {
            *self = Self { count: 1, ..Self::new(self.rule) };
            return;
        }
        self.count = self.count.saturating_add(1);
        self.longest_pause = self.longest_pause.max(pause);
    }

    pub(super) fn count(&self) -> u32 {
        self.count
    }

    /// Returns the time without a failure that ends the problem; none if the series is too short for a problem.
    pub(super) fn quiet_time(&self) -> Option<Duration> {
        let RepeatRule { count_min, quiet_min, pause_max } = self.rule;
        let quiet = self.longest_pause.saturating_mul(QUIET_FACTOR).max(quiet_min).min(pause_max);
        (self.count >= count_min).then_some(quiet)
    }

    /// Returns whether the series has ended if its latest failure is `pause` ago.
    pub(super) fn is_over_after(&self, pause: Duration) -> bool {
        pause > self.quiet_time().unwrap_or(self.rule.pause_max)
    }
}
