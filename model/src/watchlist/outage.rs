//! Decides which problems of tracked products are worth a notice.
//!
//! An outage has one notice, and one for its end. It ends only after a calm time, so a refusal that comes and goes stays one
//! outage. If it returns all the same, it gets one more notice, and then needs a month of calm.

mod connection;
mod record;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

pub use self::record::Outage;
pub(super) use self::record::OutageKind;
use super::{
    failing::Failing,
    problem::ProductProblem,
    product::{Product, ProductSummary},
    view::ProductRow,
};
use crate::{item::Money, run::product::ProblemCause};

/// A notice about the health of products.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HealthNotice {
    /// Products of one shop cannot be read.
    Unreadable {
        /// Whether the problem is known to come and go.
        is_recurring: bool,
    },
    /// They can be read again.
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
    /// Tells it from the shop's other notices.
    pub key: String,
    /// Some of [`OutageCheck::receivers`].
    pub receivers: BTreeSet<u32>,
}

/// The stored outages that may concern a product.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outages {
    /// The latest of each kind at its shop.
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
    /// Applies a product's check, and returns its notices. `is_disconnected` answers [`Self::suspects_connection`].
    pub fn apply(
        &mut self,
        product: &mut Product,
        check: &OutageCheck<'_>,
        is_disconnected: bool,
    ) -> Vec<OutageReport> {
        self.forget_old(product, check.now_ms);
        self.adopt_earlier_notice(product, check);
        self.note_unrest(product, check);

        let mut reports = Vec::new();
        match product.summary.unread() {
            // An alert tells that the product is gone, and will tell of its return.
            Some(_) if product.summary.has_left() => product.baseline.outages.clear(),
            Some(failing) if failing.needs_notice() => {
                reports.extend(self.report_failure(product, check, is_disconnected));
            }
            Some(_) => {}
            // The shop answers, but the product is not read until the user has answered, too.
            None if product.summary.failing.as_ref().is_some_and(|failing| failing.is_asked) => {
                reports.extend(self.report_reconnection(product, check));
            }
            None => {
                reports.extend(self.report_reconnection(product, check));
                reports.extend(self.report_recoveries(product, check));
            }
        }
        reports.retain(|report| !report.receivers.is_empty());
        reports
    }

    fn forget_old(&mut self, product: &mut Product, now_ms: i64) {
        self.at_shop.retain(|outage| !outage.is_forgotten(now_ms));
        self.connection.take_if(|outage| outage.is_forgotten(now_ms));
        let is_known = |kind: &OutageKind| self.at_shop.iter().chain(&self.connection).any(|it| it.kind == *kind);
        product.baseline.outages.retain(is_known);
    }

    /// Takes over an outage that release 0.2.2 has reported. That release has noted it only in the products.
    fn adopt_earlier_notice(&mut self, product: &mut Product, check: &OutageCheck<'_>) {
        let Some(failing) = check.before.unread().filter(|_| product.baseline.outages.is_empty()) else { return };
        let Some(reported_at_ms) = failing.reported_at_ms else { return };

        let kind = failing.kind();
        let outage = self.at_shop.iter().position(|outage| outage.kind == kind && !outage.has_ended);
        let outage = match outage.and_then(|place| self.at_shop.get_mut(place)) {
            Some(outage) => outage,
            None => begin(&mut self.at_shop, kind, reported_at_ms, false),
        };
        outage.tell(check.receivers);
        product.join(kind);
    }

    /// Restarts the calm time of the outages that the product has just entered or left.
    fn note_unrest(&mut self, product: &Product, check: &OutageCheck<'_>) {
        let kinds = [check.before, &product.summary].map(|summary| summary.unread().map(Failing::kind));
        let [kind_before, kind] = kinds;
        for outage in self.at_shop.iter_mut().filter(|outage| !outage.has_ended && kinds.contains(&Some(outage.kind))) {
            if kind_before != kind {
                outage.changed_at_ms = check.now_ms;
            }
            outage.is_refusal |= check.is_refusal(product);
        }
    }

    fn report_failure(
        &mut self,
        product: &mut Product,
        check: &OutageCheck<'_>,
        is_disconnected: bool,
    ) -> Option<OutageReport> {
        let kind = product.summary.unread()?.kind();
        let cover = self.cover(product, check);
        if cover == Cover::None && (is_disconnected || self.blames_connection(product, check.now_ms)) {
            return self.report_disconnection(product, check, is_disconnected);
        }

        if self.suspects_connection(product, check) {
            // The other shops have shown that it works.
            self.connection.iter_mut().for_each(|outage| outage.is_down = false);
        }

        let outage = if cover == Cover::None {
            let is_recurring = self.find(kind).is_some_and(|last| last.returns_with(product, check.now_ms));
            begin(&mut self.at_shop, kind, check.now_ms, is_recurring)
        } else {
            self.at_shop.iter_mut().find(|outage| outage.kind == kind)?
        };
        outage.is_refusal |= check.is_refusal(product);
        product.join(kind);

        let failing = product.summary.failing.as_mut()?;
        failing.reported_at_ms = Some(outage.reported_at_ms);
        failing.is_told = cover != Cover::Unrest;
        Some(outage.report_start(check.receivers))
    }

    fn report_recoveries(&mut self, product: &Product, check: &OutageCheck<'_>) -> Vec<OutageReport> {
        // The first shop that fails may have had a notice before the others have shown the real cause.
        let lost_at_ms = self.recent_disconnection(product, check.now_ms).map(|lost| lost.reported_at_ms);

        let mut reports = Vec::new();
        for outage in self.at_shop.iter_mut().filter(|outage| product.baseline.outages.contains(&outage.kind)) {
            // A product that has failed since an earlier notice may never return.
            let lasts = check.failing_neighbours(outage.kind).any(|failing| {
                !failing.is_told || failing.reported_at_ms.is_none_or(|at_ms| at_ms == outage.reported_at_ms)
            });
            if !lasts {
                outage.end_if_calm(product, check.now_ms);
            }

            let was_connection = outage.kind == OutageKind::Access
                && !outage.is_refusal
                && lost_at_ms.is_some_and(|at_ms| at_ms >= outage.reported_at_ms);
            reports.extend(outage.report_end(check.receivers).filter(|_| !was_connection));
        }
        reports
    }

    /// Returns how an earlier notice about the shop covers the product's failure.
    fn cover(&self, product: &Product, check: &OutageCheck<'_>) -> Cover {
        let Some(failing) = product.summary.unread() else { return Cover::None };
        let Some(outage) = self.find(failing.kind()).filter(|outage| !outage.has_ended) else { return Cover::None };

        let is_of_notice = |other: &Failing| other.is_told && other.reported_at_ms == Some(outage.reported_at_ms);
        let goes_on = check.failing_neighbours(outage.kind).any(is_of_notice);
        if goes_on && failing.was_unread_at(outage.reported_at_ms, check.now_ms) {
            Cover::Notice
        } else if outage.concerns(product) && !outage.is_calm(product, check.now_ms) {
            Cover::Unrest
        } else {
            Cover::None
        }
    }

    fn find(&self, kind: OutageKind) -> Option<&Outage> {
        self.at_shop.iter().find(|outage| outage.kind == kind)
    }
}

/// Why a failure needs no notice of its own.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Cover {
    None,
    /// The product has not been read since the notice.
    Notice,
    /// The outage comes and goes. The failure gets a notice if it outlasts that.
    Unrest,
}

/// Begins an outage in the place of the last one of its kind.
fn begin(outages: &mut Vec<Outage>, kind: OutageKind, now_ms: i64, is_recurring: bool) -> &mut Outage {
    let last = outages.extract_if(.., |outage| outage.kind == kind).next();
    outages.push_mut(Outage::new(kind, now_ms, is_recurring, last))
}

impl OutageCheck<'_> {
    /// Returns whether the shop has refused this check of the product, or the one before.
    fn is_refusal(&self, product: &Product) -> bool {
        [self.before, &product.summary].iter().any(|summary| summary.cause() == Some(ProblemCause::Blocked))
    }

    fn failing_neighbours(&self, kind: OutageKind) -> impl Iterator<Item = &Failing> {
        let summaries = self.neighbours.iter().map(|row| &row.summary).filter(|summary| !summary.has_left());
        summaries.filter_map(ProductSummary::unread).filter(move |failing| failing.kind() == kind)
    }
}

impl Product {
    /// Returns whether [`Outages::apply`] has anything to do. `before` is the summary before the check.
    pub fn may_affect_outages(&self, before: &ProductSummary) -> bool {
        before.unread().or(self.summary.unread()).is_some() || !self.baseline.outages.is_empty()
    }

    /// Returns whether the notices of this check depend on [`OutageCheck::neighbours`].
    pub fn needs_neighbours(&self, before: &ProductSummary) -> bool {
        match self.summary.unread() {
            Some(failing) => failing.needs_notice(),
            None => !self.baseline.outages.is_empty() || before.unread().is_some_and(|it| it.reported_at_ms.is_some()),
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

    fn join(&mut self, kind: OutageKind) {
        if !self.baseline.outages.contains(&kind) {
            self.baseline.outages.push(kind);
        }
    }

    /// Returns the length of some of its intervals.
    fn intervals_ms(&self, count: i64) -> i64 {
        self.summary.every_ms.unwrap_or_default().saturating_mul(count)
    }
}

impl ProductSummary {
    /// Returns the failures, unless the page was read. One that lacks the chosen variant was, and so was one that has raised a question.
    fn unread(&self) -> Option<&Failing> {
        self.failing.as_ref().filter(|failing| failing.failure.cause != ProblemCause::VariantGone && !failing.is_asked)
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

    fn needs_notice(&self) -> bool {
        self.is_repeated && !self.is_told
    }

    /// Returns whether the product has had no good check since `at_ms`.
    fn was_unread_at(&self, at_ms: i64, now_ms: i64) -> bool {
        // A time in the future was before the clock was set back, and so precedes all others.
        let order = |ms: i64| (ms <= now_ms, ms);
        self.last_good_at_ms.is_none_or(|good_at_ms| order(good_at_ms) <= order(at_ms))
    }
}
