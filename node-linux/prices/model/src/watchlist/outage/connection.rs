//! Tells the loss of our own connection from the outage of a shop: nearly all shops fail, and have begun to together.
//!
//! When a product's failure is due for a notice, the other shops are counted:
//!
//! 1. A shop *answers* if any of its products has had an answer since this product's first failure.
//! 2. Otherwise it *fails* if the requests for one of its products fail. That must have begun at most two intervals
//!    before this product's failure, or 10 minutes if that is longer. A shop that has been down since day 1 says
//!    nothing about another that fails from day 11 on.
//! 3. The connection is lost if at least two shops fail, and at least three for each that answers. One that answers may
//!    be in the local network. So three failing shops of four are a lost connection, and two of three are not.
//!
//! For one interval after that (between 10 s and a day), failed requests are blamed on the connection without a new
//! count.

use std::collections::HashSet;

use symphony_model::run::check::ProblemCause;

use super::{Outage, OutageCheck, OutageKind, OutageReport, Outages};
use crate::watchlist::{failing::Failing, product::Product, view::ProductRow};

/// Fewest shops that must fail. A single one may be down itself.
const FAILING_SHOPS_MIN: usize = 2;

/// Fewest failing shops for each one that answers.
const FAILING_SHOPS_PER_ANSWERING: usize = 3;

/// How long before a product's failure another may have begun and still count: in intervals, and the least time.
const TOGETHER_INTERVALS: i64 = 2;
const TOGETHER_MIN_MS: i64 = 10 * 60_000;

/// Bounds of the time after a lost connection in which no failure is blamed on its shop.
const GRACE_MIN_MS: i64 = 10_000;
const GRACE_MAX_MS: i64 = 24 * 3_600_000;

impl Outages {
    /// Returns whether the product's failure needs a look at all shops: see [`Self::is_disconnected`].
    pub fn suspects_connection(&self, product: &Product, check: &OutageCheck<'_>) -> bool {
        let failing = product.summary.unread().filter(|failing| failing.failure.cause == ProblemCause::Failed);
        failing.is_some_and(Failing::needs_notice)
            && self.is_new_at_shop(product, check)
            && !self.blames_connection(product, check.now_ms)
    }

    /// Returns whether nearly all shops fail with a product of `shop`. `others` are all other products, with their shops.
    pub fn is_disconnected<'a>(
        &self,
        product: &Product,
        shop: &str,
        others: impl Iterator<Item = (&'a str, &'a ProductRow)>,
    ) -> bool {
        let Some(since_ms) = product.summary.unread().map(|failing| failing.since_ms) else { return false };
        let is_down = self.connection.as_ref().is_some_and(|outage| outage.is_down);
        let together_ms = product.intervals_ms(TOGETHER_INTERVALS).max(TOGETHER_MIN_MS);
        // While the connection is known to be down, a failure counts however long ago it began.
        let earliest_ms = if is_down { i64::MIN } else { since_ms.saturating_sub(together_ms) };

        // A shop answers if any of its products has had an answer since this product's first failure.
        let mut failing = HashSet::from([shop]);
        let mut answering = HashSet::new();
        for (shop, row) in others {
            let unanswered = row.summary.unread().filter(|failing| failing.failure.cause == ProblemCause::Failed);
            if unanswered.is_some_and(|failing| failing.since_ms >= earliest_ms) {
                failing.insert(shop);
            } else if unanswered.is_none() && row.last_check_at_ms >= Some(since_ms) {
                answering.insert(shop);
            }
        }

        let failing_min = FAILING_SHOPS_MIN.max(answering.len() * FAILING_SHOPS_PER_ANSWERING);
        !answering.contains(shop) && failing.difference(&answering).count() >= failing_min
    }

    /// Returns whether the product's failure counts as that of the connection, without a look at the other shops.
    pub(super) fn blames_connection(&self, product: &Product, now_ms: i64) -> bool {
        product.summary.cause() == Some(ProblemCause::Failed) && self.recent_disconnection(product, now_ms).is_some()
    }

    /// Returns the loss of the connection, if it was seen or has ended within the product's interval.
    pub(super) fn recent_disconnection(&self, product: &Product, now_ms: i64) -> Option<&Outage> {
        let grace_ms = product.intervals_ms(1).clamp(GRACE_MIN_MS, GRACE_MAX_MS);
        self.connection.as_ref().filter(|outage| (0..grace_ms).contains(&now_ms.saturating_sub(outage.changed_at_ms)))
    }

    /// Notes that nearly all shops fail. A connection that flickers, down on days 3 and 4 and again on 6 and 7, is one outage.
    pub(super) fn note_disconnection(&mut self, product: &Product, now_ms: i64) {
        let Some(since_ms) = product.summary.unread().map(|failing| failing.since_ms) else { return };
        let goes_on = |last: &Outage| !last.has_ended && (last.is_down || !last.is_calm(product, since_ms));

        let mut outage = match self.connection.take() {
            Some(last) if goes_on(&last) => last,
            last => {
                let is_recurring = last.as_ref().is_some_and(|last| last.returns_with(product, now_ms));
                Outage::new(OutageKind::Connection, now_ms, is_recurring, last)
            }
        };
        outage.is_down = true;
        outage.changed_at_ms = now_ms;
        self.connection = Some(outage);
    }

    /// Notes that the connection works, although a product has failed.
    pub(super) fn note_other_shops_answer(&mut self) {
        if let Some(outage) = &mut self.connection {
            outage.is_down = false;
        }
    }

    /// Makes the product a part of the loss of the connection, and returns the notice while the connection is down.
    ///
    /// The failure does not count as told, so a shop that stays away when the connection is back gets a notice of its own.
    pub(super) fn report_disconnection(
        &mut self,
        product: &mut Product,
        check: &OutageCheck<'_>,
    ) -> Option<OutageReport> {
        let outage = self.connection.as_mut().filter(|outage| !outage.has_ended)?;
        product.join(OutageKind::Connection);
        outage.is_down.then(|| outage.report_start(check.receivers))
    }

    /// Notes that the product was read, and returns the notice if that ends the loss of the connection.
    pub(super) fn report_reconnection(&mut self, product: &Product, check: &OutageCheck<'_>) -> Option<OutageReport> {
        let outage = self.connection.as_mut().filter(|outage| is_back(outage, check))?;
        if outage.is_down {
            outage.is_down = false;
            outage.changed_at_ms = check.now_ms;
        }

        if !product.is_part_of(OutageKind::Connection) {
            return None;
        }
        outage.end_if_calm(product, check.now_ms);
        outage.report_end(check.receivers)
    }
}

/// Returns whether the connection works after a good check. A shop in the local network, which has never failed, cannot show that.
pub(super) fn is_back(outage: &Outage, check: &OutageCheck<'_>) -> bool {
    !outage.is_down || check.before.cause() == Some(ProblemCause::Failed)
}
