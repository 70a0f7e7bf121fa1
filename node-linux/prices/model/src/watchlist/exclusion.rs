//! The prices of a history that do not count: those that are ignored or misread, and passing doubted ones.
//!
//! Such a price stays among the steps. It is neither the lowest nor the usual price, and no alert for people compares with it.
//!
//! - A price is *ignored* if the user has chosen that, and *misread* if a correction has replaced it.
//! - A *doubted* price is one that the check was not sure of. It is *passing* if the next trusted price differs from
//!   it, and comes within 15 days. If €400 is followed by a doubted €40, and by €400 a day later, the €40 does not
//!   count.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use symphony_model::{change::step::AmountStep, item::Money};

/// A doubted price is passing if a trusted one replaces it within this time. That covers two weekly checks.
const PASSING_WITHIN_MS: i64 = 15 * 24 * 3_600_000;

/// Two prices of one product are usually less than this factor apart.
const ALIKE_RATIO_MAX: f64 = 2.0;

/// A price that does not count. The user can take that back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct IgnoredPrice {
    /// The price.
    pub price: Money,
    /// If the product gets this price again after this time, and without a doubt, the price counts.
    pub until_ms: i64,
    /// Whether a correction has shown it to be misread. Otherwise the user has chosen it.
    pub is_misread: bool,
}

impl IgnoredPrice {
    pub(super) fn covers(&self, step: &AmountStep) -> bool {
        step.has_price(Some(&self.price)) && (step.at_ms <= self.until_ms || step.is_doubted)
    }

    /// Returns whether a correction from `wrong` to `right` shows that this price was not misread after all.
    ///
    /// That is so if `right` is less than a factor of 2 from this price, and the two are nearer to each other than
    /// either is to `wrong`. If €400 was corrected to €40, and €40 is then corrected to €410, the €400 counts again.
    pub(super) fn is_cleared_by(&self, wrong: &Money, right: &Money) -> bool {
        let Some(to_right) = ratio(&self.price, right) else { return false };
        let is_nearer = |other: Option<f64>| other.is_none_or(|other| to_right < other);
        self.is_misread
            && to_right < ALIKE_RATIO_MAX
            && is_nearer(ratio(&self.price, wrong))
            && is_nearer(ratio(wrong, right))
    }
}

/// Returns the steps that count with their places, the oldest first. `next` is the step that is about to follow them.
pub(super) fn counted<'a>(
    steps: &'a [AmountStep],
    next: Option<&AmountStep>,
    ignored: &[IgnoredPrice],
) -> Vec<(usize, &'a AmountStep)> {
    let is_ignored = |step: &AmountStep| ignored.iter().any(|it| it.covers(step));
    let is_trusted = |step: &AmountStep| step.price.is_some() && !step.is_doubted;

    let mut counted = Vec::with_capacity(steps.len());
    let mut next_trusted = next.filter(|next| is_trusted(next));
    for (place, step) in steps.iter().enumerate().rev().filter(|(_, step)| !is_ignored(step)) {
        let is_replaced_by = |later: &AmountStep| {
            !later.has_price(step.price.as_ref()) && later.at_ms.saturating_sub(step.at_ms) <= PASSING_WITHIN_MS
        };
        let is_passing = step.is_doubted && next_trusted.is_some_and(is_replaced_by);
        if !is_passing {
            counted.push((place, step));
        }
        if is_trusted(step) {
            next_trusted = Some(step);
        }
    }
    counted.reverse();
    counted
}

/// Returns the latest prices of `steps` that were misread like `wrong`, which a correction has replaced by `right`.
///
/// They reach back to the first price that is nearer to the right one. If the price of a mount was read as €120 and €110, and
/// the telescope costs €410, both were misread. If €100 was followed by a misread €5, the €100 stays.
pub(super) fn misread_like<'a>(steps: &'a [AmountStep], wrong: &Money, right: &Money) -> Vec<&'a Money> {
    let is_nearer_to_wrong = |price: &&Money| match (ratio(price, wrong), ratio(price, right)) {
        (Some(to_wrong), Some(to_right)) => to_wrong < to_right,
        (Some(_), None) => true,
        (None, _) => false,
    };
    steps.iter().rev().filter_map(|step| step.price.as_ref()).take_while(is_nearer_to_wrong).collect()
}

/// Returns the higher of two prices divided by the lower; none if they cannot be compared.
fn ratio(one: &Money, other: &Money) -> Option<f64> {
    one.compare(other)?;
    let one = one.micros()?.max(1) as f64;
    let other = other.micros()?.max(1) as f64;
    Some(one.max(other) / one.min(other))
}
