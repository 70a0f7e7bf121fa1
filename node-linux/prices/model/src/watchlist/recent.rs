//! The lowest, the usual and the highest price of the last 90 days, as far as they were seen.
//!
//! A price is *seen* while the product can be bought for it, and checks succeed. A good check vouches for two
//! intervals, and for at least a day. The rest of the time until the next good check is a *gap*, and does not count.
//!
//! The *usual* price is the median over the seen time: after 50 days at €100 and 10 days at €80, it is €100. Until
//! prices were seen for 14 days, it is the first price instead. So a product that is added at €300 on the day before a
//! sale of a week is a deal for the whole sale, and one whose price is raised before a sale is none.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use symphony_model::{
    change::step::{AmountStep, StepKind},
    item::Money,
};

/// The period from which the usual price is computed.
const RECENT_MS: i64 = 90 * DAY_MS;

/// The first price stays the usual one until prices were seen for this long.
const YOUNG_MS: i64 = 14 * DAY_MS;

const DAY_MS: i64 = 24 * 3_600_000;

/// The prices at which a product could be bought in the last 90 days.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PriceRange {
    /// The lowest.
    pub lowest: Money,
    /// The median over time. In the first 14 days, it is the first of these prices.
    pub usual: Money,
    /// The highest.
    pub highest: Money,
}

/// The recent prices, and the time that they stand for. The end of that time is not stored, so that most checks leave
/// this value as it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RecentPrices {
    pub(super) range: PriceRange,
    /// When the product could first be bought in this currency.
    first_at_ms: i64,
    /// The part of the last 90 days that lies in gaps, or has had no offer or a price that does not count.
    unseen_ms: i64,
    /// Whether the product was added while sold out, and then first offered at another price.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    has_returned_at_other_price: bool,
}

/// A time in which no check has read the product, such as a pause or a long refusal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Gap {
    start_ms: i64,
    end_ms: i64,
}

/// A price at which the product could be bought, and for how long that was seen.
struct Span<'a> {
    price: &'a Money,
    seen_ms: i64,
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
    pub(super) fn new(steps: &[(&AmountStep, i64)], gaps: &[Gap], currency: &str, end_ms: i64) -> Option<Self> {
        let start_ms = end_ms.saturating_sub(RECENT_MS);
        let seen_between = |from_ms: i64, until_ms: i64| {
            let from_ms = from_ms.max(start_ms);
            until_ms.saturating_sub(from_ms).saturating_sub(unseen_ms(gaps, from_ms, until_ms)).max(0)
        };

        let mut spans = Vec::new();
        for (step, until_ms) in steps.iter().filter(|(_, until_ms)| *until_ms > start_ms) {
            let seen_ms = seen_between(step.at_ms, *until_ms).clamp(1, RECENT_MS);
            spans.extend(step.offered_in(currency).map(|price| Span { price, seen_ms }));
        }
        let first_price = spans.first()?.price;
        spans.sort_by_key(|span| span.price.micros());
        let range = PriceRange {
            lowest: spans.first()?.price.clone(),
            usual: usual_price(first_price, &spans)?.clone(),
            highest: spans.last()?.price.clone(),
        };

        // The time after the last offer is left out. It has no verdict, and would change this value at each check.
        let offers: Vec<_> = steps.iter().filter(|(step, _)| step.offered_in(currency).is_some()).collect();
        let first_at_ms = offers.first()?.0.at_ms;
        let pairs = offers.iter().zip(offers.iter().skip(1));
        let between_offers_ms: i64 = pairs.map(|((_, until_ms), (next, _))| seen_between(*until_ms, next.at_ms)).sum();
        let unseen_ms = between_offers_ms + unseen_ms(gaps, first_at_ms.max(start_ms), end_ms);
        let has_returned_at_other_price = has_returned_at_other_price(steps, currency);
        Some(Self { range, first_at_ms, unseen_ms, has_returned_at_other_price })
    }

    /// Returns for how much longer the first price may count as the usual one.
    pub(super) fn young_for_ms(&self, end_ms: i64) -> i64 {
        YOUNG_MS.saturating_sub(self.seen_ms(end_ms)).max(0)
    }

    /// Returns whether it is too early to call the price usual.
    ///
    /// Added while sold out at €499, and back at €1,299: either price may be the odd one. A third price or two weeks decide.
    pub(super) fn is_undecided(&self, end_ms: i64) -> bool {
        let has_one_price = self.range.lowest.is_same(&self.range.highest);
        let is_young = end_ms.saturating_sub(self.first_at_ms) < YOUNG_MS;
        self.has_returned_at_other_price && has_one_price && is_young
    }

    /// Returns for how long the prices were seen, if the last good check was at `end_ms`.
    pub(super) fn seen_ms(&self, end_ms: i64) -> i64 {
        end_ms.saturating_sub(self.first_at_ms).min(RECENT_MS).saturating_sub(self.unseen_ms).max(0)
    }
}

/// Returns whether the product was sold out at prices in this currency, and then had its very first offer at none of them.
fn has_returned_at_other_price(steps: &[(&AmountStep, i64)], currency: &str) -> bool {
    let mut sold_out_prices = Vec::new();
    for (step, _) in steps {
        let Some(price) = &step.price else { continue };
        if step.kind == StepKind::Offered {
            let is_known = sold_out_prices.iter().any(|earlier| price.is_same(earlier));
            return price.currency == currency && !sold_out_prices.is_empty() && !is_known;
        }
        // A price in another currency cannot be compared.
        if price.currency == currency {
            sold_out_prices.push(price.clone());
        }
    }
    false
}

/// Returns the median over time of `spans`, which are sorted by price, or the `first` price while they are too short.
fn usual_price<'a>(first: &'a Money, spans: &[Span<'a>]) -> Option<&'a Money> {
    let seen_ms: i64 = spans.iter().map(|span| span.seen_ms).sum();
    if seen_ms < YOUNG_MS {
        return Some(first);
    }

    let mut half_ms = seen_ms / 2;
    let median = spans.iter().find(|span| {
        half_ms -= span.seen_ms;
        half_ms < 0
    })?;
    Some(median.price)
}

/// Returns how much of a time lies in gaps.
fn unseen_ms(gaps: &[Gap], from_ms: i64, until_ms: i64) -> i64 {
    gaps.iter().map(|gap| gap.end_ms.min(until_ms).saturating_sub(gap.start_ms.max(from_ms)).max(0)).sum()
}
