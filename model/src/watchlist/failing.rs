//! The checks of a product that have failed since its last good one.

use serde::{Deserialize, Serialize};

use super::site::TrackedSite;
use crate::run::{
    RunResult,
    product::{Failure, ProblemCause},
};

/// A failure that lasts this long is confirmed, however long the product's interval is.
const CONFIRMED_AFTER_MAX_MS: i64 = 18 * 3_600_000;

/// Failed checks are counted up to this number, which is past the last retry. Further ones leave the row as it is.
const CHECKS_MAX: u32 = 12;

/// A series of failed checks. Release 0.2.2 reads the same JSON, and writes it without the members that have a default.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Failing {
    /// The failure of the latest check.
    pub(super) failure: Failure,
    pub(super) last_good_at_ms: Option<i64>,
    /// Start of the first check of the series, or of the first that has found no page.
    #[serde(default)]
    pub(super) since_ms: i64,
    #[serde(default)]
    pub(super) checks: u32,
    /// That of the latest check. A check with another one was asked for.
    #[serde(default)]
    wanted_at_ms: i64,
    /// Whether a later check has confirmed the failure.
    pub(super) is_repeated: bool,
    pub(crate) is_gone: bool,
    /// Time of the notice about the outage. The products of one outage share it.
    pub(super) reported_at_ms: Option<i64>,
    /// Whether that notice covers these failures.
    pub(super) is_told: bool,
    /// Whether the user was asked about what the latest check has found. The question replaces the notice about an outage.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_asked: bool,
}

/// A check that has failed.
pub(super) struct FailedCheck {
    failure: Failure,
    started_at_ms: i64,
    every_ms: Option<i64>,
    /// When a check was last asked for.
    wanted_at_ms: i64,
}

impl FailedCheck {
    pub(super) fn new(failure: Failure, site: &TrackedSite, started_at_ms: i64, result: &RunResult) -> Self {
        Self { failure, started_at_ms, every_ms: result.interval_ms(), wanted_at_ms: site.wanted_at_ms }
    }
}

impl Failing {
    pub(super) fn new(check: FailedCheck, last_good_at_ms: Option<i64>) -> Self {
        Self {
            is_gone: check.failure.cause == ProblemCause::VariantGone,
            failure: check.failure,
            last_good_at_ms,
            since_ms: check.started_at_ms,
            checks: 1,
            wanted_at_ms: check.wanted_at_ms,
            is_repeated: false,
            reported_at_ms: None,
            is_told: false,
            is_asked: false,
        }
    }

    /// Continues the series with another failure.
    pub(super) fn followed_by(self, next: FailedCheck) -> Self {
        let is_gone = next.failure.cause == ProblemCause::VariantGone || self.is_missing_again(&next);
        let is_repeated = !self.is_gone && (self.is_repeated || self.is_confirmed_by(&next));
        let goes_missing = next.failure.cause == ProblemCause::Missing && self.failure.cause != ProblemCause::Missing;
        // The clock may have been set back.
        let since_ms = if goes_missing { next.started_at_ms } else { self.since_ms.min(next.started_at_ms) };
        let checks = if is_gone { CHECKS_MAX } else { CHECKS_MAX.min(self.checks.saturating_add(1)) };
        Self { failure: next.failure, since_ms, checks, wanted_at_ms: next.wanted_at_ms, is_repeated, is_gone, ..self }
    }

    /// Returns whether the next failure confirms that there is no page. A single 404 is often a slip.
    pub(super) fn is_missing_again(&self, next: &FailedCheck) -> bool {
        let is_missing = self.failure.cause == ProblemCause::Missing && next.failure.cause == ProblemCause::Missing;
        is_missing && (self.is_gone || self.is_confirmed_by(next))
    }

    /// Takes the product out of the outage that a notice has told of.
    pub(super) fn leave_outage(&mut self) {
        self.reported_at_ms = None;
        self.is_told = false;
    }

    /// Returns whether a check is more than an early retry. The next round may come a little sooner than an interval.
    fn is_confirmed_by(&self, next: &FailedCheck) -> bool {
        let wait_ms = CONFIRMED_AFTER_MAX_MS.min(next.every_ms.unwrap_or_default() / 4 * 3);
        next.wanted_at_ms != self.wanted_at_ms || next.started_at_ms.saturating_sub(self.since_ms) >= wait_ms
    }
}
