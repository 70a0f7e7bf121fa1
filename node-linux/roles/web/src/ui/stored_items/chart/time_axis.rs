//! The ticks of a chart's time axis: round times in the user's zone.
//!
//! The steps are tried from the shortest on, and the first one that gives at most eight ticks is taken. A chart of 30 days
//! gets a tick on each Monday. A *local* time is a Unix time plus the offset of the zone.

use std::ops::RangeInclusive;

use ::time::{Date, OffsetDateTime, format_description::BorrowedFormatItem, macros::format_description};

use crate::ui::widgets::time::{self, DAY_MS, HOUR_MS, MINUTE_MS};

/// Most ticks. A narrow window shows every second one if there are more than half as many.
pub(super) const TICKS_MAX: usize = 8;

/// The times between ticks. Longer ones are months.
const STEPS_MS: [i64; 18] = [
    1000,
    5000,
    15_000,
    30_000,
    MINUTE_MS,
    2 * MINUTE_MS,
    5 * MINUTE_MS,
    15 * MINUTE_MS,
    30 * MINUTE_MS,
    HOUR_MS,
    2 * HOUR_MS,
    3 * HOUR_MS,
    6 * HOUR_MS,
    12 * HOUR_MS,
    DAY_MS,
    2 * DAY_MS,
    7 * DAY_MS,
    14 * DAY_MS,
];
const STEPS_IN_MONTHS: [i32; 7] = [1, 2, 3, 6, 12, 24, 120];

/// The first Monday of the Unix epoch. Weeks are counted from it.
const MONDAY_MS: i64 = 4 * DAY_MS;

const SECOND: &[BorrowedFormatItem<'_>] = format_description!("[hour]:[minute]:[second]");
const MINUTE: &[BorrowedFormatItem<'_>] = format_description!("[hour]:[minute]");
const DAY: &[BorrowedFormatItem<'_>] = format_description!("[day padding:none] [month repr:short]");
const MONTH: &[BorrowedFormatItem<'_>] = format_description!("[month repr:short]");
const YEAR: &[BorrowedFormatItem<'_>] = format_description!("[year]");

/// A time with its label.
pub(super) struct Tick {
    pub(super) at_ms: i64,
    pub(super) label: String,
}

/// Returns the ticks of a period. A midnight has its date, and a January its year.
pub(super) fn ticks(start_ms: i64, end_ms: i64) -> Vec<Tick> {
    let local = |at_ms: i64| at_ms.saturating_add(time::offset_ms(at_ms));
    let period = local(start_ms)..=local(end_ms);
    let Some(dates) = date(*period.start()).zip(date(*period.end())) else { return Vec::new() };

    let by_time = STEPS_MS.into_iter().map(|step_ms| every(step_ms, &period));
    let by_month = STEPS_IN_MONTHS.into_iter().map(|months| every_months(months, dates.0..=dates.1));
    let mut ticks = by_time.chain(by_month).find(|ticks| ticks.len() <= TICKS_MAX).unwrap_or_default();
    // When summer time begins, an hour is skipped, so two local times may be the same moment.
    ticks.dedup_by_key(|tick| tick.at_ms);
    ticks.retain(|tick| (start_ms..=end_ms).contains(&tick.at_ms));
    ticks
}

/// Returns the ticks with one step, or enough of them to tell that they are too many. The period is in local time.
fn every(step_ms: i64, period: &RangeInclusive<i64>) -> Vec<Tick> {
    let first_ms = period.start() + (MONDAY_MS - period.start()).rem_euclid(step_ms);
    let times = std::iter::successors(Some(first_ms), |at_ms| Some(at_ms + step_ms));
    let form = |local_ms: i64| match local_ms % DAY_MS {
        0 => DAY,
        _ if step_ms < MINUTE_MS => SECOND,
        _ => MINUTE,
    };
    times.take_while(|at_ms| period.contains(at_ms)).take(TICKS_MAX + 1).map(|at_ms| tick(at_ms, form(at_ms))).collect()
}

/// Works like [`every`] for the first days of months.
fn every_months(step: i32, dates: RangeInclusive<Date>) -> Vec<Tick> {
    let number = |date: &Date| date.year() * 12 + i32::from(u8::from(date.month())) - 1;
    let first_day = |number: i32| {
        let month = u8::try_from(number.rem_euclid(12) + 1).ok()?.try_into().ok()?;
        let date = Date::from_calendar_date(number.div_euclid(12), month, 1).ok()?;
        Some(tick(date.midnight().assume_utc().unix_timestamp() * 1000, if number % 12 == 0 { YEAR } else { MONTH }))
    };
    let months = number(dates.start()) + 1..=number(dates.end());
    months.filter(|number| number % step == 0).take(TICKS_MAX + 1).filter_map(first_day).collect()
}

fn tick(local_ms: i64, form: &[BorrowedFormatItem<'_>]) -> Tick {
    // The offset depends on the moment that is sought. So the inner call estimates that moment, and the outer one takes its
    // offset.
    let at_ms = local_ms - time::offset_ms(local_ms - time::offset_ms(local_ms));
    Tick { at_ms, label: time::format(at_ms, form) }
}

fn date(local_ms: i64) -> Option<Date> {
    OffsetDateTime::from_unix_timestamp(local_ms.div_euclid(1000)).ok().map(OffsetDateTime::date)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 15 Jan 2027, 08:00 UTC.
    const END_MS: i64 = 1_800_000_000_000;

    fn labels(span_ms: i64) -> String {
        ticks(END_MS - span_ms, END_MS).into_iter().map(|tick| tick.label).collect::<Vec<_>>().join(", ")
    }

    #[test]
    fn ticks_fit_the_length_of_the_period() {
        assert_eq!(labels(4 * MINUTE_MS), "07:56, 07:57, 07:58, 07:59, 08:00");
        assert_eq!(labels(30 * HOUR_MS), "06:00, 12:00, 18:00, 15 Jan, 06:00");
        assert_eq!(labels(35 * DAY_MS), "14 Dec, 21 Dec, 28 Dec, 4 Jan, 11 Jan");
        assert_eq!(labels(365 * DAY_MS), "Mar, May, Jul, Sep, Nov, 2027");
    }

    #[test]
    fn a_day_begins_at_midnight_in_the_zone() {
        let ticks = time::in_zone("Asia/Tokyo", || ticks(END_MS - 5 * DAY_MS, END_MS));
        let last = ticks.last().unwrap();
        assert_eq!((last.label.as_str(), END_MS - last.at_ms), ("15 Jan", 17 * HOUR_MS));
    }

    #[test]
    fn a_time_without_a_date_has_no_ticks() {
        assert!(ticks(i64::MIN, i64::MAX).is_empty());
    }
}
