//! The prices of a tracked product over time, whichever variant or address has had them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    check_log::{Effect, LoggedCheck},
    offer::ProductOffer,
};
use crate::{alert::PriceMove, item::Money};

/// Most steps that are kept. The oldest go first, but the lowest price stays.
const STEPS_MAX: usize = 1000;

/// The time for which the usual price is told.
const RECENT_MS: i64 = 90 * 24 * 3_600_000;

/// The steps of a product's price. The database stores this as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct History {
    /// The oldest first.
    pub steps: Vec<PriceStep>,
    /// Number of the steps that had ended when the target was set.
    pub(super) before_target: usize,
    /// For the latest steps, the id of the last change that each rests on. The steps of release 0.2.2 have none.
    change_ids: Vec<i64>,
}

/// From this time on, the product had this price.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PriceStep {
    /// When the price was found.
    pub at_ms: i64,
    /// Null while the product is gone, or shows no price.
    pub price: Option<Money>,
    /// Whether the product could be bought.
    pub kind: StepKind,
}

/// Whether a product could be bought.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum StepKind {
    /// The product could be bought.
    Offered,
    /// The product was sold out.
    SoldOut,
    /// The shop did not list the product.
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
    fn new(offer: Option<&ProductOffer>, at_ms: i64) -> Self {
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
    /// Gives the offer after a check its effect. Without an offer, the product is gone.
    pub(super) fn apply(&mut self, offer: Option<&ProductOffer>, check: LoggedCheck) {
        let step = PriceStep::new(offer, check.at_ms);
        match check.effect {
            Effect::Nothing => return,
            Effect::Corrects => self.remove_misread(&step),
            Effect::Adds => {}
        }
        if offer.is_some() || !self.steps.is_empty() {
            self.push(step, check.last_change_id);
        }
    }

    /// Returns the number of the steps that rest on no later change than this one.
    pub(super) fn len_up_to(&self, change_id: i64) -> usize {
        self.steps.len().saturating_sub(self.change_ids.iter().filter(|id| **id > change_id).count())
    }

    /// Removes the steps that rest on later changes than this one.
    pub(super) fn truncate_after(&mut self, change_id: i64) {
        self.steps.truncate(self.len_up_to(change_id));
        self.change_ids.retain(|id| *id <= change_id);
    }

    /// Adds a step, unless it repeats the last one.
    fn push(&mut self, step: PriceStep, change_id: i64) {
        if self.steps.last().is_some_and(|last| last.kind == step.kind && last.has_price(step.price.as_ref())) {
            return;
        }
        // The clock may have been ahead.
        for earlier in self.steps.iter_mut().rev().take_while(|earlier| earlier.at_ms > step.at_ms) {
            earlier.at_ms = step.at_ms;
        }
        self.steps.push(step);
        self.change_ids.push(change_id);

        if self.steps.len() > STEPS_MAX {
            let is_first_lowest = self.steps.first().is_some_and(|first| first.has_price(self.lowest()));
            self.steps.remove(usize::from(is_first_lowest));
            if self.change_ids.len() > STEPS_MAX {
                self.change_ids.remove(usize::from(is_first_lowest));
            }
            self.before_target = self.before_target.saturating_sub(1);
        }
    }

    /// Removes the latest price, unless the correcting `step` confirms it.
    fn remove_misread(&mut self, step: &PriceStep) {
        if let Some(misread) = self.price().cloned().filter(|price| !step.has_price(Some(price))) {
            while self.steps.pop_if(|last| last.price.is_none() || last.has_price(Some(&misread))).is_some() {
                self.change_ids.pop();
            }
            self.before_target = self.before_target.min(self.steps.len());
        }
    }

    /// Notes that the target is new, so that no earlier price counts as reported.
    pub(super) fn restart_target(&mut self) {
        self.before_target = self.steps.len().saturating_sub(1);
    }

    /// Compares the next price with those for which the product could be bought.
    pub(super) fn move_to(&self, price: &Money) -> PriceMove {
        let currency = &price.currency;
        let seen_by_target = amounts(self.steps.get(self.before_target..).unwrap_or_default(), currency).len();
        PriceMove::new(self.last_offered(currency), Some(price))
            .with_history(amounts(&self.steps, currency), seen_by_target)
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
