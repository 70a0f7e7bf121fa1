//! Judges a price by the target, the usual price and the lowest one. Watchlist, product page, mail and phone all ask here.

use std::cmp::Ordering;

use schemars::JsonSchema;
use serde::Serialize;
use symphony_model::{item::Money, price::CLEAR_DIFFERENCE};

use super::recent::PriceRange;

/// Whether a price is worth paying.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "Verdict")]
pub struct PriceVerdict {
    /// The verdict in one word.
    pub rating: Rating,
    /// The price that is judged.
    pub price: Money,
    /// The target, if it is in the same currency.
    pub target: Option<Money>,
    /// The prices that it is compared with; null if there are none.
    pub recent: Option<PriceRange>,
    /// For how long prices were observed, up to 90 days. Pauses, long outages and times without an offer do not count.
    pub seen_ms: i64,
}

/// How good a price is. The best comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Rating {
    /// At or below the target. This is a deal.
    TargetReached,
    /// At least 5 % below the usual price. This is a deal.
    Good,
    /// Within 5 % of the usual price, or without one.
    Usual,
    /// At least 5 % above the usual price.
    High,
}

impl PriceVerdict {
    /// Judges a price. A target or recent prices in another currency are left out.
    pub fn new(price: &Money, target: Option<&Money>, recent: Option<&PriceRange>, seen_ms: i64) -> Self {
        let target = target.filter(|target| target.currency == price.currency);
        let recent = recent.filter(|recent| recent.usual.currency == price.currency);

        let reaches_target = target.is_some_and(|target| price.compare(target).is_some_and(Ordering::is_le));
        let rating = match recent.and_then(|recent| price.change_from(&recent.usual)) {
            _ if reaches_target => Rating::TargetReached,
            Some(share) if share <= -CLEAR_DIFFERENCE => Rating::Good,
            Some(share) if share >= CLEAR_DIFFERENCE => Rating::High,
            _ => Rating::Usual,
        };
        Self { rating, price: price.clone(), target: target.cloned(), recent: recent.cloned(), seen_ms }
    }

    /// Returns whether the target is reached, or the price is clearly below the usual one.
    pub fn is_deal(&self) -> bool {
        matches!(self.rating, Rating::TargetReached | Rating::Good)
    }

    /// Returns how far the price is above the usual one, in hundredths of a percent.
    pub fn above_usual(&self) -> Option<i64> {
        self.price.change_from(&self.recent.as_ref()?.usual)
    }

    /// Returns whether no recent price was lower, and some was higher.
    pub fn is_lowest(&self) -> bool {
        self.recent.as_ref().is_some_and(|recent| {
            self.price.compare(&recent.lowest).is_some_and(Ordering::is_le)
                && self.price.compare(&recent.highest).is_some_and(Ordering::is_lt)
        })
    }

    /// Returns a key by which the best price comes first.
    pub fn rank(&self) -> (Rating, i64) {
        (self.rating, self.above_usual().unwrap_or_default())
    }
}
