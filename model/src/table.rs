//! Items as the rows of a table, for the scraper's reports and for exports. Text from shops stays text.

use std::{
    cmp::Ordering,
    collections::{BTreeMap, BTreeSet},
};

use serde_json::Value;
use time::{OffsetDateTime, macros::format_description};

use crate::item::{Item, Money};

/// Starts a CSV file. Without it, Excel reads the file in the system's code page.
pub const BYTE_ORDER_MARK: &str = "\u{feff}";

/// Most digits that a spreadsheet keeps of a number.
const DIGITS_MAX: usize = 15;

/// The value of a cell.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cell {
    /// No value.
    Empty,
    /// Any text.
    Text(String),
    /// A number, as JSON writes it. In a workbook, it is a text unless it [fits](fits_spreadsheet).
    Number(String),
    /// The same in a column of numbers. It stays a number even if a spreadsheet rounds it, so that a sum has it.
    Measurement(String),
    /// Milliseconds since the Unix epoch.
    Time(i64),
}

impl Cell {
    /// Returns a cell with a text.
    pub fn text(text: impl Into<String>) -> Self {
        Self::Text(text.into())
    }

    /// Returns the amount and the currency of a price.
    pub fn money(price: Option<&Money>) -> [Self; 2] {
        let Some(price @ Money { amount, currency }) = price else { return [Self::Empty, Self::Empty] };
        let amount = if price.micros().is_some() { Self::Number(amount.clone()) } else { Self::text(amount) };
        [amount, Self::text(currency)]
    }

    /// Returns the cell for a CSV file. A spreadsheet takes no part of it for a formula.
    pub fn into_csv(self) -> String {
        match self {
            Self::Empty => String::new(),
            Self::Text(text) if is_harmless(&text) => text,
            Self::Text(text) => escape_formula(&text),
            Self::Number(number) | Self::Measurement(number) => number,
            Self::Time(at_ms) => {
                // Texts of one length sort like their times.
                let format = format_description!("[year]-[month]-[day]T[hour]:[minute]:[second].[subsecond digits:3]Z");
                let at = OffsetDateTime::from_unix_timestamp_nanos(i128::from(at_ms) * 1_000_000).ok();
                at.filter(|at| at.year() >= 0)
                    .and_then(|at| at.format(format).ok())
                    .unwrap_or_else(|| at_ms.to_string())
            }
        }
    }

    /// Returns the cell of a value as it is stored.
    pub fn from_value(value: &Value) -> Self {
        match value {
            Value::Null => Self::Empty,
            Value::Number(number) => Self::Number(number.to_string()),
            value => Self::Text(as_text(value)),
        }
    }
}

/// The columns of the fields of items. Money takes two.
#[derive(Debug)]
pub struct FieldColumns {
    /// The name of each field, and whether it holds money.
    fields: Vec<(String, bool)>,
    /// The same by name. Like the fields of an item, they are sorted, so one pass joins both.
    places: BTreeMap<String, Place>,
    /// The number of columns.
    len: usize,
}

/// The first column of a field.
#[derive(Clone, Copy, Debug)]
struct Place {
    index: usize,
    is_money: bool,
}

impl FieldColumns {
    /// Takes the name of each field, and whether it holds money.
    pub fn new<'a>(fields: impl IntoIterator<Item = (&'a str, bool)>) -> Self {
        let fields: Vec<_> = fields.into_iter().map(|(name, is_money)| (name.to_owned(), is_money)).collect();
        let mut places = BTreeMap::new();
        let mut len = 0;
        for &(ref name, is_money) in &fields {
            places.insert(name.clone(), Place { index: len, is_money });
            len += 1 + usize::from(is_money);
        }
        Self { fields, places, len }
    }

    /// Returns the headings of a table with other columns before and after these. A field with the name of another
    /// column gets the prefix `field_`.
    pub fn headings(&self, before: &[&str], after: &[&str]) -> Vec<String> {
        let owned = |heading: &&str| (*heading).to_owned();
        let mut taken: BTreeSet<_> = before.iter().chain(after).map(owned).collect();
        let mut headings: Vec<_> = before.iter().map(owned).collect();
        for (name, is_money) in &self.fields {
            for mut heading in [name.clone()].into_iter().chain(is_money.then(|| format!("{name}_currency"))) {
                while !taken.insert(heading.clone()) {
                    heading = format!("field_{heading}");
                }
                headings.push(heading);
            }
        }
        headings.extend(after.iter().map(owned));
        headings
    }

    /// Returns the values of an item that have no column.
    pub fn others<'a>(&'a self, item: &'a Item) -> impl Iterator<Item = (&'a str, &'a Value)> {
        let mut place_of = self.place_finder();
        item.values().filter(move |(name, _)| place_of(name).is_none())
    }

    /// Returns the cells of an item. `convert` may return another cell for the name and value of a field.
    pub fn cells(&self, item: &Item, convert: impl Fn(&str, &Value) -> Option<Cell>) -> Vec<Cell> {
        let mut cells = vec![Cell::Empty; self.len];
        let mut place_of = self.place_finder();
        for (name, value) in &item.fields {
            let Some(Place { index, is_money }) = place_of(name) else { continue };
            match (is_money.then(|| Money::of(value)).flatten(), cells.get_mut(index..)) {
                (Some(price), Some([amount, currency, ..])) => {
                    [*amount, *currency] = match value.get("amount").filter(|amount| amount.is_number()) {
                        Some(number) => [Cell::from_value(number), Cell::Text(price.currency)],
                        None => Cell::money(Some(&price)),
                    };
                }
                (_, Some([cell, ..])) => *cell = convert(name, value).unwrap_or_else(|| Cell::from_value(value)),
                (_, Some([]) | None) => {}
            }
        }
        cells
    }

    /// Returns a function that finds the places of names, which must come in ascending order. A search for each name took a
    /// tenth of an export.
    fn place_finder(&self) -> impl FnMut(&str) -> Option<Place> {
        let mut places = self.places.iter().peekable();
        move |name| loop {
            match places.peek()?.0.as_str().cmp(name) {
                Ordering::Less => places.next(),
                Ordering::Equal => return places.next().map(|(_, place)| *place),
                Ordering::Greater => return None,
            };
        }
    }
}

/// Returns the value of a field as text.
pub fn as_text(value: &Value) -> String {
    match (value, Money::of(value)) {
        (_, Some(Money { amount, currency })) => format!("{amount} {currency}"),
        (Value::String(text), _) => text.clone(),
        (Value::Array(values), _) => values.iter().map(as_text).collect::<Vec<_>>().join(", "),
        (other, _) => other.to_string(),
    }
}

/// Returns whether a spreadsheet keeps all digits of a number in the notation of JSON.
pub fn fits_spreadsheet(number: &str) -> bool {
    let digits =
        number.bytes().take_while(|byte| !matches!(byte, b'e' | b'E')).filter(|byte| !matches!(byte, b'-' | b'.'));
    digits.skip_while(|digit| *digit == b'0').count() <= DIGITS_MAX
}

/// Returns true for most texts that [`escape_formula`] would only copy.
fn is_harmless(text: &str) -> bool {
    text.starts_with(|char: char| char.is_ascii_alphanumeric())
        && !text.bytes().any(|byte| matches!(byte, b';' | ..b' '))
}

/// Puts an apostrophe before each part of a text that a spreadsheet would read as a formula.
///
/// A spreadsheet that expects another separator than the comma does not see the quotes around a cell. It starts a new
/// cell after each such separator and each line break.
fn escape_formula(text: &str) -> String {
    let mut marked = String::with_capacity(text.len());
    for part in text.split_inclusive([';', '\t', '\r', '\n']) {
        let start = part.trim_start_matches(|char: char| char == '"' || char.is_whitespace());
        if start.starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']) {
            marked.push('\'');
        }
        marked.push_str(part);
    }
    marked
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_keeps_its_milliseconds() {
        for (at_ms, expected) in [
            (1_800_000_000_120, "2027-01-15T08:00:00.120Z"),
            (1_800_000_000_000, "2027-01-15T08:00:00.000Z"),
            (-1, "1969-12-31T23:59:59.999Z"),
            (i64::MAX, "9223372036854775807"),
        ] {
            assert_eq!(Cell::Time(at_ms).into_csv(), expected);
        }
    }

    #[test]
    fn no_separator_starts_a_formula() {
        for (text, expected) in [
            ("a;=2+2;b", "a;'=2+2;b"),
            ("a;\"=2+2\"", "a;'\"=2+2\""),
            (" =1\t@2\r\n+3; -4", "' =1\t'@2\r\n'+3;' -4"),
            ("＝1", "'＝1"),
            ("a\n=1", "a\n'=1"),
            ("red; green, 2+2=4;", "red; green, 2+2=4;"),
        ] {
            assert_eq!(Cell::text(text).into_csv(), expected);
        }
    }
}
