//! Finds the columns with the time at which the supplier has written the file: all rows have the same day in them.
//!
//! Such a column stays a field, and is stored, but a new time alone is no change of an item. A future day and a heading
//! such as "Valid from" rule a column out. Lists of changes are not searched.

use symphony_feed::{
    cell::Row,
    columns::{dates, layout::Layout},
    values::date::{self, Calendar},
    vocabulary::words::words,
};
use symphony_model::feed::{ColumnRole, FeedSettings};
use time::{Date, OffsetDateTime};

use crate::vocabulary::sentence::is_about_sale;

/// Fewest rows that show such a column. Two goods may well share a date.
const ROWS_MIN: usize = 3;

/// Watches the columns in which the first item has a time.
pub(super) struct ExportTimes {
    /// Whether the list can have such a column that no setting names.
    is_searched: bool,
    columns: Vec<Candidate>,
    rows: usize,
}

struct Candidate {
    column: usize,
    moment: Moment,
    /// The latest cell, which saves the parsing of equal ones.
    text: String,
    rows: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Moment {
    Day(Date),
    /// A time of day without a date.
    Clock,
}

impl ExportTimes {
    pub(super) fn new(layout: &Layout, settings: &FeedSettings) -> Self {
        // The time of a measurement is a value, and so is that of a change.
        let has_offers = !layout.money_columns.is_empty() && !settings.changes_only;
        let is_searched = has_offers && !settings.columns.contains_key(&ColumnRole::ExportTime);
        Self { is_searched, columns: Vec::new(), rows: 0 }
    }

    /// Takes the row of an item.
    pub(super) fn add(&mut self, row: &Row, calendar: &Calendar) {
        if self.is_searched && self.rows == 0 {
            for (column, cell) in row.filled() {
                let moment = Moment::parse(&cell.text, calendar);
                self.columns.extend(moment.map(|moment| Candidate {
                    column,
                    moment,
                    text: cell.text.clone(),
                    rows: 0,
                }));
            }
        }

        self.rows += 1;
        self.columns.retain_mut(|candidate| {
            let Some(cell) = row.cell(candidate.column) else { return true };
            if cell.text != candidate.text {
                let Some(moment) = Moment::parse(&cell.text, calendar) else { return true };
                let is_past_midnight = matches!((candidate.moment, moment), (Moment::Day(first), Moment::Day(day)) if first.next_day() == Some(day));
                if moment != candidate.moment && !(is_past_midnight && cell.text.contains(':')) {
                    return false;
                }
                candidate.text.clone_from(&cell.text);
            }
            candidate.rows += 1;
            true
        });
    }

    /// Returns the columns, among those that become text fields.
    pub(super) fn finish(mut self, layout: &Layout) -> Vec<usize> {
        if self.rows < ROWS_MIN {
            return Vec::new();
        }

        self.columns.retain(|Candidate { column, moment, rows, .. }| {
            // Time zones put an export up to a day ahead. A later day is that of a delivery.
            let is_ahead = matches!(moment, Moment::Day(day) if layout.calendar.days_until(*day) > 0);
            10 * rows >= 9 * self.rows
                && !is_ahead
                && layout.others.contains_key(column)
                && !names_period(layout.headings.text(*column))
        });
        // A time of day counts only directly right of a column with the day of export.
        let has_day = |column| self.columns.iter().any(|it| it.column + 1 == column && it.moment != Moment::Clock);
        self.columns.iter().filter(|it| it.moment != Moment::Clock || has_day(it.column)).map(|it| it.column).collect()
    }
}

impl Moment {
    fn parse(text: &str, calendar: &Calendar) -> Option<Self> {
        if text.contains(':') && text.split(':').all(|part| part.len() <= 2 && part.parse::<u8>().is_ok()) {
            return Some(Self::Clock);
        }
        // A sentence with a date says more than the time.
        if text.matches(char::is_alphabetic).count() > "Wednesday September AM".len() {
            return None;
        }

        let compact_day = text
            .split(['T', '_', '-', ' '])
            .next()
            .filter(|day| day.len() == "20260504".len() && day.parse::<u32>().is_ok());
        let written = date::in_column(compact_day.unwrap_or(text)).first().and_then(|date| date.meanings().min());
        written.or_else(|| from_number(text).filter(|day| calendar.is_near(*day))).map(Self::Day)
    }
}

/// Returns the day of a Unix time, of `20260504060000`, or of a spreadsheet's serial number with a time.
fn from_number(text: &str) -> Option<Date> {
    let Ok(number) = text.parse::<i64>() else { return date::from_serial(text) };
    let seconds = match text.len() {
        10 => number,
        13 => number / 1000,
        12 | 14 => return date::in_column(text.get(..8)?).first()?.day_first,
        _ => return None,
    };
    Some(OffsetDateTime::from_unix_timestamp(seconds).ok()?.date())
}

/// Returns whether a heading says from or until when something holds, as "Valid from" does.
fn names_period(heading: &str) -> bool {
    let words = words(heading);
    dates::bound(&words).is_some() || dates::names_availability(heading) || is_about_sale(&words)
}
