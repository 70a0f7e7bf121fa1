//! Which of two states of an item is the later one.
//!
//! The time of scraping decides, because messages arrive out of order. But that time comes from the scraper's clock.
//! If it lies after the state's arrival at the database, it is certainly wrong, and the arrival counts instead.
//! The database's clock may have been ahead too. Then the arrival itself lies in the future.
//!
//! For example, a state arrives at 10:05 by the database's clock. Is it later than the stored state?
//!
//! | stored state: scraped | arrived | new state: scraped | later? | why |
//! |---|---|---|---|---|
//! | 10:00 | 10:00 | 10:05 | yes | All clocks are right. |
//! | 10:00 | 10:00 | 9:55 | no | The message was delayed. |
//! | 11:00 | 10:00 | 10:05 | yes | The scraper's clock was an hour ahead, so the arrival at 10:00 counts. |
//! | 11:00 | 10:00 | 9:55 | no | The new state was scraped before that arrival. |
//! | 11:00 | 10:00 | 10:55 | no | The new state is 50 minutes ahead: an earlier one from the wrong clock. |
//! | 11:00 | 11:00 | 10:05 | yes | Both clocks were ahead, and have been set back. |
//! | 11:00 | 11:00 | 10:55 | no | The new state is an earlier one from before that step. |
//!
//! A state is taken for one from the wrong clock if it is at least half as far ahead as the stored state. In the fifth
//! row, that is from 10:35 on. Times that differ by up to 5 s are not [ahead](is_ahead) of each other.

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
/// `stored_at_ms` is the arrival of the stored state, and `now_ms` that of the new state. Both are by the database's
/// clock. The table at the top of this file has examples.
pub(crate) fn is_later_than_stored(at_ms: i64, stored: &Item, stored_at_ms: i64, now_ms: i64) -> bool {
    let before_ms = stored.scraped_at_ms;
    if at_ms > before_ms {
        return true;
    }

    let was_database_ahead = is_ahead(stored_at_ms, now_ms);
    if was_database_ahead && follows_step_back(at_ms, before_ms, now_ms) {
        return true;
    }

    let was_scraper_ahead = is_ahead(before_ms, stored_at_ms);
    let is_scraped_after_arrival = !is_ahead(stored_at_ms, at_ms);
    was_scraper_ahead && is_scraped_after_arrival && is_less_ahead(at_ms, now_ms, before_ms, stored_at_ms)
}

/// Returns whether a time is less than half as far ahead of its arrival as an earlier one.
fn is_less_ahead(at_ms: i64, arrived_at_ms: i64, before_ms: i64, before_arrived_at_ms: i64) -> bool {
    at_ms.saturating_sub(arrived_at_ms) < before_ms.saturating_sub(before_arrived_at_ms) / 2
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn ms(time: &str) -> i64 {
        let (hours, minutes) = time.split_once(':').unwrap();
        (hours.parse::<i64>().unwrap() * 60 + minutes.parse::<i64>().unwrap()) * 60_000
    }

    #[test]
    fn a_stored_state_from_the_future_yields_only_to_a_corrected_clock() {
        for (scraped, arrived, new, is_later) in [
            ("10:00", "10:00", "10:05", true),
            ("10:00", "10:00", "9:55", false),
            ("11:00", "10:00", "10:05", true),
            ("11:00", "10:00", "9:55", false),
            ("11:00", "10:00", "10:55", false),
            ("11:00", "11:00", "10:05", true),
            ("11:00", "11:00", "10:55", false),
            // Half as far ahead as the stored state.
            ("11:00", "10:00", "10:34", true),
            ("11:00", "10:00", "10:35", false),
        ] {
            let stored =
                json!({"id": "a", "site": "s", "url": "", "title": "", "fields": {}, "scraped_at_ms": ms(scraped)});
            let stored = serde_json::from_value(stored).unwrap();
            let result = is_later_than_stored(ms(new), &stored, ms(arrived), ms("10:05"));
            assert_eq!(result, is_later, "{scraped} {arrived} {new}");
        }
    }
}
