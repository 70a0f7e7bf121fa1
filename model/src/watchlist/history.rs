//! The prices of a tracked product over time, whichever variant or address has had them.

use std::collections::{BTreeMap, HashSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::offer::ProductOffer;
use crate::{
    change::{Change, ChangeKind},
    item::Money,
};

/// Most steps that are kept. The oldest go first, but the lowest price stays.
const STEPS_MAX: usize = 1000;

/// Changes of different variants within this time come from one check.
const CHECK_TIME_MAX_MS: u64 = 60_000;

/// The time for which the usual price is told.
const RECENT_MS: i64 = 90 * 24 * 3_600_000;

/// The steps of a product's price. The database stores this as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct History {
    /// The oldest first.
    pub steps: Vec<PriceStep>,
    /// Number of the steps that had ended when the target was set.
    before_target: usize,
}

/// From this time on, the product had this price.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PriceStep {
    /// When it was found.
    pub at_ms: i64,
    /// Null while the product is gone, or shows no price.
    pub price: Option<Money>,
    /// Whether it could be bought.
    pub kind: StepKind,
}

/// Whether a product could be bought.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum StepKind {
    /// It could.
    Offered,
    /// It was sold out.
    SoldOut,
    /// The shop did not list it.
    Gone,
}

/// The prices at which a product could be bought in the last 90 days.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct PriceRange {
    /// The lowest.
    pub lowest: Money,
    /// The median over time.
    pub usual: Money,
    /// The highest.
    pub highest: Money,
}

impl PriceStep {
    /// Returns the step of an offer. Without one, the product is gone.
    pub(super) fn new(offer: Option<&ProductOffer>, at_ms: i64) -> Self {
        let kind = match offer {
            Some(offer) if offer.is_sold_out => StepKind::SoldOut,
            Some(_) => StepKind::Offered,
            None => StepKind::Gone,
        };
        Self { at_ms, price: offer.and_then(|offer| offer.price.clone()), kind }
    }

    /// Returns the price if the product could be bought for it in this currency.
    fn offered_in(&self, currency: &str) -> Option<&Money> {
        self.price.as_ref().filter(|price| self.kind == StepKind::Offered && price.currency == currency)
    }

    fn has_price(&self, price: Option<&Money>) -> bool {
        self.price.as_ref().zip(price).map_or(self.price.as_ref() == price, |(own, other)| own.is_same(other))
    }
}

impl History {
    /// Derives the history from the changes of the product's items, the oldest first.
    pub(super) fn replay(changes: &[Change], variant: Option<&str>) -> Self {
        let mut history = Self::default();
        let mut offers = BTreeMap::new();
        for check in checks(changes) {
            for change in check {
                match change.kind {
                    ChangeKind::Gone => offers.remove(&change.item_id),
                    _ => offers.insert(&change.item_id, ProductOffer::from_change(change)),
                };
            }
            let Some(last) = check.last() else { continue };
            let offer = ProductOffer::choose(offers.values().cloned(), variant);
            let step = PriceStep::new(offer.as_ref(), last.at_ms);
            if check.iter().any(Change::corrects_price) {
                history.correct(step);
            } else if offer.is_some() || !(last.values.retired || history.steps.is_empty()) {
                history.push(step);
            }
        }
        history.restart_target();
        history
    }

    /// Adds a step, unless it repeats the last one.
    pub(super) fn push(&mut self, step: PriceStep) {
        if self.steps.last().is_some_and(|last| last.kind == step.kind && last.has_price(step.price.as_ref())) {
            return;
        }
        // The clock may have been ahead.
        for earlier in self.steps.iter_mut().rev().take_while(|earlier| earlier.at_ms > step.at_ms) {
            earlier.at_ms = step.at_ms;
        }
        self.steps.push(step);

        if self.steps.len() > STEPS_MAX {
            let is_first_lowest = self.steps.first().is_some_and(|first| first.has_price(self.lowest()));
            self.steps.remove(usize::from(is_first_lowest));
            self.before_target = self.before_target.saturating_sub(1);
        }
    }

    /// Adds a step in the place of the latest price, which was misread.
    pub(super) fn correct(&mut self, step: PriceStep) {
        if let Some(misread) = self.price().cloned().filter(|price| !step.has_price(Some(price))) {
            while self.steps.pop_if(|last| last.price.is_none() || last.has_price(Some(&misread))).is_some() {}
            self.before_target = self.before_target.min(self.steps.len());
        }
        self.push(step);
    }

    /// Notes that the target is new, so that no earlier price counts as reported.
    pub(super) fn restart_target(&mut self) {
        self.before_target = self.steps.len().saturating_sub(1);
    }

    /// Returns the amounts for which the product could be bought, the latest first.
    pub(super) fn amounts(&self, currency: &str) -> Vec<i64> {
        amounts(&self.steps, currency)
    }

    /// Returns those of the [`History::amounts`] that the present target has seen.
    pub(super) fn amounts_since_target(&self, currency: &str) -> Vec<i64> {
        amounts(self.steps.get(self.before_target..).unwrap_or_default(), currency)
    }

    /// Returns the steps without a last one that says that the product is gone.
    pub fn up_to_last_good_check(&self) -> &[PriceStep] {
        self.steps.split_last().filter(|_| self.is_gone()).map_or(&self.steps, |(_, earlier)| earlier)
    }

    pub(super) fn is_gone(&self) -> bool {
        self.steps.last().is_some_and(|step| step.kind == StepKind::Gone)
    }

    /// Returns the last price for which the product could be bought in a currency.
    pub(super) fn last_offered(&self, currency: &str) -> Option<&Money> {
        self.steps.iter().rev().find_map(|step| step.offered_in(currency))
    }

    /// Returns the last known price.
    pub(super) fn price(&self) -> Option<&Money> {
        self.steps.iter().rev().find_map(|step| step.price.as_ref())
    }

    /// Returns the price before the last known one, and when the latter came.
    pub(super) fn last_change(&self) -> Option<(&Money, i64)> {
        let priced = || self.steps.iter().rev().filter(|step| step.price.is_some());
        let (later, earlier) = priced().zip(priced().skip(1)).find(|(_, earlier)| !earlier.has_price(self.price()))?;
        Some((earlier.price.as_ref()?, later.at_ms))
    }

    /// Returns the lowest price for which the product could be bought, in its present currency.
    pub(super) fn lowest(&self) -> Option<&Money> {
        let currency = &self.price()?.currency;
        self.steps.iter().filter_map(|step| step.offered_in(currency)).min_by_key(|price| price.micros())
    }

    /// Returns the prices of the 90 days up to `end_ms`.
    pub fn recent_range(&self, end_ms: i64) -> Option<PriceRange> {
        let currency = &self.price()?.currency;
        let start_ms = end_ms.saturating_sub(RECENT_MS);
        let ends = self.steps.iter().skip(1).map(|next| next.at_ms).chain([end_ms]);
        let mut spans = Vec::new();
        for (step, until_ms) in self.steps.iter().zip(ends).filter(|(_, until_ms)| *until_ms > start_ms) {
            let duration_ms = until_ms.saturating_sub(step.at_ms.max(start_ms)).clamp(1, RECENT_MS);
            spans.extend(step.offered_in(currency).map(|price| (price, duration_ms)));
        }
        spans.sort_by_key(|(price, _)| price.micros());

        let mut half_ms = spans.iter().map(|(_, duration_ms)| duration_ms).sum::<i64>() / 2;
        let (usual, _) = spans.iter().find(|(_, duration_ms)| {
            half_ms -= duration_ms;
            half_ms < 0
        })?;
        Some(PriceRange { lowest: spans.first()?.0.clone(), usual: (*usual).clone(), highest: spans.last()?.0.clone() })
    }
}

fn amounts(steps: &[PriceStep], currency: &str) -> Vec<i64> {
    steps.iter().rev().filter_map(|step| step.offered_in(currency)?.micros()).collect()
}

/// Splits changes into those of each check. A check changes each item once.
fn checks(changes: &[Change]) -> impl Iterator<Item = &[Change]> {
    let mut changed = HashSet::new();
    changes.chunk_by(move |change, next| {
        changed.insert(change.item_id.clone());
        let is_same_check = !changed.contains(&next.item_id) && change.at_ms.abs_diff(next.at_ms) <= CHECK_TIME_MAX_MS;
        if !is_same_check {
            changed.clear();
        }
        is_same_check
    })
}
