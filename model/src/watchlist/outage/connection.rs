//! Tells the loss of our own connection from the outage of a shop: nearly all shops fail, and have begun to together.

use std::collections::HashMap;

use super::{Cover, Outage, OutageCheck, OutageKind, OutageReport, Outages};
use crate::{
    run::product::ProblemCause,
    watchlist::{failing::Failing, product::Product, view::ProductRow},
};

/// Fewest shops that must fail.
const FAILING_SHOPS_MIN: usize = 2;

/// Failing shops that outweigh one that answers, which may be in the local network.
const FAILING_PER_ANSWERING: usize = 3;

/// A shop that began to fail over this many intervals before a product, and at least this long, has a problem of its own.
const TOGETHER_INTERVALS: i64 = 2;
const TOGETHER_MIN_MS: i64 = 10 * 60_000;

/// For an interval after the connection was down, within these limits, a failure is not blamed on its shop.
const GRACE_MIN_MS: i64 = 10_000;
const GRACE_MAX_MS: i64 = 24 * 3_600_000;

impl Outages {
    /// Returns whether the product's failure needs a look at all shops: see [`Self::is_disconnected`].
    pub fn suspects_connection(&self, product: &Product, check: &OutageCheck<'_>) -> bool {
        let failing = product.summary.unread().filter(|failing| failing.failure.cause == ProblemCause::Failed);
        failing.is_some_and(Failing::needs_notice)
            && self.cover(product, check) == Cover::None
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
        let earliest_ms = if is_down { i64::MIN } else { since_ms.saturating_sub(together_ms) };

        // A shop answers if any of its products has had an answer since this product's first failure.
        let mut answers = HashMap::from([(shop, false)]);
        for (shop, row) in others {
            match row.summary.unread().filter(|failing| failing.failure.cause == ProblemCause::Failed) {
                Some(failing) if failing.since_ms >= earliest_ms => _ = answers.entry(shop).or_insert(false),
                None if row.last_check_at_ms >= Some(since_ms) => _ = answers.insert(shop, true),
                Some(_) | None => {}
            }
        }

        let answering = answers.values().filter(|has_answered| **has_answered).count();
        let failing = answers.len() - answering;
        answers.get(shop) == Some(&false) && failing >= FAILING_SHOPS_MIN.max(answering * FAILING_PER_ANSWERING)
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

    /// Makes the product a part of the loss of the connection. `is_seen` says that the other shops have just shown it.
    ///
    /// The failure does not count as told, so it gets a notice of its own if it outlasts the loss.
    pub(super) fn report_disconnection(
        &mut self,
        product: &mut Product,
        check: &OutageCheck<'_>,
        is_seen: bool,
    ) -> Option<OutageReport> {
        let now_ms = check.now_ms;
        if is_seen {
            let since_ms = product.summary.unread()?.since_ms;
            let lasts = |last: &Outage| !last.has_ended && (last.is_down || !last.is_calm(product, since_ms));
            let outage = match self.connection.take() {
                Some(last) if lasts(&last) => last,
                last => {
                    let is_recurring = last.as_ref().is_some_and(|last| last.returns_with(product, now_ms));
                    Outage::new(OutageKind::Connection, now_ms, is_recurring, last)
                }
            };
            let outage = self.connection.insert(outage);
            outage.is_down = true;
            outage.changed_at_ms = now_ms;
        }

        let outage = self.connection.as_mut().filter(|outage| !outage.has_ended)?;
        product.join(OutageKind::Connection);
        Some(outage.report_start(check.receivers))
    }

    /// Notes that the product was read, and returns the notice if that ends the loss of the connection.
    pub(super) fn report_reconnection(&mut self, product: &Product, check: &OutageCheck<'_>) -> Option<OutageReport> {
        let outage = self.connection.as_mut()?;
        let has_failed = check.before.cause() == Some(ProblemCause::Failed);
        if has_failed && std::mem::take(&mut outage.is_down) {
            outage.changed_at_ms = check.now_ms;
        }
        if outage.is_down || !product.baseline.outages.contains(&OutageKind::Connection) {
            return None;
        }
        outage.end_if_calm(product, check.now_ms);
        outage.report_end(check.receivers)
    }
}
