//! The outages of one shop: which failures share a notice, and when that outage is over.

use symphony_model::run::check::ProblemCause;

use super::{Outage, OutageCheck, OutageKind, OutageReport, Outages};
use crate::watchlist::{
    failing::{Failing, OutageNotice},
    product::Product,
};

/// How a product's failure relates to the shop's last outage of that kind.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Relation {
    /// It needs a notice of its own. Example: a page loses its price, a week after another page has.
    New,
    /// The notice covers it. Example: the shop is down, and this is the second of its products to be checked.
    Covered,
    /// The outage comes and goes. Example: the shop has refused on Monday, answered on Tuesday, and refuses again.
    /// The failure gets a notice if it still lasts when the outage has calmed down.
    Relapse,
}

impl Outages {
    /// Returns whether no earlier notice about the shop stands for the product's failure.
    pub(super) fn is_new_at_shop(&self, product: &Product, check: &OutageCheck<'_>) -> bool {
        self.relation(product, check) == Relation::New
    }

    /// Makes a confirmed failure part of an outage, and returns the notice for those who have not had it.
    pub(super) fn report_shop_failure(
        &mut self,
        product: &mut Product,
        check: &OutageCheck<'_>,
    ) -> Option<OutageReport> {
        let kind = product.summary.unread()?.kind();
        let relation = self.relation(product, check);
        if relation == Relation::New {
            let is_recurring = self.find(kind).is_some_and(|last| last.returns_with(product, check.now_ms));
            self.begin(kind, check.now_ms, is_recurring);
        }

        let outage = self.find_mut(kind)?;
        outage.is_refusal |= is_refusal(product, check);
        product.join(kind);

        let failing = product.summary.failing.as_mut()?;
        let reported_at_ms = outage.reported_at_ms;
        failing.notice = match relation {
            Relation::New | Relation::Covered => OutageNotice::Covering { reported_at_ms },
            Relation::Relapse => OutageNotice::Earlier { reported_at_ms },
        };
        Some(outage.report_start(check.receivers))
    }

    /// Ends the outages of a product that was read, if they are over, and returns their notices.
    pub(super) fn report_shop_recoveries(&mut self, product: &Product, check: &OutageCheck<'_>) -> Vec<OutageReport> {
        let disconnected_at_ms = self.recent_disconnection(product, check.now_ms).map(|lost| lost.reported_at_ms);

        let mut reports = Vec::new();
        for outage in self.at_shop.iter_mut().filter(|outage| product.is_part_of(outage.kind)) {
            if !goes_on(outage, check) {
                outage.end_if_calm(product, check.now_ms);
            }
            let report = outage.report_end(check.receivers);

            // A shop that is checked hourly gets its own notice before the daily checks of others show that the
            // connection is down. The notice that the connection is back then stands for the end of the shop's outage
            // too.
            let had_no_answer = outage.kind == OutageKind::Access && !outage.is_refusal;
            let was_connection = had_no_answer && disconnected_at_ms >= Some(outage.reported_at_ms);
            if !was_connection {
                reports.extend(report);
            }
        }
        reports
    }

    /// Restarts the calm time of the outages that the product has just entered or left.
    pub(super) fn restart_calm(&mut self, product: &Product, check: &OutageCheck<'_>) {
        let kind_before = check.before.unread().map(Failing::kind);
        let kind_now = product.summary.unread().map(Failing::kind);

        for outage in self.at_shop.iter_mut().filter(|outage| !outage.has_ended) {
            let was_in = kind_before == Some(outage.kind);
            let is_in = kind_now == Some(outage.kind);
            if was_in != is_in {
                outage.changed_at_ms = check.now_ms;
            }
            if was_in || is_in {
                outage.is_refusal |= is_refusal(product, check);
            }
        }
    }

    /// Takes over an outage that release 0.2.2 has reported. That release has noted it only in the products.
    pub(super) fn adopt_notice_of_0_2_2(&mut self, product: &mut Product, check: &OutageCheck<'_>) {
        if !product.baseline.outages.is_empty() {
            return;
        }
        let Some(failing) = check.before.unread() else { return };
        let Some(reported_at_ms) = failing.notice.reported_at_ms() else { return };

        let kind = failing.kind();
        if self.find(kind).is_none_or(|outage| outage.has_ended) {
            self.begin(kind, reported_at_ms, false);
        }
        if let Some(outage) = self.find_mut(kind) {
            outage.tell(check.receivers);
        }
        product.join(kind);
    }

    fn relation(&self, product: &Product, check: &OutageCheck<'_>) -> Relation {
        let Some(failing) = product.summary.unread() else { return Relation::New };
        let Some(outage) = self.find(failing.kind()).filter(|outage| !outage.has_ended) else { return Relation::New };

        let has_its_notice = |other: &Failing| other.notice.covering_at_ms() == Some(outage.reported_at_ms);
        let is_notice_true = failing_neighbours(outage.kind, check).any(has_its_notice);
        if is_notice_true && failing.was_unread_at(outage.reported_at_ms, check.now_ms) {
            return Relation::Covered;
        }
        if outage.concerns(product) && !outage.is_calm(product, check.now_ms) {
            return Relation::Relapse;
        }
        Relation::New
    }

    /// Begins an outage in the place of the last one of its kind.
    fn begin(&mut self, kind: OutageKind, now_ms: i64, is_recurring: bool) {
        let last = self.at_shop.extract_if(.., |outage| outage.kind == kind).next();
        self.at_shop.push(Outage::new(kind, now_ms, is_recurring, last));
    }

    fn find(&self, kind: OutageKind) -> Option<&Outage> {
        self.at_shop.iter().find(|outage| outage.kind == kind)
    }

    fn find_mut(&mut self, kind: OutageKind) -> Option<&mut Outage> {
        self.at_shop.iter_mut().find(|outage| outage.kind == kind)
    }
}

/// Returns whether another product of the shop still suffers from an outage.
///
/// A product with an earlier notice does not count. A page that has been broken since May must not keep June's outage open.
pub(super) fn goes_on(outage: &Outage, check: &OutageCheck<'_>) -> bool {
    let has_earlier_notice =
        |failing: &Failing| failing.notice.covering_at_ms().is_some_and(|at_ms| at_ms != outage.reported_at_ms);
    !failing_neighbours(outage.kind, check).all(has_earlier_notice)
}

/// Returns whether the shop has refused this check of the product, or the one before.
fn is_refusal(product: &Product, check: &OutageCheck<'_>) -> bool {
    check.before.cause() == Some(ProblemCause::Blocked) || product.summary.cause() == Some(ProblemCause::Blocked)
}

fn failing_neighbours<'a>(kind: OutageKind, check: &OutageCheck<'a>) -> impl Iterator<Item = &'a Failing> {
    let present = check.neighbours.iter().filter(|row| !row.summary.has_left());
    present.filter_map(|row| row.summary.unread()).filter(move |failing| failing.kind() == kind)
}
