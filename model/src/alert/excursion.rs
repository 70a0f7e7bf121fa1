//! Decides whether a number that crosses its limit again is a new event, or only wobbles.
//!
//! An excursion begins when a number crosses its limit. It ends when the number is clearly back, or has stayed back for
//! [`CALM_MS`]. A missing value ends nothing. People are [told](super::told) of an excursion once.

use super::NumberLimit;
use crate::{change::Change, number::NumberColumns};

/// A number that has stayed back for this time has ended its excursion, however close to the limit it is. The temperature
/// of a machine may stay a degree below its limit for hours, and then cross it again.
const CALM_MS: i64 = 12 * 3_600_000;

/// A number is clearly back at this share of the limit from it: at 90 for `above 100`.
const MARGIN_SHARE: f64 = 0.1;

/// The least margin. Near zero, a share is smaller than the noise of a thermometer.
const MARGIN_MIN: f64 = 1.0;

/// The excursion to which a crossing belongs, as far as the item's history is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Excursion {
    limit: NumberLimit,
    /// Id of the crossing.
    crossing_id: i64,
    /// Id and time of the earliest known change of the excursion.
    first_id: i64,
    first_at_ms: i64,
    /// Whether the history has shown the end of the excursion before this one.
    is_start_known: bool,
}

impl Excursion {
    /// Begins with a change that crosses a limit.
    pub(super) fn new(limit: NumberLimit, crossing: &Change) -> Self {
        Self {
            limit,
            crossing_id: crossing.id,
            first_id: crossing.id,
            first_at_ms: crossing.at_ms,
            is_start_known: false,
        }
    }

    pub(super) fn limit(&self) -> &NumberLimit {
        &self.limit
    }

    /// Adds the change before those that are known.
    pub(super) fn add_earlier(&mut self, change: &Change) {
        let number = change.values.number(&self.limit.field, NumberColumns::NONE).and_then(|number| number.new);
        let Some(excess) = number.and_then(|number| self.limit.excess(number)).filter(|_| !self.is_start_known) else {
            return;
        };

        if excess > 0.0 {
            self.first_id = change.id;
            self.first_at_ms = change.at_ms;
        } else {
            let is_clearly_back = self.limit.level().is_some_and(|level| -excess >= margin(level));
            let has_stayed_back = self.first_at_ms.saturating_sub(change.at_ms) >= CALM_MS;
            self.is_start_known = is_clearly_back || has_stayed_back;
        }
    }

    /// Returns whether the history so far shows neither that the crossing begins the excursion, nor that it continues it.
    pub(super) fn is_undecided(&self) -> bool {
        !self.is_start_known && self.first_id == self.crossing_id
    }

    /// Returns whether an earlier crossing of the same limit belongs to this excursion.
    pub(super) fn includes(&self, change_id: i64) -> bool {
        if change_id >= self.crossing_id || self.is_undecided() {
            return false;
        }
        // An excursion may be longer than the history that is read. Had it ended before, its new start would have been told.
        !self.is_start_known || change_id >= self.first_id
    }
}

/// Returns the distance from a limit at which a number is clearly back.
fn margin(level: f64) -> f64 {
    // A ratio with the limit 0.5 is never a whole unit below that.
    let least = if level == 0.0 { MARGIN_MIN } else { MARGIN_MIN.min(level.abs() / 2.0) };
    least.max(level.abs() * MARGIN_SHARE)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::{
        alert::{
            NumberLimit,
            told::{News, share},
        },
        change::{Change, ChangeKind, ChangedValues},
        item::Item,
    };

    /// Returns the places of the readings that a person hears of. They are some hours apart, and `-` is a missing one.
    fn heard(limit: &str, readings: &str, hours: i64) -> Vec<i64> {
        let limit: NumberLimit = format!("t {limit}").parse().unwrap();
        let mut last: Option<Item> = None;
        let mut history = Vec::new();
        let mut all = Vec::new();
        for (id, reading) in (0..).zip(readings.split(' ')) {
            let value = if reading == "-" { Value::Null } else { reading.into() };
            let item =
                json!({"id": "a", "site": "s", "url": "", "title": "t", "fields": {"t": value}, "scraped_at_ms": 1});
            let item = serde_json::from_value(item).unwrap();
            let values = ChangedValues::between(last.as_ref(), &item);
            let at_ms = id * hours * 3_600_000;
            let kind = ChangeKind::Changed;
            let change = Change { id, kind, item_id: "a".into(), site: "s".into(), at_ms, stored_at_ms: 0, values };

            if limit.is_crossed_by(&change.values) {
                let mut news = News::new(&change, &[limit.event()]);
                news.add_limits(&change, std::slice::from_ref(&limit));
                news.add_history(&history);
                all.push(news);
            }
            history.insert(0, change);
            last = Some(item);
        }
        share(&all, &[vec![]])[0].news.iter().map(|place| all[*place].change_id).collect()
    }

    #[test]
    fn a_wobble_is_told_once_and_a_crossing_after_a_clear_return_again() {
        assert_eq!(heard("above 100", "98 101 97 102 91 101 90 99 101 99 101", 1), [1, 8]);
        assert_eq!(heard("below 0", "0,4 -0,2 0,6 -0,1 1,5 -0,3", 1), [1, 5]);
        assert_eq!(heard("above -18", "-19 -17 -19 -17 -22 -17", 1), [1, 5]);
        assert_eq!(heard("above 0.5", "0.6 0.4 0.6 0.1 0.6", 1), [0, 4]);
    }

    #[test]
    fn a_wobble_of_days_is_one_event_but_half_a_day_of_calm_ends_it() {
        assert_eq!(heard("above 100", &["101 99"; 20].join(" "), 4), [0]);
        assert_eq!(heard("above 100", "101 99 98 99 101 99 98 101", 4), [0, 4]);
    }

    #[test]
    fn a_missing_value_is_no_return_and_hides_none() {
        assert_eq!(heard("below 25", "- 20 - 20 - 19", 48), [1]);
        assert_eq!(heard("below 25", "20 - 100 - 20", 1), [0, 4]);
    }
}
