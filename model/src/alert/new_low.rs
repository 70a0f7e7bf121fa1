//! Tells a price that is worth an alert from one that only repeats an earlier alert.
//!
//! Amounts are in millionths. `earlier` has the prices before, in the same currency, the latest first.

use super::{Event, Limit};
use crate::{change::Change, item::Money};

/// A price that returns to a low is reported again only if it has been 1 % and two cents higher in between. So 19.99,
/// 20.00, 19.99 is one fall.
const RECOVERY_PERCENT: i64 = 1;
const RECOVERY_MIN: i64 = 20_000;

/// A person hears of a price that is no better than a known one only if the price has been this much higher in between.
const RETELL_PERCENT: i128 = 5;

/// Returns whether a price crosses the target, or is the lowest since it has.
pub(super) fn meets_target(price: i64, target: i64, earlier: &[i64]) -> bool {
    price < target && is_lowest_since(price, target, earlier)
}

/// Returns whether a price has fallen, and is not flapping.
pub(super) fn is_new_fall(price: i64, earlier: &[i64]) -> bool {
    let recovery = (price / 100 * RECOVERY_PERCENT).max(RECOVERY_MIN);
    !earlier.is_empty() && is_lowest_since(price, price.saturating_add(recovery), earlier)
}

/// Works like [`meets_target`] for a person. A price that wobbles around the target reaches it once.
pub(super) fn is_untold_target(price: i64, target: i64, earlier: &[i64]) -> bool {
    let mut since_recovery = earlier.iter().take_while(|old| **old < target || !is_far_above(**old, price));
    price < target && since_recovery.all(|old| *old > price)
}

/// Returns whether a fall is news to a person who has been told the earlier ones.
///
/// `least` is in hundredths of a percent. A fall is measured from the highest price since the last one that was told, so small
/// steps add up.
pub(super) fn is_untold_fall(price: i64, least: i64, earlier: &[i64]) -> bool {
    // The person has seen the first price when adding the product.
    let Some((&first, later)) = earlier.split_last() else { return false };
    let mut known = first;
    let mut highest = first;
    let mut last = first;

    let mut is_told = false;
    for &next in later.iter().rev().chain([&price]) {
        let is_large = (i128::from(highest) - i128::from(next)) * 10_000 >= i128::from(highest) * i128::from(least);
        is_told = next < last && is_large && (next < known || is_far_above(highest, next));
        if is_told {
            known = next;
        }
        highest = if is_told { next } else { highest.max(next) };
        last = next;
    }
    is_told
}

/// Returns whether [`drop_repeats`] may remove one of these events.
pub fn may_repeat(events: &[Event]) -> bool {
    events.contains(&Event::Target) || events.contains(&Event::AnyFall)
}

/// Removes the events of a change that repeat an alert. `history` has the item's earlier changes, the latest first.
pub fn drop_repeats<'a>(
    events: &mut Vec<Event>,
    target: Option<&Limit>,
    change: &'a Change,
    history: impl Iterator<Item = &'a Change>,
) {
    let Some(price) = change.values.price.as_ref().and_then(Limit::from_price) else { return };
    // The price before a correction was misread.
    let changes = [change].into_iter().chain(history).take_while(|change| !change.corrects_price());
    let prices = changes.filter_map(|change| change.values.old_price.as_ref());
    let earlier: Vec<_> = prices.filter(|old| old.currency == price.currency).filter_map(Money::micros).collect();

    events.retain(|event| match event {
        Event::Target => target.is_some_and(|target| meets_target(price.micros, target.micros, &earlier)),
        Event::AnyFall => is_new_fall(price.micros, &earlier),
        _ => true,
    });
}

fn is_far_above(higher: i64, price: i64) -> bool {
    i128::from(higher) * 100 >= i128::from(price) * (100 + RETELL_PERCENT)
        && higher.saturating_sub(price) >= RECOVERY_MIN
}

/// Returns whether a price is below all since the last one at or above `level`.
fn is_lowest_since(price: i64, level: i64, earlier: &[i64]) -> bool {
    earlier.iter().take_while(|old| **old < level).all(|old| *old > price)
}
