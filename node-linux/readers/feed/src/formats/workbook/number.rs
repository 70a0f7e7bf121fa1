//! Numbers and dates, as the style of their cell shows them.

use time::{Duration, PrimitiveDateTime, format_description::well_known::Iso8601, macros::datetime};

use super::number_format::{Format, TimeFormat};
use crate::cell::{Cell, NO_RESULT};

/// Whole numbers from here on have lost digits: a spreadsheet keeps 15.
const EXACT_MAX: f64 = 1e15;

/// A number that is shown as a time of day has a date from this many days on. Below, it is a duration, such as 36 hours.
const CLOCK_DAYS_MAX: f64 = 366.0;

const SECONDS_PER_DAY: f64 = 86_400.0;

/// Excel takes 1900 for a leap year, and this is its 29 February.
const FALSE_LEAP_DAY: f64 = 60.0;

/// What the style of a cell adds to its value.
#[derive(Clone, Default)]
pub(super) struct Style {
    pub(super) format: Format,
    pub(super) is_struck: bool,
}

/// The year from which a workbook counts its days.
#[derive(Clone, Copy, Default)]
pub(super) enum Epoch {
    #[default]
    Year1900,
    Year1904,
}

impl Style {
    /// Returns the cell of a number.
    pub(super) fn number(&self, number: f64, epoch: Epoch) -> Cell {
        let Format { sign, digits, places, is_percent, is_fraction, time, .. } = self.format;
        if let Some(text) = time.and_then(|time| duration(number, time).or_else(|| date(number, epoch))) {
            return self.text(&text);
        }
        let mut text = plain(number);
        if text.len() < digits.into() {
            text = format!("{text:0>digits$}", digits = usize::from(digits));
        }
        let label = self.format.label.clone();
        Cell {
            text,
            is_number: true,
            sign,
            label,
            places,
            is_percent,
            is_fraction,
            is_struck: self.is_struck,
            ..Cell::default()
        }
    }

    /// Returns the cell of a date as ISO 8601 writes it.
    pub(super) fn iso_date(&self, text: &str) -> Cell {
        if let Some(text) = self.format.time.and_then(|time| duration(days_since_1900(text)?, time)) {
            return self.text(&text);
        }
        let text = text.split('.').next().unwrap_or_default().replace('T', " ");
        self.text(text.trim_end_matches('Z').trim_end_matches(" 00:00:00"))
    }

    pub(super) fn text(&self, text: &str) -> Cell {
        Cell { is_struck: self.is_struck, ..Cell::from_text(text) }
    }

    /// Returns the cell of a formula without a result.
    pub(super) fn no_result(&self) -> Cell {
        Cell { lacks_result: true, ..self.text(NO_RESULT) }
    }
}

/// Returns the 15 digits that a spreadsheet shows, which hide the errors of its arithmetic.
pub(crate) fn plain(number: f64) -> String {
    if number.abs() >= EXACT_MAX {
        return format!("{number:.5E}").replace('E', "E+");
    }
    let text = number.to_string();
    if text.len() <= 15 { text } else { format!("{number:.14e}").parse().unwrap_or(number).to_string() }
}

/// Returns days as hours, minutes and seconds; none if they are a date.
fn duration(days: f64, format: TimeFormat) -> Option<String> {
    match format {
        TimeFormat::Date => return None,
        TimeFormat::Clock if days >= CLOCK_DAYS_MAX => return None,
        TimeFormat::Clock | TimeFormat::Duration => {}
    }
    let seconds = Duration::checked_seconds_f64((days.abs() * SECONDS_PER_DAY).round())?.whole_seconds();
    let sign = if days < 0.0 { "-" } else { "" };
    Some(format!("{sign}{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60))
}

/// Returns the number for which Excel has written a date.
fn days_since_1900(iso_date: &str) -> Option<f64> {
    let time = PrimitiveDateTime::parse(iso_date, &Iso8601::DEFAULT).ok()?;
    let days = (time - datetime!(1899-12-31 0:00)).as_seconds_f64() / SECONDS_PER_DAY;
    Some(if (0.0..FALSE_LEAP_DAY).contains(&days) { days } else { days + 1.0 })
}

fn date(days: f64, epoch: Epoch) -> Option<String> {
    let start = match epoch {
        Epoch::Year1900 if days < FALSE_LEAP_DAY => datetime!(1899-12-31 0:00),
        Epoch::Year1900 => datetime!(1899-12-30 0:00),
        Epoch::Year1904 => datetime!(1904-01-01 0:00),
    };
    let time = start.checked_add(Duration::checked_seconds_f64((days * SECONDS_PER_DAY).round())?)?;
    let (hour, minute, second) = time.as_hms();
    Some(format!("{} {hour:02}:{minute:02}:{second:02}", time.date()).trim_end_matches(" 00:00:00").to_owned())
}
