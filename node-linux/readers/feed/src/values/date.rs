//! Finds the dates in a cell, and compares them with the day on which the list is read. Days are those of UTC.

use std::{
    collections::BTreeMap,
    ops::RangeInclusive,
    sync::{
        LazyLock,
        atomic::{AtomicI64, Ordering},
    },
};

use symphony_model::text::fold;
use time::{Date, Month};

use crate::vocabulary::hint::matches_any;

/// Longest text in which dates are searched, in bytes.
const TEXT_SIZE_MAX: usize = 120;

/// The years of dates. Business software writes 9999 for "without end".
const YEARS: RangeInclusive<i32> = 1900..=9999;

/// The numbers that spreadsheets give the days from 2009 to 2050.
const SERIALS: RangeInclusive<i32> = 40_000..=55_000;
/// The Julian day of the day that spreadsheets count as 0.
const SERIAL_EPOCH_JULIAN_DAY: i32 = 2_415_019;

const DAY_MS: i64 = 24 * 3600 * 1000;

/// Most days between today and a date in a column of the stock. 50,000 is a number of pieces, and no day in 2036.
const NEAR_DAYS_MAX: i64 = 5 * 365;

const MONTHS: [&str; 12] = [
    "jan janu* janv* janeiro ene enero gennaio stycz* янв* січня січень",
    "feb febr* febbraio fev* luty lutego фев* лютого лютии",
    "mar march marz marzo mrz mars maart marco marca март марта марте березня березень",
    "apr april* avr* abr abril kwie* апр* квіт*",
    "may mai mayo maio mei maggio maja мая травня травень",
    "jun june juni* junho juin giugno czerwca czerwiec июн* червня червень",
    "jul july juli* julho juil* luglio lipca июл* липня липень",
    "aug august* aout agosto sierp* авг* серпня серпень",
    "sep sept* settembre setembro wrze* сен сент* верес*",
    "oct octo* octubre okt* ottobre outubro pazdz* окт* жовтня жовтень",
    "nov novem* noviembre listopad* ноя* листоп*",
    "dec decem* dez dezem* dic dicembre diciembre grudnia grudzien дек декабр* грудня грудень",
];

/// The patterns of [`MONTHS`] by their first three bytes. Trying all patterns took a fifth of the time of reading a table
/// with timestamps.
static MONTHS_BY_START: LazyLock<BTreeMap<[u8; 3], Vec<MonthPattern>>> = LazyLock::new(|| {
    let mut months = BTreeMap::<_, Vec<_>>::new();
    for (patterns, number) in MONTHS.iter().zip(1..) {
        for pattern in patterns.split(' ') {
            let start = pattern.as_bytes().first_chunk().copied().unwrap_or_default();
            months.entry(start).or_default().push(MonthPattern { pattern, number });
        }
    }
    months
});

const SEASONS_AND_WEEKDAYS: &str =
    "spring summer autumn fall winter fruhjahr sommer herbst mon tue wed thu fri sat sun *day *tag mittwoch";

/// A date as a cell has it. `03/04/2027` has two meanings, and `13/04/2027` only one.
#[derive(Clone, Copy, Debug)]
pub struct WrittenDate {
    /// The day that it means with the day before the month.
    pub day_first: Option<Date>,
    pub(crate) month_first: Option<Date>,
}

/// The time at which a list is read, with which its dates are compared.
///
/// It records the earliest time at which such a comparison will have another result. If a sale starts tomorrow, that is
/// the next midnight, and the same list must then be read again.
#[derive(Debug)]
pub struct Calendar {
    now_ms: i64,
    next_change_ms: AtomicI64,
}

impl From<Date> for WrittenDate {
    fn from(day: Date) -> Self {
        Self { day_first: Some(day), month_first: Some(day) }
    }
}

impl WrittenDate {
    /// Returns the days that it may mean.
    pub fn meanings(self) -> impl Iterator<Item = Date> {
        self.day_first.into_iter().chain(self.month_first)
    }
}

impl Calendar {
    pub(crate) fn new(now_ms: i64) -> Self {
        Self { now_ms, next_change_ms: AtomicI64::new(i64::MAX) }
    }

    pub(crate) fn has_begun(&self, day: Date) -> bool {
        let start_ms = day.midnight().assume_utc().unix_timestamp() * 1000;
        if start_ms > self.now_ms {
            self.next_change_ms.fetch_min(start_ms, Ordering::Relaxed);
        }
        start_ms <= self.now_ms
    }

    /// Returns the whole days from now to a day. Unlike `has_begun`, this records no time at which to read the list
    /// again.
    pub fn days_until(&self, day: Date) -> i64 {
        (day.midnight().assume_utc().unix_timestamp() * 1000).saturating_sub(self.now_ms) / DAY_MS
    }

    /// Returns whether a day is within a few years of today.
    pub fn is_near(&self, day: Date) -> bool {
        self.days_until(day).abs() <= NEAR_DAYS_MAX
    }

    pub(crate) fn has_ended(&self, day: Date) -> bool {
        day.next_day().is_some_and(|next| self.has_begun(next))
    }

    /// Returns the time from which the list must be read again.
    pub(crate) fn next_change_ms(&self) -> Option<i64> {
        Some(self.next_change_ms.load(Ordering::Relaxed)).filter(|at_ms| *at_ms < i64::MAX)
    }
}

/// Returns the dates with a day, a month and a year in a text. Times of day are ignored.
pub fn find_all(text: &str) -> Vec<WrittenDate> {
    let mut dates = Vec::new();
    if text.len() > TEXT_SIZE_MAX || !text.bytes().any(|byte| byte.is_ascii_digit()) {
        return dates;
    }

    let text = fold(text);
    let tokens = tokens(&text);
    let mut rest = tokens.as_slice();
    while let Some((three, after)) = rest.split_first_chunk() {
        let date = parse(three);
        dates.extend(date);
        rest = if date.is_some() { after } else { rest.get(1..).unwrap_or_default() };
    }
    dates
}

/// Returns the dates in a cell of a column of dates, where `20270315` is one too.
pub fn in_column(text: &str) -> Vec<WrittenDate> {
    let compact = || date(text.get(..4)?, text.get(4..6)?, text.get(6..).filter(|day| day.len() == 2)?);
    compact().map_or_else(|| find_all(text), |day| vec![day.into()])
}

/// Returns the day that a spreadsheet has saved as a number, such as `46461` or `46461.25` for 15 March 2027.
pub fn from_serial(text: &str) -> Option<Date> {
    let (days, time) = text.split_once(['.', ',']).unwrap_or((text, ""));
    let days = days.parse().ok().filter(|days| SERIALS.contains(days) && time.bytes().all(|it| it.is_ascii_digit()))?;
    Date::from_julian_day(SERIAL_EPOCH_JULIAN_DAY + days).ok()
}

/// Returns the number of the month that a folded word names.
pub(crate) fn month_named(word: &str) -> Option<u8> {
    let word = Some(word).filter(|word| word.starts_with(char::is_alphabetic))?;
    let patterns = MONTHS_BY_START.get(word.as_bytes().first_chunk::<3>()?)?;
    patterns.iter().find(|month| matches_any(word, month.pattern)).map(|month| month.number)
}

/// Returns whether a folded word is a month, a season or a day of the week.
pub(crate) fn is_calendar_word(word: &str) -> bool {
    month_named(word).is_some() || matches_any(word, SEASONS_AND_WEEKDAYS)
}

/// Returns the parts of a folded text, without the endings of "1st" and "2nd".
pub(crate) fn words_and_numbers(text: &str) -> impl Iterator<Item = &str> {
    tokens(text).into_iter().map(|token| token.text)
}

/// A pattern of [`MONTHS`], and the number of its month.
struct MonthPattern {
    pattern: &'static str,
    number: u8,
}

/// A number or a word, and the character after it.
struct Token<'t> {
    text: &'t str,
    next: Option<char>,
}

fn tokens(text: &str) -> Vec<Token<'_>> {
    let mut tokens = Vec::with_capacity(text.len() / 2);
    let mut rest = text;
    while let Some(start) = rest.find(char::is_alphanumeric) {
        let (_, from) = rest.split_at(start);
        let is_number = from.starts_with(|char: char| char.is_ascii_digit());
        let end = from.find(|char: char| !char.is_alphanumeric() || char.is_ascii_digit() != is_number);
        let (text, after) = from.split_at(end.unwrap_or(from.len()));
        if !matches!(text, "st" | "nd" | "rd" | "th" | "er" | "of" | "de") {
            tokens.push(Token { text, next: after.chars().next() });
        }
        rest = after;
    }
    tokens
}

fn parse([first, second, third]: &[Token<'_>; 3]) -> Option<WrittenDate> {
    let certain = |day: Option<Date>| day.map(|_| WrittenDate { day_first: day, month_first: day });
    let day_first = || date(third.text, second.text, first.text);
    let month_first = || date(third.text, first.text, second.text);
    if month_named(first.text).or(month_named(second.text)).is_some() {
        return certain(day_first().or_else(month_first));
    }
    match first.next.filter(|_| first.next == second.next)? {
        '-' | '/' | '.' if first.text.len() == 4 => certain(date(first.text, second.text, third.text)),
        '.' => certain(day_first()),
        '-' | '/' => Some(WrittenDate { day_first: day_first(), month_first: month_first() })
            .filter(|it| it.meanings().next().is_some()),
        _ => None,
    }
}

fn date(year: &str, month: &str, day: &str) -> Option<Date> {
    let century = if year.len() == 2 { 2000 } else { 0 };
    let year = Some(year.parse::<i32>().ok()? + century).filter(|year| YEARS.contains(year))?;
    let month = Month::try_from(month.parse().ok().or_else(|| month_named(month))?).ok()?;
    Date::from_calendar_date(year, month, day.parse().ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_pattern_names_its_month() {
        for (patterns, number) in MONTHS.iter().zip(1..) {
            for pattern in patterns.split(' ') {
                for ending in ["", "s"] {
                    assert_eq!(month_named(&pattern.replace('*', ending)), Some(number), "{pattern}");
                }
            }
        }
    }
}
