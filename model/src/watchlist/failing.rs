//! The checks of a product that have failed since its last good one.

use serde::{Deserialize, Serialize};

use crate::run::product::{Failure, ProblemCause};

/// A series of failed checks. Release 0.2.2 reads and writes the same JSON.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Failing {
    /// The failure of the latest check.
    pub(super) failure: Failure,
    pub(super) last_good_at_ms: Option<i64>,
    pub(super) is_repeated: bool,
    pub(crate) is_gone: bool,
    /// Time of the notice about the outage. The products of one outage share it.
    pub(super) reported_at_ms: Option<i64>,
    /// Whether the recipients of this product have had the notice about the outage.
    pub(super) is_told: bool,
}

impl Failing {
    pub(super) fn new(failure: Failure, last_good_at_ms: Option<i64>) -> Self {
        let is_gone = failure.cause == ProblemCause::VariantGone;
        Self { failure, last_good_at_ms, is_repeated: false, is_gone, reported_at_ms: None, is_told: false }
    }

    /// Continues the series with another failure.
    pub(super) fn followed_by(self, failure: Failure) -> Self {
        let is_gone = failure.cause == ProblemCause::VariantGone || self.is_missing_again(&failure);
        Self { failure, is_repeated: !self.is_gone, is_gone, ..self }
    }

    /// Returns whether the next failure is the second in a row that finds no page. A single 404 is often a slip.
    pub(super) fn is_missing_again(&self, next: &Failure) -> bool {
        self.failure.cause == ProblemCause::Missing && next.cause == ProblemCause::Missing
    }

    /// Takes the product out of the outage that a notice has told of.
    pub(super) fn leave_outage(&mut self) {
        self.reported_at_ms = None;
        self.is_told = false;
    }
}
