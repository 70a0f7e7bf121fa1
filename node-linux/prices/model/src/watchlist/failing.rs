//! The checks of a product that have failed since its last good one.
//!
//! One failure is often a slip, so it has no effect until a later check confirms it. A confirmed failure causes the notice
//! about an outage. If the product has had an offer, a page that is confirmed to be missing makes the product gone
//! instead, which raises an alert.
//!
//! A check *confirms* the failure if it fails too, and starts at least three quarters of an interval after the first,
//! or 18 hours if that is shorter. So does a failed check that a user has asked for. For example, an hourly product
//! fails at 8:00. Its retries at 8:05 and 8:20 confirm nothing, but the check at 9:00 does.

use serde::{Deserialize, Serialize};
use symphony_model::run::{
    RunResult,
    check::{Failure, ProblemCause},
};

use super::site::TrackedSite;

/// A failure that lasts this long is confirmed, however long the product's interval is.
const CONFIRMED_AFTER_MAX_MS: i64 = 18 * 3_600_000;

/// Failed checks are counted up to this number, which is past the last retry. Further ones leave the row as it is.
const CHECKS_MAX: u32 = 12;

/// A series of failed checks.
///
/// The database stores this as JSON. The members that the rows of release 0.2.2 lack need a default.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Failing {
    /// The failure of the latest check.
    pub(super) failure: Failure,
    /// Start of the last check before the series.
    pub(super) last_good_at_ms: Option<i64>,
    /// Start of the first check of the series. If the cause changes to a missing page, this becomes the start of that
    /// check.
    #[serde(default)]
    pub(super) since_ms: i64,
    /// Number of the failed checks, up to [`CHECKS_MAX`].
    #[serde(default)]
    pub(super) checks: u32,
    /// [`TrackedSite::wanted_at_ms`] at the latest check. If the next check has another value, a user has asked for it.
    #[serde(default)]
    wanted_at_ms: i64,
    /// Whether a later check has [confirmed](Self::is_confirmed_by) the failure, so that the notice about an outage is
    /// due. It is false again from the check after the one that has found the product gone.
    #[serde(rename = "is_repeated")]
    pub(super) is_confirmed: bool,
    /// Whether the product counts as gone: its page is confirmed to be missing, or the page lacks the chosen variant.
    pub(super) is_gone: bool,
    #[serde(flatten)]
    pub(super) notice: OutageNotice,
    /// Whether the latest check has found a similar title at a lower price, about which the user is asked. That question
    /// replaces the notice about an outage.
    #[serde(rename = "is_asked", default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) awaits_answer: bool,
}

/// How the notice about an outage relates to a product's failures. The time of that notice identifies the outage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredNotice", into = "StoredNotice")]
pub(super) enum OutageNotice {
    /// The failures are part of no reported outage.
    Absent,
    /// The failures are a relapse of the outage that was reported at this time. They get a notice of their own if they last.
    Earlier { reported_at_ms: i64 },
    /// The notice of this time covers the failures.
    Covering { reported_at_ms: i64 },
}

/// An [`OutageNotice`] as two members of the JSON of [`Failing`].
#[derive(Serialize, Deserialize)]
struct StoredNotice {
    reported_at_ms: Option<i64>,
    is_told: bool,
}

/// A check that has failed.
pub(super) struct FailedCheck {
    failure: Failure,
    started_at_ms: i64,
    /// The product's interval.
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
    /// Begins a series with its first failure.
    pub(super) fn new(check: FailedCheck, last_good_at_ms: Option<i64>) -> Self {
        Self {
            // A page that was read and lacks the variant needs no confirmation.
            is_gone: check.failure.cause == ProblemCause::VariantGone,
            failure: check.failure,
            last_good_at_ms,
            since_ms: check.started_at_ms,
            checks: 1,
            wanted_at_ms: check.wanted_at_ms,
            is_confirmed: false,
            notice: OutageNotice::Absent,
            awaits_answer: false,
        }
    }

    /// Continues the series with another failure.
    pub(super) fn followed_by(self, next: FailedCheck) -> Self {
        let is_gone = next.failure.cause == ProblemCause::VariantGone || self.is_missing_again(&next);

        // A product that is gone already is expected to fail, so its further failures must cause no notice about an
        // outage.
        let is_confirmed = !self.is_gone && (self.is_confirmed || self.is_confirmed_by(&next));

        // A missing page needs a confirmation of its own, so its wait starts anew. Otherwise the start stays, unless the clock
        // was set back to before it.
        let goes_missing = next.failure.cause == ProblemCause::Missing && self.failure.cause != ProblemCause::Missing;
        let since_ms = if goes_missing { next.started_at_ms } else { self.since_ms.min(next.started_at_ms) };

        // The count tells the scraper when to retry. A gone product gets no early retries.
        let checks = if is_gone { CHECKS_MAX } else { CHECKS_MAX.min(self.checks.saturating_add(1)) };

        Self { failure: next.failure, since_ms, checks, wanted_at_ms: next.wanted_at_ms, is_confirmed, is_gone, ..self }
    }

    /// Returns whether the next failure confirms that there is no page. A single 404 is often a slip.
    pub(super) fn is_missing_again(&self, next: &FailedCheck) -> bool {
        let is_missing = self.failure.cause == ProblemCause::Missing && next.failure.cause == ProblemCause::Missing;
        is_missing && (self.is_gone || self.is_confirmed_by(next))
    }

    /// Takes the product out of the outage that a notice has reported.
    pub(super) fn leave_outage(&mut self) {
        self.notice = OutageNotice::Absent;
    }

    /// Returns whether the next check confirms the failure. An early retry does not, but a check that a user has asked for
    /// does, and so does the check of the next round.
    fn is_confirmed_by(&self, next: &FailedCheck) -> bool {
        let was_asked_for = next.wanted_at_ms != self.wanted_at_ms;

        // Three quarters of the interval are enough, because the next round may come a little early.
        let wait_ms = CONFIRMED_AFTER_MAX_MS.min(next.every_ms.unwrap_or_default() / 4 * 3);
        was_asked_for || next.started_at_ms.saturating_sub(self.since_ms) >= wait_ms
    }
}

impl OutageNotice {
    /// Returns the time of the notice, whether or not it covers the failures.
    pub(super) fn reported_at_ms(self) -> Option<i64> {
        match self {
            Self::Absent => None,
            Self::Earlier { reported_at_ms } | Self::Covering { reported_at_ms } => Some(reported_at_ms),
        }
    }

    /// Returns the time of the notice, if it covers the failures.
    pub(super) fn covering_at_ms(self) -> Option<i64> {
        match self {
            Self::Absent | Self::Earlier { .. } => None,
            Self::Covering { reported_at_ms } => Some(reported_at_ms),
        }
    }
}

impl From<StoredNotice> for OutageNotice {
    fn from(stored: StoredNotice) -> Self {
        match stored.reported_at_ms {
            // No release sets `is_told` without a time.
            None => Self::Absent,
            Some(reported_at_ms) if stored.is_told => Self::Covering { reported_at_ms },
            Some(reported_at_ms) => Self::Earlier { reported_at_ms },
        }
    }
}

impl From<OutageNotice> for StoredNotice {
    fn from(notice: OutageNotice) -> Self {
        Self { reported_at_ms: notice.reported_at_ms(), is_told: notice.covering_at_ms().is_some() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_json_is_that_of_earlier_releases() {
        let failure = serde_json::to_string(&Failure::from(ProblemCause::Failed)).unwrap();
        let counts =
            r#""last_good_at_ms":1,"since_ms":2,"checks":3,"wanted_at_ms":4,"is_repeated":true,"is_gone":false"#;
        for (end, notice) in [
            (r#""reported_at_ms":null,"is_told":false,"is_asked":true"#, OutageNotice::Absent),
            (r#""reported_at_ms":5,"is_told":false"#, OutageNotice::Earlier { reported_at_ms: 5 }),
            (r#""reported_at_ms":5,"is_told":true"#, OutageNotice::Covering { reported_at_ms: 5 }),
        ] {
            let json = format!(r#"{{"failure":{failure},{counts},{end}}}"#);
            let failing: Failing = serde_json::from_str(&json).unwrap();
            assert_eq!(failing.notice, notice);
            assert_eq!(serde_json::to_string(&failing).unwrap(), json);
        }
    }
}
