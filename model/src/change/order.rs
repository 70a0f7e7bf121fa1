//! Which of two states of an item is the later one.
//!
//! The time of scraping decides, because messages arrive out of order. But that time comes from the scraper's clock.
//! If it lies after the state's arrival at the database, it is certainly wrong, and the arrival counts instead.
//! The database's clock may have been ahead too. Then the arrival itself lies in the future.

use crate::{
    clock::{follows_step_back, is_ahead},
    item::Item,
};

/// Sorts the states of an item by their times. If one of them is wrong, they stay in the order of their arrival.
pub fn sort<T>(states: &mut [T], at_ms: impl Fn(&T) -> i64, now_ms: i64) {
    if !states.iter().any(|state| is_ahead(at_ms(state), now_ms)) {
        states.sort_by_key(at_ms);
    }
}

/// Returns whether a state at `at_ms` is later than one at `before_ms` that came before it in the same batch.
pub(crate) fn is_later(at_ms: i64, before_ms: i64, now_ms: i64) -> bool {
    at_ms >= before_ms || follows_step_back(at_ms, before_ms, now_ms)
}

/// Returns whether a state at `at_ms` is later than the stored one.
///
/// A stored state from the future yields to one that was scraped after its arrival. The exception is a state that is at
/// least half as far ahead: that is an earlier one from the same clock.
pub(crate) fn is_later_than_stored(at_ms: i64, stored: &Item, stored_at_ms: i64, now_ms: i64) -> bool {
    let before_ms = stored.scraped_at_ms;
    at_ms > before_ms
        || (is_ahead(stored_at_ms, now_ms) && follows_step_back(at_ms, before_ms, now_ms))
        || (is_ahead(before_ms, stored_at_ms)
            && !is_ahead(stored_at_ms, at_ms)
            && is_less_ahead(at_ms, now_ms, before_ms, stored_at_ms))
}

/// Returns whether a time is less than half as far ahead of its arrival as an earlier one.
fn is_less_ahead(at_ms: i64, arrived_at_ms: i64, before_ms: i64, before_arrived_at_ms: i64) -> bool {
    at_ms.saturating_sub(arrived_at_ms) < before_ms.saturating_sub(before_arrived_at_ms) / 2
}
