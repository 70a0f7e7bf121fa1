//! Finds the columns that say from or until when something holds, and compares their dates with today.

use super::{headings::Headings, sample::Sample};
use crate::{
    cell::Row,
    values::{
        date::{self, Calendar, WrittenDate},
        money::{has_digit, is_withheld},
    },
    vocabulary::{
        hint::{has_any, matches_any},
        words::words,
    },
};

const START: &str = "from *start starts starting *beginn begin begins von ab debut partir desde inicio empieza vanaf van dal \
                     inizio od rozpocz* с начал* початок";
const END: &str = "to until till thru through end ends ending expir* bis *ende endet fin jusqu* hasta termina tot eind* fino \
                   fine scadenza ate fim zakoncz* до по оконч* кінець";

/// Words for the end only as the last of a heading. Elsewhere they mean "of the".
const LAST_FOR_END: &str = "au al do";

const PERIOD: &str =
    "date dates *datum fecha data дата period* *zeitraum valid* gultig* gueltig* geldig* valable wazn* деиств*";
const AVAILABLE: &str = "avail* lieferbar* verfugbar* verfuegbar* erhaltlich dispo* leverbaar beschikbaar dostepn* доступ* release erschein*";

/// A column with dates.
#[derive(Debug)]
pub struct DateColumn {
    /// Its place, from 0.
    pub column: usize,
    /// What a single date means. Two dates are a period.
    pub bound: Option<Bound>,
    /// Whether the other cells show that the day or the month comes first; none if they do not.
    is_day_first: Option<bool>,
}

/// One end of a period.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bound {
    /// The first day.
    Start,
    /// The last day.
    End,
}

/// Whether the dates of a row include today. If several columns disagree, the variant that is listed last here wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Validity {
    /// They do, or the row has none.
    Holds,
    /// They cannot be read, or only in ways that disagree.
    Unclear,
    /// They do not.
    Outside,
}

/// Returns the columns that have dates, by their headings and their cells.
pub fn find(headings: &Headings, sample: &Sample) -> Vec<DateColumn> {
    let all_counts = || (0..headings.width).map(|column| sample.counts(column));
    let has_day_first = all_counts().any(|counts| counts.days_first > 0);
    let has_month_first = all_counts().any(|counts| counts.months_first > 0);
    let is_day_first = (has_day_first != has_month_first).then_some(has_day_first);

    let mut found = Vec::new();
    for (column, cell) in headings.row.filled() {
        let words = words(&cell.text);
        let bound = bound(&words);
        let counts = sample.counts(column);
        // "Offer price from 10 pieces" and "Offer applies to" have no dates.
        let has_serials = counts.serial_days + counts.zeros == counts.amounts && !has_digit(cell);
        let has_amounts = counts.dates == 0
            && !has_serials
            && counts.has_amounts()
            && (bound == Some(Bound::Start) || has_digit(cell));
        let has_words = counts.filled > 0 && counts.with_digit == 0;
        if has_any(&words, PERIOD) || (bound.is_some() && !has_amounts && !has_words) {
            found.push(DateColumn { column, bound, is_day_first });
        }
    }
    found
}

/// Returns the columns that say from when goods are available.
pub(super) fn available_from(headings: &Headings, sample: &Sample) -> Vec<DateColumn> {
    let is_first_day = |dates: &DateColumn| {
        let words = words(headings.text(dates.column));
        has_any(&words, AVAILABLE) && dates.bound != Some(Bound::End) && !has_any(&words, "next nachst* wieder")
    };
    let columns = find(headings, sample).into_iter().filter(is_first_day);
    columns.map(|dates| DateColumn { bound: Some(Bound::Start), ..dates }).collect()
}

impl DateColumn {
    /// Returns whether the dates of a row include today.
    pub fn validity(&self, row: &Row, calendar: &Calendar) -> Validity {
        // Databases write `0000-00-00` for no date.
        let is_zero = |text: &str| !text.contains(|char: char| char.is_alphanumeric() && char != '0');
        let Some(cell) = row.cell(self.column).filter(|cell| !is_withheld(cell) && !is_zero(&cell.text)) else {
            return Validity::Holds;
        };
        let dates = date::from_serial(&cell.text).map_or_else(|| date::in_column(&cell.text), |day| vec![day.into()]);
        match (dates.as_slice(), self.bound) {
            ([start, end], _) => self.check(*start, Bound::Start, calendar).max(self.check(*end, Bound::End, calendar)),
            ([date], Some(bound)) => self.check(*date, bound, calendar),
            _ if cell.text.eq_ignore_ascii_case("null") => Validity::Holds,
            _ => Validity::Unclear,
        }
    }

    fn check(&self, date: WrittenDate, bound: Bound, calendar: &Calendar) -> Validity {
        let meant =
            self.is_day_first.and_then(|is_day_first| if is_day_first { date.day_first } else { date.month_first });
        let days = date.meanings().filter(|day| meant.is_none_or(|meant| meant == *day));
        let answers = days.map(|day| match bound {
            Bound::Start if calendar.has_begun(day) => Validity::Holds,
            Bound::End if !calendar.has_ended(day) => Validity::Holds,
            Bound::Start | Bound::End => Validity::Outside,
        });
        answers.reduce(|one, other| if one == other { one } else { Validity::Unclear }).unwrap_or(Validity::Unclear)
    }
}

/// Returns whether a heading is about availability, and so may stand over dates as well as over counts.
pub fn names_availability(heading: &str) -> bool {
    has_any(&words(heading), AVAILABLE)
}

/// Returns whether the words of a heading name a period, but not its subject, as those of "Valid until" do.
pub fn names_only_period(words: &[String]) -> bool {
    words.iter().all(|word| [START, END, LAST_FOR_END, PERIOD].iter().any(|list| matches_any(word, list)))
}

/// Returns the end of a period that the words of a heading name.
pub fn bound(words: &[String]) -> Option<Bound> {
    if has_any(words, END) || words.last().is_some_and(|word| matches_any(word, LAST_FOR_END)) {
        Some(Bound::End)
    } else {
        (has_any(words, START) || words.last().is_some_and(|word| word == "du")).then_some(Bound::Start)
    }
}
