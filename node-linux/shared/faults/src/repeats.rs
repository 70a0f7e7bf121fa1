//! Decides when repeated short failures are one problem, and when that problem is over.
//!
//! A *series* is a run of failures, and a *pause* is the time between two of them. A [`RepeatRule`] has the limits:
//!
//! 1. A pause above `pause_max` ends the series.
//! 2. With `count_min` failures, the series is a problem.
//! 3. The problem is over after the *quiet time* without a failure. That is three times the longest pause, but between
//!    `quiet_min` and `pause_max`.
//!
//! For example, three failures are needed, and they come at 0, 60 and 100 s. The problem begins at 100 s. The longest
//! pause is 60 s, so the problem ends 180 s later, at 280 s.

use std::time::Duration;

/// The quiet time, as a multiple of the longest pause.
const QUIET_PER_LONGEST_PAUSE: u32 = 3;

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
        let quiet = self.longest_pause.saturating_mul(QUIET_PER_LONGEST_PAUSE).max(quiet_min).min(pause_max);
        (self.count >= count_min).then_some(quiet)
    }

    /// Returns whether the series has ended if its latest failure is `pause` ago.
    pub(super) fn is_over_after(&self, pause: Duration) -> bool {
        pause > self.quiet_time().unwrap_or(self.rule.pause_max)
    }
}
