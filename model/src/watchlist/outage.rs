//! Decides which problems of tracked products are worth a notice. An outage of a shop is one notice, and so is its end.

use super::{
    failing::Failing,
    problem::ProductProblem,
    product::{Product, ProductSummary},
};
use crate::{item::Money, run::product::ProblemCause};

/// A notice about the health of products.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HealthNotice {
    /// They cannot be read. All products of one outage have the same time, and a recipient gets one notice for it.
    Unreadable(i64),
    /// The last product of that outage can be read again.
    Recovered(i64),
    /// The price has another currency than the target.
    Currency,
}

impl Product {
    /// Returns whether [`Product::outage_notice`] may return a notice. `before` is the summary before the check.
    pub fn may_need_outage_notice(&self, before: &ProductSummary) -> bool {
        match self.summary.failing.as_ref().filter(|failing| failing.is_outage()) {
            // An alert tells that a product is gone, unless it has never been there.
            Some(failing) if failing.is_gone && self.summary.offer.is_some() => false,
            Some(failing) => !failing.is_told,
            None => before.failing.as_ref().is_some_and(|failing| failing.reported_at_ms.is_some()),
        }
    }

    /// Returns the notice after a check. `others` are the shop's other products that have a problem.
    pub fn outage_notice(
        &mut self,
        before: &ProductSummary,
        others: &[&ProductSummary],
        now_ms: i64,
    ) -> Option<HealthNotice> {
        if !self.may_need_outage_notice(before) {
            return None;
        }
        let mut others = others.iter().filter_map(|other| other.failing.as_ref());
        let Some(failing) = self.summary.failing.as_mut().filter(|failing| failing.is_outage()) else {
            let ended = before.failing.as_ref()?;
            let outage = ended.reported_at_ms?;
            let goes_on = others
                .any(|other| other.reported_at_ms == Some(outage) || other.shared_outage(ended, now_ms).is_some());
            return (!goes_on).then_some(HealthNotice::Recovered(outage));
        };

        let shared = others.filter_map(|other| failing.shared_outage(other, now_ms)).max();
        failing.reported_at_ms = failing.reported_at_ms.or(shared);
        failing.is_told = failing.is_repeated;
        failing.is_told.then(|| HealthNotice::Unreadable(*failing.reported_at_ms.get_or_insert(now_ms)))
    }

    /// Makes the product a part of the outage that has just been reported for another, if it fails in the same way.
    pub fn join_outage(&mut self, reported: &ProductSummary, now_ms: i64) {
        if let Some((failing, other)) = self.summary.failing.as_mut().zip(reported.failing.as_ref()) {
            failing.reported_at_ms = failing.reported_at_ms.or(failing.shared_outage(other, now_ms));
        }
    }

    /// Returns a notice when the price first has another currency than the target.
    pub fn currency_notice(&mut self, target: Option<&Money>) -> Option<HealthNotice> {
        if self.summary.failing.is_some() {
            return None;
        }
        let differs = ProductProblem::with_currency(self.summary.price(), target).is_some();
        let was_reported = std::mem::replace(&mut self.baseline.is_currency_reported, differs);
        (differs && !was_reported).then_some(HealthNotice::Currency)
    }
}

impl Failing {
    /// Returns whether the page was not read. One that lacks the chosen variant was.
    fn is_outage(&self) -> bool {
        self.failure.cause != ProblemCause::VariantGone
    }

    /// Returns the outage of another product if it has the same cause, and this product was not read since its notice.
    fn shared_outage(&self, other: &Self, now_ms: i64) -> Option<i64> {
        let reported_at_ms = other.reported_at_ms.filter(|_| other.failure.cause == self.failure.cause)?;
        // A check in the future was before the clock was set back.
        let last_good_at_ms = self.last_good_at_ms.filter(|at_ms| *at_ms <= now_ms);
        (last_good_at_ms.unwrap_or(i64::MIN)..=now_ms).contains(&reported_at_ms).then_some(reported_at_ms)
    }
}
