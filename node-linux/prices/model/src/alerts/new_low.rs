//! The events that depend on more than the last price: `target`, `any_fall`, and falls that add up.
//!
//! Amounts are in millionths. `earlier` has the prices before, in the same currency, the latest first.

use symphony_model::{
    alert::{Event, Limit},
    change::Change,
    item::Money,
    price::CLEAR_DIFFERENCE,
};

/// A price that returns to a low is reported again only if it has been 1 % and two cents higher in between. So 19.99,
/// 20.00, 19.99 is one fall.
const RECOVERY_PERCENT: i64 = 1;
const RECOVERY_MIN_MICROS: i64 = 20_000;

/// Returns whether a price is below the target, and lower than all prices since the last one at or above the target.
/// For a target of 100, the prices 110, 95, 97, 90 meet it at 95 and at 90.
pub(super) fn meets_target(price: i64, target: i64, earlier: &[i64]) -> bool {
    price < target && is_lowest_since(price, target, earlier)
}

/// Returns whether a price has fallen, and does not only return to a recent low. See [`RECOVERY_PERCENT`].
pub(super) fn is_new_fall(price: i64, earlier: &[i64]) -> bool {
    let recovery = (price / 100 * RECOVERY_PERCENT).max(RECOVERY_MIN_MICROS);
    !earlier.is_empty() && is_lowest_since(price, price.saturating_add(recovery), earlier)
}

/// Returns whether a price completes a fall by `least`, in hundredths of a percent.
///
/// A fall is measured from the highest price since the last complete fall. So 100, 96, 92, 90 is one fall by 10 %.
pub(super) fn completes_fall(price: i64, least: i64, earlier: &[i64]) -> bool {
    let Some((&oldest, later)) = earlier.split_last() else { return false };

    // Where the last complete fall has ended is not stored, so all prices are replayed from the oldest to the new one.
    let mut highest = oldest;
    let mut is_complete = false;
    for &next in later.iter().rev().chain([&price]) {
        is_complete = is_fall_by(least, highest, next);
        highest = if is_complete { next } else { highest.max(next) };
    }
    is_complete
}

/// Returns whether a deal is news again after its price `told`: it is clearly better, or is back from a clearly higher price.
///
/// After 80 was told, 76 is news, and so is 90, 80. Neither 79.90 nor 90, 85 is.
pub(super) fn renews_deal(price: i64, told: i64, earlier: &[i64]) -> bool {
    let mut higher_since = earlier.iter().take_while(|old| **old > told);
    let has_returned = price <= told && higher_since.any(|old| is_fall_by(CLEAR_DIFFERENCE, *old, told));
    has_returned || is_fall_by(CLEAR_DIFFERENCE, told, price)
}

/// Returns whether a price that is no deal ends the deal of the price `told`: it is clearly higher, or is higher and has
/// become the `usual` one. So a price that wobbles while it slides is one deal.
pub(super) fn leaves_deal(price: i64, told: i64, usual: Option<i64>) -> bool {
    let has_settled = price > told && usual.is_none_or(|usual| price >= usual);
    has_settled || is_fall_by(CLEAR_DIFFERENCE, price, told)
}

/// Returns whether the item's history may rule out one of these events.
pub fn may_repeat(events: &[Event]) -> bool {
    events.contains(&Event::Target) || events.contains(&Event::AnyFall)
}

/// Removes the events `target` and `any_fall` if the item's `history` shows that the price is no new low.
///
/// A rule raises these events from one change, which has only the last price. `history` has the earlier changes, the latest
/// first. `target` is the limit below which a price reaches the target of the rule.
pub(super) fn drop_repeats<'a>(
    events: &mut Vec<Event>,
    target: Option<&Limit>,
    change: &'a Change,
    history: impl Iterator<Item = &'a Change>,
) {
    let Some(price) = change.values.price.as_ref().and_then(Limit::from_price) else { return };

    // The prices before a correction were misread, so the history ends there.
    let changes = [change].into_iter().chain(history).take_while(|change| !change.corrects_price());
    let prices = changes.filter_map(|change| change.values.old_price.as_ref());
    let earlier: Vec<_> = prices.filter(|old| old.currency == price.currency).filter_map(Money::micros).collect();

    events.retain(|event| match event {
        Event::Target => target.is_some_and(|target| meets_target(price.micros, target.micros, &earlier)),
        Event::AnyFall => is_new_fall(price.micros, &earlier),
        _ => true,
    });
}

/// Returns whether a price is lower than each earlier price since the last one at or above `level`.
fn is_lowest_since(price: i64, level: i64, earlier: &[i64]) -> bool {
    earlier.iter().take_while(|old| **old < level).all(|old| *old > price)
}

/// Returns whether `new` is below `old` by at least `least` hundredths of a percent, without rounding or overflow.
fn is_fall_by(least: i64, old: i64, new: i64) -> bool {
    let fall = i128::from(old) - i128::from(new);
    fall > 0 && fall * 10_000 >= i128::from(old) * i128::from(least)
}
