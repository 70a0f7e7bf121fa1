//! Finds the columns that say when a sale price holds and from when goods are available, and reads them.

use super::{headings::Headings, price_choice::PriceChoice, sample::Sample};
use crate::{
    cell::Row,
    values::{
        date::{self, Calendar, WrittenDate},
        price::{has_digit, is_withheld},
    },
    vocabulary::{
        hint::{has_any, matches_any},
        price_heading::{is_about_sale, words},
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

/// The columns with dates.
#[derive(Debug, Default)]
pub(crate) struct DateColumns {
    /// The column of the price that the dates of a sale are about.
    pub(crate) sale_price: Option<usize>,
    sale: Vec<DateColumn>,
    available_from: Vec<DateColumn>,
}

#[derive(Debug)]
struct DateColumn {
    column: usize,
    /// What a single date means. Two dates are a period.
    bound: Option<Bound>,
    /// Whether the other cells show that the day or the month comes first; none if they do not.
    is_day_first: Option<bool>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Bound {
    Start,
    End,
}

/// Whether the dates of a row include today. If several columns disagree, the variant that is listed last here wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Validity {
    Holds,
    Unclear,
    Outside,
}

impl DateColumns {
    pub(crate) fn find(headings: &Headings, sample: &Sample, price: Option<&PriceChoice>) -> Self {
        let all_counts = || (0..headings.width).map(|column| sample.counts(column));
        let has_day_first = all_counts().any(|counts| counts.days_first > 0);
        let has_month_first = all_counts().any(|counts| counts.months_first > 0);
        let is_day_first = (has_day_first != has_month_first).then_some(has_day_first);

        let sale = price.and_then(|it| it.sale);
        // A list of offers has no other price.
        let only_sale = price.map(|it| it.column).filter(|column| is_about_sale(&words(headings.text(*column))));
        let sale_price = sale.or(only_sale);
        let mut found = Self { sale_price, ..Self::default() };
        for (column, cell) in headings.row.filled().filter(|(column, _)| Some(*column) != sale_price) {
            let words = words(&cell.text);
            let bound = bound(&words);
            let counts = sample.counts(column);
            // "Offer price from 10 pieces" and "Offer applies to" have no dates.
            let has_serials = counts.serial_days + counts.zeros == counts.amounts && !has_digit(cell);
            let has_prices = counts.dates == 0
                && !has_serials
                && counts.has_prices()
                && (bound == Some(Bound::Start) || has_digit(cell));
            let has_words = counts.filled > 0 && counts.with_digit == 0;
            if !has_any(&words, PERIOD) && (bound.is_none() || has_prices || has_words) {
                continue;
            }

            // A plain "Valid until" is about the sale if its column follows the sale price or a date of the sale, or if
            // it has no more filled cells than the sale price.
            let is_plain =
                words.iter().all(|it| [START, END, LAST_FOR_END, PERIOD].iter().any(|list| matches_any(it, list)));
            let goes_with = |sale: usize| {
                let previous = found.sale.last().map_or(sale, |it| it.column);
                column == previous + 1 || counts.filled <= sample.counts(sale).filled
            };
            let limits_sale = match sale {
                Some(sale) => is_about_sale(&words) || (is_plain && bound.is_some() && goes_with(sale)),
                None => only_sale.is_some() && is_about_sale(&words) && bound.is_some(),
            };
            if limits_sale {
                found.sale.push(DateColumn { column, bound, is_day_first });
            } else if has_any(&words, AVAILABLE) && bound != Some(Bound::End) && !has_any(&words, "next nachst* wieder")
            {
                found.available_from.push(DateColumn { column, bound: Some(Bound::Start), is_day_first });
            }
        }
        found
    }

    /// Returns the columns with the dates of the sale price.
    pub(crate) fn sale_columns(&self) -> impl Iterator<Item = usize> {
        self.sale.iter().map(|it| it.column)
    }

    /// Returns whether the sale price of a row holds today.
    pub(crate) fn sale(&self, row: &Row, calendar: &Calendar) -> Validity {
        self.sale.iter().map(|column| column.validity(row, calendar)).max().unwrap_or(Validity::Holds)
    }

    /// Returns whether the goods of a row are available only from a later day.
    pub(crate) fn is_available_later(&self, row: &Row, calendar: &Calendar) -> bool {
        self.available_from.iter().any(|column| column.validity(row, calendar) == Validity::Outside)
    }
}

impl DateColumn {
    fn validity(&self, row: &Row, calendar: &Calendar) -> Validity {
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
pub(crate) fn names_availability(heading: &str) -> bool {
    has_any(&words(heading), AVAILABLE)
}

/// Returns whether a heading says from or until when something holds, as "Valid from" does.
pub(super) fn names_period(heading: &str) -> bool {
    let words = words(heading);
    bound(&words).is_some() || has_any(&words, AVAILABLE) || is_about_sale(&words)
}

fn bound(words: &[String]) -> Option<Bound> {
    if has_any(words, END) || words.last().is_some_and(|word| matches_any(word, LAST_FOR_END)) {
        Some(Bound::End)
    } else {
        (has_any(words, START) || words.last().is_some_and(|word| word == "du")).then_some(Bound::Start)
    }
}
