//! Decides when a managed site is checked next: in a round of its host, or earlier after a failure.
//!
//! All rounds of a host count from one time, its first round. So sites with the same interval are due together, whenever
//! they were added or checked, and a daily check falls on an hourly one.
//!
//! After a failure, a *retry* comes before the next round:
//!
//! 1. The first retry waits for a twelfth of the interval, but between 5 s and 15 minutes. A refusal skips this one.
//! 2. Each further retry waits four times as long.
//! 3. There is no retry once its wait would exceed half the interval.
//!
//! So an hourly site is retried after about 5 and 20 minutes, and a daily one after about 15 minutes, 1 hour and
//! 4 hours. These are means: a retry moves to the nearest multiple of its wait, counted from the first round.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::run::check::ProblemCause;

/// The interval divided by this is the wait for the first retry, within the two limits.
const FIRST_RETRY_DIVISOR: i64 = 12;
const FIRST_RETRY_MIN_MS: i64 = 5_000;
const FIRST_RETRY_MAX_MS: i64 = 15 * 60_000;

/// Each retry waits this many times as long as the one before.
const BACKOFF_FACTOR: i64 = 4;

/// The rounds of a shop. Times are by the leader's clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Cadence {
    /// When the run was granted.
    pub granted_at_ms: i64,
    /// When the shop had its first round.
    pub first_round_at_ms: i64,
    /// The shortest interval that a product of the shop sets.
    pub shortest_every_ms: Option<i64>,
}

/// How a check has ended.
#[derive(Clone, Copy, Debug, Default)]
pub struct CheckEnd {
    /// Time since the check was granted.
    pub elapsed_ms: i64,
    /// The site's interval.
    pub every_ms: i64,
    /// Why the check has failed.
    pub failure: Option<ProblemCause>,
    /// Number of the failed checks in a row before this one.
    pub earlier_failures: u32,
    /// Time before the host may get the next request.
    pub rest_ms: i64,
    /// Remaining time of the host's `Retry-After`. It may exceed the longest rest.
    pub retry_after_ms: i64,
}

impl Cadence {
    /// Returns when the next check is due. That is within the site's interval, unless the host rests longer.
    pub fn next_check_at_ms(&self, end: &CheckEnd) -> i64 {
        let now_ms = self.granted_at_ms.saturating_add(end.elapsed_ms);
        let round_at_ms = self.next_multiple(self.period_ms(end.every_ms), now_ms);

        // Retries also count from the first round, so that the sites which have failed together stay together.
        let retry_at_ms = end.backoff_ms().map(|backoff_ms| {
            let at_ms = self.next_multiple(backoff_ms, now_ms.saturating_add(backoff_ms / 2));
            at_ms.max(now_ms.saturating_add(end.retry_after_ms))
        });

        let due_at_ms = retry_at_ms.map_or(round_at_ms, |at_ms| at_ms.min(round_at_ms));
        due_at_ms.max(now_ms.saturating_add(end.rest_ms))
    }

    /// Shortens an interval to whole rounds of the host: beside a site with 5 hours, a day becomes 20 hours.
    fn period_ms(&self, every_ms: i64) -> i64 {
        let shortest_ms = self.shortest_every_ms.filter(|ms| (1..every_ms).contains(ms));
        shortest_ms.map_or(every_ms, |ms| every_ms - every_ms % ms).max(1)
    }

    /// Returns the first time after `after_ms` that is a whole number of periods away from the first round.
    fn next_multiple(&self, period_ms: i64, after_ms: i64) -> i64 {
        let since_last_ms = after_ms.saturating_sub(self.first_round_at_ms).rem_euclid(period_ms);
        after_ms.saturating_add(period_ms - since_last_ms)
    }
}

impl CheckEnd {
    /// Returns the mean wait for a retry. There is none once that exceeds half the interval, so a host that fails for long
    /// gets no more requests than one that works.
    fn backoff_ms(&self) -> Option<i64> {
        // More requests may prolong a refusal, so it skips the first retry.
        let skipped = u32::from(self.failure? == ProblemCause::Blocked);
        let factor = BACKOFF_FACTOR.checked_pow(self.earlier_failures.checked_add(skipped)?)?;
        let first_ms = (self.every_ms / FIRST_RETRY_DIVISOR).clamp(FIRST_RETRY_MIN_MS, FIRST_RETRY_MAX_MS);
        first_ms.checked_mul(factor).filter(|ms| *ms <= self.every_ms / 2)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: i64 = 60_000;
    const HOUR: i64 = 60 * MINUTE;
    const DAY: i64 = 24 * HOUR;

    /// The host's first round. The times of the tests count from it.
    const FIRST: i64 = 1_700_000_012_345;

    fn next(at_ms: i64, shortest_every_ms: Option<i64>, end: CheckEnd) -> i64 {
        let cadence = Cadence { granted_at_ms: FIRST + at_ms, first_round_at_ms: FIRST, shortest_every_ms };
        cadence.next_check_at_ms(&end) - FIRST
    }

    fn good(every_ms: i64) -> CheckEnd {
        CheckEnd { every_ms, elapsed_ms: 700, ..CheckEnd::default() }
    }

    fn failed(every_ms: i64, cause: ProblemCause) -> CheckEnd {
        CheckEnd { failure: Some(cause), ..good(every_ms) }
    }

    /// Returns the minutes of the checks of a site that always fails, up to `until_ms`.
    fn failing_checks(end: CheckEnd, until_ms: i64) -> Vec<i64> {
        let mut minutes = Vec::new();
        let mut at_ms = 0;
        for earlier_failures in 0.. {
            at_ms = next(at_ms, None, CheckEnd { earlier_failures, ..end });
            if at_ms > until_ms {
                break;
            }
            minutes.push(at_ms / MINUTE);
        }
        minutes
    }

    #[test]
    fn sites_that_were_checked_apart_are_due_together() {
        assert_eq!([0, 9 * MINUTE, 23 * HOUR].map(|at_ms| next(at_ms, None, good(DAY))), [DAY; 3]);
        assert_eq!(next(-20 * HOUR, None, good(DAY)), 0, "after the clock was set back");
    }

    #[test]
    fn a_longer_interval_falls_on_a_round_of_the_shortest_and_is_never_exceeded() {
        for (shortest_ms, every_ms) in [(HOUR, HOUR), (HOUR, DAY), (5 * HOUR, DAY), (30_000, 50_000)] {
            for at_ms in (0..3 * every_ms).step_by(9_973) {
                let next_ms = next(at_ms, Some(shortest_ms), CheckEnd { every_ms, ..CheckEnd::default() });
                assert_eq!(next_ms % shortest_ms, 0);
                assert!((1..=every_ms).contains(&(next_ms - at_ms)));
            }
        }
        assert_eq!(next(0, Some(HOUR), good(DAY)), DAY);
        assert_eq!(next(0, Some(DAY), good(HOUR)), HOUR);
    }

    #[test]
    fn retries_back_off_and_end_in_the_rounds() {
        assert_eq!(failing_checks(failed(HOUR, ProblemCause::Failed), 3 * HOUR), [5, 20, 60, 120, 180]);
        assert_eq!(failing_checks(failed(DAY, ProblemCause::Failed), 2 * DAY), [15, 60, 240, 1440, 2880]);
        assert_eq!(failing_checks(failed(DAY, ProblemCause::Blocked), 2 * DAY), [60, 240, 1440, 2880]);
        assert_eq!(failing_checks(failed(7 * DAY, ProblemCause::Failed), 7 * DAY), [15, 60, 240, 960, 3840, 10080]);
        assert_eq!(next(0, None, CheckEnd { earlier_failures: u32::MAX, ..failed(DAY, ProblemCause::Blocked) }), DAY);
    }

    #[test]
    fn sites_that_fail_in_one_round_are_retried_together() {
        let retries = [0, 20_000, 3 * MINUTE].map(|at_ms| next(at_ms, None, failed(DAY, ProblemCause::Failed)));
        assert_eq!(retries, [15 * MINUTE; 3]);
    }

    #[test]
    fn no_retry_comes_before_the_time_that_the_host_has_named() {
        let after = |every_ms, retry_after_ms: i64| {
            let end = CheckEnd { elapsed_ms: 0, ..failed(every_ms, ProblemCause::Failed) };
            next(0, None, CheckEnd { retry_after_ms, rest_ms: retry_after_ms.min(DAY), ..end })
        };
        assert_eq!(after(7 * DAY, 3 * HOUR), 3 * HOUR);
        assert_eq!(after(7 * DAY, 3 * DAY), 3 * DAY);
        assert_eq!(after(HOUR, 3 * HOUR), 3 * HOUR);
    }
}
