//! Decides whether a number that crosses its limit again is a new event, or only wobbles.
//!
//! An excursion begins when a number crosses its limit. It ends when the number is clearly back, by the [`margin`], or
//! has stayed back for some time. A missing value ends nothing. People are [told](super::told) of an excursion once.
//!
//! That time is [`CALM_MS`] for a number that creeps across its limit, and [`SETTLED_MS`] for one that *jumps*: its
//! values on the two sides of the limit are more than the margin apart, or it is a flag with the values 0 and 1.
//!
//! For `above 100`, the readings 101, 97, 102 are one excursion, and 101, 90, 102 are two.
//!
//! The item's history is read backwards from the crossing, until it shows where the excursion began.

use super::NumberLimit;
use crate::change::{Change, ChangeKind};

/// A number that has stayed back for this time has ended its excursion, however close to the limit it is. The temperature
/// of a machine may stay a degree below its limit for hours, and then cross it again.
const CALM_MS: i64 = 12 * 3_600_000;

/// Replaces [`CALM_MS`] for a number that jumps across its limit. Its normal value may be close to the limit, as 231 V is to
/// `below 220`. A shorter return is a loose contact.
const SETTLED_MS: i64 = 3_600_000;

/// A number is clearly back when its distance from the limit is this share of the limit: at 90 for `above 100`.
const MARGIN_SHARE: f64 = 0.1;

/// The least margin. Near zero, a share is smaller than the noise of a thermometer.
const MARGIN_MIN: f64 = 1.0;

/// The excursion to which a crossing belongs, as far as the item's history is known.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Excursion {
    limit: NumberLimit,
    /// Id of the change that has crossed the limit.
    crossing_id: i64,
    /// The earliest known change of the excursion.
    first: BeyondLimit,
    /// Whether `first` is known to be the start, because the history has shown that the previous excursion had ended.
    is_start_known: bool,
}

/// A change with a number beyond the limit.
#[derive(Clone, Copy, Debug, PartialEq)]
struct BeyondLimit {
    change_id: i64,
    at_ms: i64,
    number: Option<f64>,
}

impl Excursion {
    /// Begins with a change that crosses a limit.
    pub(super) fn new(limit: NumberLimit, crossing: &Change) -> Self {
        let first = BeyondLimit { change_id: crossing.id, at_ms: crossing.at_ms, number: None };
        let mut excursion = Self { limit, crossing_id: crossing.id, first, is_start_known: false };
        excursion.add_earlier(crossing);
        excursion
    }

    pub(super) fn limit(&self) -> &NumberLimit {
        &self.limit
    }

    /// Takes one step back in the item's history: `change` precedes all changes added so far.
    pub(super) fn add_earlier(&mut self, change: &Change) {
        if self.is_start_known {
            return;
        }

        // A change of other fields, and a missing value, tell nothing.
        let Some(numbers) = self.limit.numbers(&change.values) else { return };
        let Some(number) = numbers.new else { return };

        if self.limit.is_beyond(Some(number)) {
            self.first = BeyondLimit { change_id: change.id, at_ms: change.at_ms, number: Some(number) };
        } else {
            self.is_start_known = self.is_ended_by(numbers.old, number, change.at_ms);
        }

        // A feed with `rows_come_and_go` takes a row that reappears in its list for a new event, such as the next alarm
        // of a pump. That change has the kind `Back` and no old number, and begins an excursion.
        if change.kind == ChangeKind::Back && numbers.old.is_none() {
            self.is_start_known = true;
        }
    }

    /// Returns whether a `number` that was within the limit at `at_ms` has ended the previous excursion. `old` is the
    /// number before it.
    fn is_ended_by(&self, old: Option<f64>, number: f64, at_ms: i64) -> bool {
        let Some(level) = self.limit.level() else { return false };
        let margin = margin(level);

        // The numbers beyond the limit before and after this one.
        let old_beyond = old.filter(|_| self.limit.is_beyond(old));
        let mut neighbours = old_beyond.into_iter().chain(self.first.number);

        // A flag has no values in between, so only time tells its events from its flapping.
        let is_flag = is_zero_or_one(number) && neighbours.clone().all(is_zero_or_one);
        let is_clearly_back = !is_flag && (number - level).abs() >= margin;
        if is_clearly_back {
            return true;
        }

        let has_jumped = is_flag || neighbours.any(|neighbour| (neighbour - number).abs() > margin);
        let needed_ms = if has_jumped { SETTLED_MS } else { CALM_MS };
        let back_for_ms = self.first.at_ms.saturating_sub(at_ms);
        back_for_ms >= needed_ms
    }

    /// Returns whether the history so far shows neither that the crossing begins the excursion, nor that it continues it.
    pub(super) fn is_undecided(&self) -> bool {
        !self.is_start_known && self.first.change_id == self.crossing_id
    }

    /// Returns whether an earlier crossing of the same limit belongs to this excursion.
    pub(super) fn includes(&self, change_id: i64) -> bool {
        if change_id >= self.crossing_id || self.is_undecided() {
            return false;
        }
        // The history is read only until it shows that the crossing continues an excursion, so the start may be
        // unknown. Every earlier crossing counts then, although it may belong to a previous excursion. That loses no
        // alert: the crossing that has begun this excursion was told too.
        !self.is_start_known || change_id >= self.first.change_id
    }
}

fn is_zero_or_one(number: f64) -> bool {
    [0.0, 1.0].contains(&number)
}

/// Returns the distance from a limit at which a number is clearly back.
fn margin(level: f64) -> f64 {
    // The least margin shrinks for a small limit: a ratio with `above 0.5` can never be a whole unit below the limit.
    let least = if level == 0.0 { MARGIN_MIN } else { MARGIN_MIN.min(level.abs() / 2.0) };
    least.max(level.abs() * MARGIN_SHARE)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::{
        alert::{
            NumberLimit,
            told::{PendingNews, share, tests::push_searched},
        },
        change::{Change, ChangeKind, ChangedValues},
        item::Item,
    };

    /// Returns the places of the readings that a person hears of. They are some minutes apart. `-` is a missing one, and
    /// `^` marks that of a row which has returned.
    fn heard(limit: &str, readings: &str, minutes: i64) -> Vec<i64> {
        let limit: NumberLimit = format!("t {limit}").parse().unwrap();
        let mut last: Option<Item> = None;
        let mut history = Vec::new();
        let mut all = Vec::new();
        for (id, reading) in (0..).zip(readings.split(' ')) {
            let is_back = reading.starts_with('^');
            let reading = reading.trim_start_matches('^');
            let value = if reading == "-" { Value::Null } else { reading.into() };
            let item =
                json!({"id": "a", "site": "s", "url": "", "title": "t", "fields": {"t": value}, "scraped_at_ms": 1});
            let item = serde_json::from_value(item).unwrap();
            let values = ChangedValues::between(last.as_ref().filter(|_| !is_back), &item);
            let at_ms = id * minutes * 60_000;
            let kind = if is_back { ChangeKind::Back } else { ChangeKind::Changed };
            let change = Change { id, kind, item_id: "a".into(), site: "s".into(), at_ms, stored_at_ms: 0, values };

            if limit.is_crossed_by(&change.values) {
                let pending = PendingNews::new(&change, &[limit.event()], std::slice::from_ref(&limit), None);
                push_searched(&mut all, pending, &history);
            }
            history.insert(0, change);
            last = Some(item);
        }
        share(&all, &[vec![]])[0].news.iter().map(|place| all[*place].news().change_id).collect()
    }

    #[test]
    fn a_wobble_is_told_once_and_a_crossing_after_a_clear_return_again() {
        assert_eq!(heard("above 100", "98 101 97 102 91 101 90 99 101 99 101", 1), [1, 8]);
        assert_eq!(heard("below 0", "0,4 -0,2 0,6 -0,1 1,5 -0,3", 1), [1, 5]);
        assert_eq!(heard("above -18", "-19 -17 -19 -17 -22 -17", 1), [1, 5]);
        assert_eq!(heard("above 0.2", "<0,010 1,25 <0,010 >2", 1), [1, 3]);
        assert_eq!(heard("above 0.5", "0.6 0.4 0.6 0.1 0.6", 1), [0, 4]);
    }

    #[test]
    fn a_wobble_of_days_is_one_event_but_half_a_day_of_calm_ends_it() {
        assert_eq!(heard("above 100", &["101 99"; 20].join(" "), 240), [0]);
        assert_eq!(heard("above 100", "101 99 98 99 101 99 98 101", 240), [0, 4]);
    }

    #[test]
    fn a_missing_value_is_no_return_and_hides_none() {
        assert_eq!(heard("below 25", "- 20 - 20 - 19", 2880), [1]);
        assert_eq!(heard("below 25", "20 - 100 - 20", 1), [0, 4]);
    }

    #[test]
    fn a_number_that_jumps_from_a_normal_value_near_its_limit_is_told_again_unless_it_flaps() {
        for (limit, readings) in [
            ("above 0", "0 1 0 1 0 1"),
            ("above 0.5", "0 1 0 1 0 1"),
            ("below 1", "1 0 1 0 1 0"),
            ("below 220", "231 0 231 0 231 190"),
        ] {
            assert_eq!(heard(limit, readings, 60), [1, 3, 5], "{limit}");
            assert_eq!(heard(limit, readings, 1), [1], "{limit}");
        }
        assert_eq!(heard("below 220", "231 0 231 215 0", 60), [1, 3]);
        assert_eq!(heard("above 8", "8 9 8 9 8 9", 60), [1]);
    }

    #[test]
    fn a_row_that_returns_begins_another_excursion() {
        assert_eq!(heard("above 3", "5 ^9 2.9 4 ^2.9 4", 1), [0, 1, 5]);
    }
}
