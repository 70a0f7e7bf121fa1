//! The prices of a tracked product over time, whichever variant or address has had them.
//!
//! A *step* is a price and a stock that hold from some time on. It *rests on* the last change of the check that has
//! added it, so `replay` can remove the steps after a change, and derive them again. Some steps do not *count*: see
//! `exclusion`.

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use symphony_model::{
    change::step::{AmountStep, StepKind},
    item::Money,
};

use super::{
    check_log::{Effect, LoggedCheck},
    exclusion::{self, IgnoredPrice},
    offer::{self, ProductOffer},
    recent::{Gap, PriceRange, RecentPrices},
};
use crate::alerts::PriceMove;

/// Most steps that are kept. The oldest go first, but the lowest price stays.
const STEPS_MAX: usize = 1000;

/// Steps that are parsed beside those that are drawn, because some may not count.
const SPARE_STEPS: usize = 10;

/// After so many hours without a new step, only the last one is recent. That is more than 90 days.
const SETTLED_HOURS: i64 = 128 * 24;

const HOUR_MS: i64 = 3_600_000;

/// The steps of a product's price. The database stores this as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct History {
    /// The oldest first.
    pub steps: Vec<AmountStep>,
    /// Number of the steps that had ended when the target was set.
    pub(super) before_target: usize,
    /// For the latest steps, the id of the last change that each rests on. The steps of release 0.2.2 have none.
    change_ids: Vec<i64>,
    /// The prices that do not count.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ignored: Vec<IgnoredPrice>,
    /// The recent times in which the product was not read.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    gaps: Vec<Gap>,
}

/// The parts of a stored [`History`] that a chart needs, with the steps still unparsed.
#[derive(Default, Deserialize)]
#[serde(default)]
struct StoredSteps<'a> {
    #[serde(borrow)]
    steps: Vec<&'a RawValue>,
    ignored: Vec<IgnoredPrice>,
}

/// The prices before the next step of a history.
#[derive(Default)]
pub(super) struct EarlierPrices<'a> {
    /// Those for which the product could be bought in the currency of the step, the latest first.
    offered: Vec<&'a Money>,
    /// How many of these the present target has seen.
    seen_by_target: usize,
    /// The latest in any currency, even if the product was sold out.
    last_known: Option<&'a Money>,
}

impl History {
    /// Gives the offer after a check its effect. Without an offer, the product is gone.
    pub(super) fn apply(&mut self, offer: Option<&ProductOffer>, check: LoggedCheck) {
        let step = offer::step(offer, check.at_ms);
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

    /// Removes all steps, so that they can be derived again. Ignored prices and gaps stay, because no change tells them.
    pub(super) fn clear_steps(&mut self) {
        self.steps.clear();
        self.change_ids.clear();
    }

    /// Adds a step, unless it repeats the last one.
    fn push(&mut self, step: AmountStep, change_id: i64) {
        let is_repeated = |last: &&mut AmountStep| last.kind == step.kind && last.has_price(step.price.as_ref());
        if let Some(last) = self.steps.last_mut().filter(is_repeated) {
            last.is_doubted &= step.is_doubted;
            return;
        }
        if self.steps.last().is_some_and(|last| last.at_ms > step.at_ms) {
            self.follow_clock_back(step.at_ms);
        }
        self.keep_ignoring(&step);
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

    /// Keeps the last price ignored if the next step has the same price. Such a step only changes the stock.
    fn keep_ignoring(&mut self, next: &AmountStep) {
        let Some(last) = self.steps.iter().rfind(|step| step.price.is_some()) else { return };
        for ignored in self.ignored.iter_mut().filter(|ignored| ignored.covers(last)) {
            if next.has_price(Some(&ignored.price)) {
                ignored.until_ms = ignored.until_ms.max(next.at_ms);
            }
        }
    }

    /// Moves the times that a clock has given while it was ahead.
    fn follow_clock_back(&mut self, now_ms: i64) {
        for step in &mut self.steps {
            step.at_ms = step.at_ms.min(now_ms);
        }
        for ignored in &mut self.ignored {
            ignored.until_ms = ignored.until_ms.min(now_ms);
        }
    }

    /// Removes the latest price, unless the correcting `step` confirms it. Ignores the prices that were misread like it.
    fn remove_misread(&mut self, step: &AmountStep) {
        let Some(wrong) = self.price().cloned().filter(|price| !step.has_price(Some(price))) else { return };
        while self.steps.pop_if(|last| last.price.is_none() || last.has_price(Some(&wrong))).is_some() {
            self.change_ids.pop();
        }
        self.before_target = self.before_target.min(self.steps.len());

        let Some(right) = &step.price else { return };
        self.ignored.retain(|ignored| !ignored.is_cleared_by(&wrong, right));
        let earlier: Vec<_> = exclusion::misread_like(&self.steps, &wrong, right).into_iter().cloned().collect();
        for price in earlier.iter().chain([&wrong]) {
            self.ignore(price, true);
        }
    }

    /// Lets a price count for nothing, wherever the history has it so far.
    pub(super) fn ignore(&mut self, price: &Money, is_misread: bool) {
        let Some(last) = self.steps.iter().rfind(|step| step.has_price(Some(price))) else { return };
        let ignored = IgnoredPrice { price: price.clone(), until_ms: last.at_ms, is_misread };
        self.count_again(price);
        self.ignored.push(ignored);
    }

    /// Takes [`History::ignore`] back.
    pub(super) fn count_again(&mut self, price: &Money) {
        self.ignored.retain(|ignored| !ignored.price.is_same(price));
    }

    /// Returns whether the next step has an ignored price, or only continues one.
    pub(super) fn would_ignore(&self, next: &AmountStep) -> bool {
        self.is_ignored(next) || (self.is_price_ignored() && next.has_price(self.price()))
    }

    fn is_ignored(&self, step: &AmountStep) -> bool {
        self.ignored.iter().any(|ignored| ignored.covers(step))
    }

    /// Returns the prices that can be ignored, or count again.
    pub fn prices(&self) -> impl Iterator<Item = &Money> {
        let ignored = self.ignored.iter().map(|ignored| &ignored.price);
        self.steps.iter().filter_map(|step| step.price.as_ref()).chain(ignored)
    }

    /// Notes a good check, and the gap since the last one if that is long ago.
    pub(super) fn note_check(&mut self, last_at_ms: i64, at_ms: i64, every_ms: i64) {
        self.gaps.retain(|gap| !gap.is_outdated(at_ms));
        self.gaps.extend(Gap::between(last_at_ms, at_ms, every_ms));
    }

    /// Notes that the target is new, so that no earlier price counts as reported.
    pub(super) fn restart_target(&mut self) {
        self.before_target = self.steps.len().saturating_sub(1);
    }

    /// Returns the prices with which the events of a webhook compare the `next` step: all.
    pub(super) fn all_before(&self, next: &AmountStep) -> EarlierPrices<'_> {
        self.earlier_prices(self.steps.iter().enumerate().collect(), next)
    }

    /// Returns the prices with which an alert for people compares the `next` step: those that count.
    pub(super) fn counted_before(&self, next: &AmountStep) -> EarlierPrices<'_> {
        self.earlier_prices(exclusion::counted(&self.steps, Some(next), &self.ignored), next)
    }

    fn earlier_prices<'a>(&self, steps: Vec<(usize, &'a AmountStep)>, next: &AmountStep) -> EarlierPrices<'a> {
        let mut earlier = EarlierPrices::default();
        for (place, step) in steps.into_iter().rev() {
            earlier.last_known = earlier.last_known.or(step.price.as_ref());
            if let Some(price) = next.price.as_ref().and_then(|next| step.offered_in(&next.currency)) {
                earlier.offered.push(price);
                earlier.seen_by_target += usize::from(place >= self.before_target);
            }
        }
        earlier
    }

    /// Returns the steps that count, without a last one that says that the product is gone.
    pub fn drawn_steps(&self) -> Vec<AmountStep> {
        let mut steps: Vec<_> = self.counted().into_iter().cloned().collect();
        steps.pop_if(|last| last.kind == StepKind::Gone);
        steps
    }

    /// Returns the last `count` [drawn steps](Self::drawn_steps) of a history in its stored form. Only its end is parsed:
    /// whether a step counts depends on no earlier one.
    pub fn latest_drawn_steps(json: &str, count: usize) -> serde_json::Result<Vec<AmountStep>> {
        let StoredSteps { steps, ignored } = serde_json::from_str(json)?;
        let latest = steps.iter().skip(steps.len().saturating_sub(count + SPARE_STEPS));
        let steps = latest.map(|step| serde_json::from_str(step.get())).collect::<Result<_, _>>()?;

        let mut steps = Self { steps, ignored, ..Self::default() }.drawn_steps();
        steps.drain(..steps.len().saturating_sub(count));
        Ok(steps)
    }

    /// Returns the steps that count, the oldest first.
    pub fn counted(&self) -> Vec<&AmountStep> {
        exclusion::counted(&self.steps, None, &self.ignored).into_iter().map(|(_, step)| step).collect()
    }

    pub(super) fn is_gone(&self) -> bool {
        self.steps.last().is_some_and(|step| step.kind == StepKind::Gone)
    }

    /// Returns the last known price.
    pub(super) fn price(&self) -> Option<&Money> {
        self.steps.iter().rev().find_map(|step| step.price.as_ref())
    }

    /// Returns whether the last known price is ignored.
    pub(super) fn is_price_ignored(&self) -> bool {
        self.steps.iter().rfind(|step| step.price.is_some()).is_some_and(|step| self.is_ignored(step))
    }

    /// Returns the price that has counted before the last known one, and when the latter came.
    pub(super) fn last_change(&self) -> Option<(&Money, i64)> {
        let price = self.price().filter(|_| !self.is_price_ignored())?;
        let counted = self.counted();
        let priced = || counted.iter().rev().filter(|step| step.price.is_some());
        let (later, earlier) = priced().zip(priced().skip(1)).find(|(_, earlier)| !earlier.has_price(Some(price)))?;
        Some((earlier.price.as_ref()?, later.at_ms))
    }

    /// Returns the lowest price that counts and for which the product could be bought, in its present currency.
    pub(super) fn lowest(&self) -> Option<&Money> {
        let currency = &self.price()?.currency;
        self.counted().into_iter().filter_map(|step| step.offered_in(currency)).min_by_key(|price| price.micros())
    }

    /// Returns the prices of the 90 days up to `end_ms`.
    pub fn recent_range(&self, end_ms: i64) -> Option<PriceRange> {
        self.recent(end_ms).map(|recent| recent.range)
    }

    /// Returns the last full hour at which the recent prices are still those of `now_ms`, unless a step or a gap is added.
    pub(super) fn recent_until_ms(&self, now_ms: i64) -> i64 {
        let present = self.recent(now_ms);
        let is_same_at = |hour: i64| self.recent(hour.saturating_mul(HOUR_MS)) == present;
        let mut same_hour = now_ms.div_euclid(HOUR_MS);
        let mut other_hour = same_hour + SETTLED_HOURS;

        // While the product is young (see `recent`), the usual price can change and then return to the first price. The
        // binary search below would miss that, so these hours are tried one by one.
        let young_hours = present.as_ref().map_or(0, |recent| recent.young_for_ms(now_ms) / HOUR_MS);
        if let Some(hour) = (same_hour + 1..=same_hour + young_hours).find(|hour| !is_same_at(*hour)) {
            return (hour - 1).saturating_mul(HOUR_MS);
        }
        if is_same_at(other_hour) {
            return i64::MAX;
        }

        // Time moves the recent prices towards the last step, so a binary search finds the hour at which they first differ.
        while other_hour - same_hour > 1 {
            let hour = same_hour.midpoint(other_hour);
            if is_same_at(hour) {
                same_hour = hour;
            } else {
                other_hour = hour;
            }
        }
        same_hour.saturating_mul(HOUR_MS)
    }

    pub(super) fn recent(&self, end_ms: i64) -> Option<RecentPrices> {
        let end_of = |place: usize| self.steps.get(place + 1).map_or(end_ms, |next| next.at_ms);
        let counted = exclusion::counted(&self.steps, None, &self.ignored);
        let steps: Vec<_> = counted.into_iter().map(|(place, step)| (step, end_of(place))).collect();
        RecentPrices::new(&steps, &self.gaps, &self.price()?.currency, end_ms)
    }
}

impl EarlierPrices<'_> {
    /// Compares the next price with these.
    pub(super) fn move_to(&self, price: &Money) -> PriceMove {
        let amounts = self.offered.iter().filter_map(|price| price.micros()).collect();
        PriceMove::new(self.offered.first().copied(), Some(price)).with_history(amounts, self.seen_by_target)
    }

    /// Returns the price that an alert names as the old one.
    pub(super) fn old_price(&self) -> Option<&Money> {
        self.offered.first().copied().or(self.last_known)
    }
}
