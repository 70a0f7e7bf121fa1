//! The lowest, the usual and the highest price of the last 90 days, as far as they were seen.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::step::PriceStep;
use crate::item::Money;

/// The period from which the usual price is computed.
const RECENT_MS: i64 = 90 * DAY_MS;

const DAY_MS: i64 = 24 * 3_600_000;

/// The prices at which a product could be bought in the last 90 days.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PriceRange {
    /// The lowest.
    pub lowest: Money,
    /// The median over time.
    pub usual: Money,
    /// The highest.
    pub highest: Money,
}

/// The recent prices, and the time that they stand for. It has no end, so that most checks leave it as it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RecentPrices {
    pub(super) range: PriceRange,
    /// When the product first had a price in this currency.
    first_at_ms: i64,
    /// The part of the last 90 days that lies in gaps, or has had prices that do not count.
    unseen_ms: i64,
}

/// A time in which no check has read the product, such as a pause or a long refusal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Gap {
    start_ms: i64,
    end_ms: i64,
}

impl Gap {
    /// Returns the gap between two good checks. A check vouches for two intervals, and for at least a day.
    pub(super) fn between(last_at_ms: i64, next_at_ms: i64, every_ms: i64) -> Option<Self> {
        let start_ms = last_at_ms.saturating_add(every_ms.saturating_mul(2).max(DAY_MS));
        (start_ms < next_at_ms).then_some(Self { start_ms, end_ms: next_at_ms })
    }

    /// Returns whether the gap has left the last 90 days, or lies ahead because the clock was set back.
    pub(super) fn is_outdated(self, now_ms: i64) -> bool {
        !(now_ms.saturating_sub(RECENT_MS)..=now_ms).contains(&self.end_ms)
    }
}

impl RecentPrices {
    /// Returns the prices of the 90 days up to `end_ms`; none if the product could not be bought in this currency.
    /// `steps` are those that count, each with its end.
    pub(super) fn new(steps: &[(&PriceStep, i64)], gaps: &[Gap], currency: &str, end_ms: i64) -> Option<Self> {
        let start_ms = end_ms.saturating_sub(RECENT_MS);
        let seen_between = |from_ms: i64, until_ms: i64| {
            let from_ms = from_ms.max(start_ms);
            until_ms.saturating_sub(from_ms).saturating_sub(unseen_ms(gaps, from_ms, until_ms)).max(0)
        };
        let mut spans = Vec::new();
        for (step, until_ms) in steps.iter().filter(|(_, until_ms)| *until_ms > start_ms) {
            let seen_ms = seen_between(step.at_ms, *until_ms);
            spans.extend(step.offered_in(currency).map(|price| (price, seen_ms.clamp(1, RECENT_MS))));
        }
        spans.sort_by_key(|(price, _)| price.micros());

        let mut half_ms = spans.iter().map(|(_, seen_ms)| seen_ms).sum::<i64>() / 2;
        let (usual, _) = spans.iter().find(|(_, seen_ms)| {
            half_ms -= seen_ms;
            half_ms < 0
        })?;
        let range =
            PriceRange { lowest: spans.first()?.0.clone(), usual: (*usual).clone(), highest: spans.last()?.0.clone() };

        let has_currency = |step: &&PriceStep| step.price.as_ref().is_some_and(|price| price.currency == currency);
        let first_at_ms = steps.iter().map(|(step, _)| *step).find(has_currency)?.at_ms;
        let pairs = steps.iter().zip(steps.iter().skip(1));
        let excluded_ms: i64 =
            pairs.map(|((_, until_ms), (next, _))| seen_between(first_at_ms.max(*until_ms), next.at_ms)).sum();
        let unseen_ms = excluded_ms + unseen_ms(gaps, first_at_ms.max(start_ms), end_ms);
        Some(Self { range, first_at_ms, unseen_ms })
    }

    /// Returns for how long the prices were seen, if the last good check was at `end_ms`.
    pub(super) fn seen_ms(&self, end_ms: i64) -> i64 {
        end_ms.saturating_sub(self.first_at_ms).min(RECENT_MS).saturating_sub(self.unseen_ms).max(0)
    }
}

/// Returns how much of a time lies in gaps.
fn unseen_ms(gaps: &[Gap], from_ms: i64, until_ms: i64) -> i64 {
    gaps.iter().map(|gap| gap.end_ms.min(until_ms).saturating_sub(gap.start_ms.max(from_ms)).max(0)).sum()
}
