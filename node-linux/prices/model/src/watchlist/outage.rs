//! Decides which problems of tracked products are worth a notice.
//!
//! An outage is a series of failed checks that share a notice. It has one notice for its start, and one for its end. The examples
//! in these files are of products that are checked daily.
//!
//! | checks | notices | file |
//! |---|---|---|
//! | three products of a shop fail on days 3 to 5 | "cannot be read" on day 4, "can be read again" on day 6 | `shop` |
//! | the shop refuses them on three days of each week | one start, and the end after ten days without a refusal | `record` |
//! | all shops fail on days 3 to 6 | one start and one end for all of them | `connection` |
//! | any of these, while the mail server is away too | none: see [`Outages::passed`] | |

mod connection;
mod record;
mod shop;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use symphony_model::{item::Money, notice::Phase, run::check::ProblemCause};

pub(super) use self::record::OutageKind;
pub use self::record::{Outage, OutageId};
use super::{
    failing::Failing,
    problem::ProductProblem,
    product::{Product, ProductSummary},
    view::ProductRow,
};

/// A notice about the health of products.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HealthNotice {
    /// Products of one shop cannot be read.
    Unreadable {
        /// Whether the problem is known to come and go.
        is_recurring: bool,
    },
    /// The products of that shop can be read again.
    Recovered,
    /// Nearly all shops fail, as they do without a connection.
    Disconnected {
        /// Whether the problem is known to come and go.
        is_recurring: bool,
    },
    /// The shops answer again.
    Reconnected,
    /// The price has another currency than the target.
    Currency,
    /// The address shows a similar title at a lower price. See [`Product::ask_about_sale`].
    PossibleSale,
}

/// A notice about an outage, and who still has to get it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutageReport {
    /// What to tell.
    pub notice: HealthNotice,
    /// The outage.
    pub outage: OutageId,
    /// Whether the outage begins or ends.
    pub phase: Phase,
    /// Some of [`OutageCheck::receivers`].
    pub receivers: BTreeSet<u32>,
}

/// The stored outages that may concern a product.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outages {
    /// The latest outage of each kind at the product's shop.
    pub at_shop: Vec<Outage>,
    /// The latest loss of the connection.
    pub connection: Option<Outage>,
}

/// The circumstances of a product's check.
pub struct OutageCheck<'a> {
    /// The product's summary before the check.
    pub before: &'a ProductSummary,
    /// The shop's other products that have a problem, if [`Product::needs_neighbours`].
    pub neighbours: &'a [ProductRow],
    /// Hashes of those who hear of the product's problems.
    pub receivers: &'a BTreeSet<u32>,
    /// The database's time.
    pub now_ms: i64,
}

impl Outages {
    /// Returns the outages that no product suffers from after this check. Their notices are outdated if they have not left yet.
    /// [Withdraw](Outage::withdraw) those before [`Self::apply`], which may end the outages.
    pub fn passed(&mut self, product: &Product, check: &OutageCheck<'_>) -> Vec<&mut Outage> {
        if product.summary.unread().is_some() {
            return Vec::new();
        }

        let mut passed = Vec::new();
        for outage in &mut self.at_shop {
            if product.is_part_of(outage.kind) && !shop::goes_on(outage, check) {
                passed.push(outage);
            }
        }
        passed.extend(self.connection.as_mut().filter(|outage| connection::is_back(outage, check)));
        passed.retain(|outage| !outage.has_ended);
        passed
    }

    /// Applies a product's check, and returns its notices. `is_disconnected` answers [`Self::suspects_connection`].
    pub fn apply(
        &mut self,
        product: &mut Product,
        check: &OutageCheck<'_>,
        is_disconnected: bool,
    ) -> Vec<OutageReport> {
        self.forget_old(product, check.now_ms);
        self.adopt_notice_of_0_2_2(product, check);
        self.restart_calm(product, check);

        let mut reports = if product.summary.unread().is_some() {
            Vec::from_iter(self.after_failure(product, check, is_disconnected))
        } else {
            self.after_reading(product, check)
        };
        reports.retain(|report| !report.receivers.is_empty());
        reports
    }

    fn after_failure(
        &mut self,
        product: &mut Product,
        check: &OutageCheck<'_>,
        is_disconnected: bool,
    ) -> Option<OutageReport> {
        // After two answers 404, an alert tells that the product is gone, and will tell of its return.
        if product.summary.has_left() {
            product.baseline.outages.clear();
            return None;
        }

        // An unconfirmed failure may be a slip, and a failure that a notice covers needs no further one.
        if !product.summary.unread()?.needs_notice() {
            return None;
        }

        if is_disconnected {
            self.note_disconnection(product, check.now_ms);
        } else if self.suspects_connection(product, check) {
            self.note_other_shops_answer();
        }

        if self.is_new_at_shop(product, check) && self.blames_connection(product, check.now_ms) {
            self.report_disconnection(product, check)
        } else {
            self.report_shop_failure(product, check)
        }
    }

    fn after_reading(&mut self, product: &Product, check: &OutageCheck<'_>) -> Vec<OutageReport> {
        let mut reports = Vec::from_iter(self.report_reconnection(product, check));

        // After "A sale, or another product?", the shop answers, but the product is not read until the user has answered too.
        let awaits_answer = product.summary.failing.as_ref().is_some_and(|failing| failing.awaits_answer);
        if !awaits_answer {
            reports.extend(self.report_shop_recoveries(product, check));
        }
        reports
    }

    fn forget_old(&mut self, product: &mut Product, now_ms: i64) {
        self.at_shop.retain(|outage| !outage.is_forgotten(now_ms));
        self.connection.take_if(|outage| outage.is_forgotten(now_ms));

        let is_known = |kind: &OutageKind| self.at_shop.iter().chain(&self.connection).any(|it| it.kind == *kind);
        product.baseline.outages.retain(is_known);
    }
}

impl Product {
    /// Returns whether [`Outages::apply`] has anything to do. `before` is the summary before the check.
    pub fn may_affect_outages(&self, before: &ProductSummary) -> bool {
        before.unread().is_some() || self.summary.unread().is_some() || !self.baseline.outages.is_empty()
    }

    /// Returns whether the notices of this check depend on [`OutageCheck::neighbours`].
    pub fn needs_neighbours(&self, before: &ProductSummary) -> bool {
        if let Some(failing) = self.summary.unread() {
            return failing.needs_notice();
        }
        let had_notice = before.unread().is_some_and(|failing| failing.notice.reported_at_ms().is_some());
        had_notice || !self.baseline.outages.is_empty()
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

    fn is_part_of(&self, kind: OutageKind) -> bool {
        self.baseline.outages.contains(&kind)
    }

    fn join(&mut self, kind: OutageKind) {
        if !self.is_part_of(kind) {
            self.baseline.outages.push(kind);
        }
    }

    /// Returns the length of `count` intervals between the product's checks.
    fn intervals_ms(&self, count: i64) -> i64 {
        self.summary.every_ms.unwrap_or_default().saturating_mul(count)
    }
}

impl ProductSummary {
    /// Returns the failures if the page could not be read. A page that lacks the chosen variant or raises a question was read.
    fn unread(&self) -> Option<&Failing> {
        self.failing
            .as_ref()
            .filter(|failing| failing.failure.cause != ProblemCause::VariantGone && !failing.awaits_answer)
    }

    /// Returns whether the product is gone, and has been there.
    fn has_left(&self) -> bool {
        self.offer.is_some() && self.failing.as_ref().is_some_and(|failing| failing.is_gone)
    }
}

impl Failing {
    fn kind(&self) -> OutageKind {
        OutageKind::from(self.failure.cause)
    }

    /// Returns whether the failure is confirmed, and no notice covers it yet.
    fn needs_notice(&self) -> bool {
        self.is_confirmed && self.notice.covering_at_ms().is_none()
    }

    /// Returns whether the product has had no good check since `at_ms`.
    fn was_unread_at(&self, at_ms: i64, now_ms: i64) -> bool {
        // A time in the future was before the clock was set back, and so precedes all others.
        let order = |ms: i64| (ms <= now_ms, ms);
        self.last_good_at_ms.is_none_or(|good_at_ms| order(good_at_ms) <= order(at_ms))
    }
}
