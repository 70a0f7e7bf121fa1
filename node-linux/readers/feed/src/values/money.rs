//! Recognizes an amount in a cell, with its currency and its unit, such as `1.234,50 €/100 m`.
//!
//! Any table is searched for amounts: a row with one is no row of headings.

use symphony_extract::locale::{Currency, Sign};

use super::amount::Amount;
use crate::{
    cell::{Cell, Row},
    vocabulary::{
        money_heading::{suffix::pieces_of_suffix, suffix::starts_suffix},
        says_no_price,
        words::currency_in,
    },
};

/// Longest text that is read as a price, in bytes.
const PRICE_SIZE_MAX: usize = 80;

/// The words after an amount in cents.
const CENTS: [&str; 5] = ["cents", "cent", "Cent", "ct", "¢"];

/// An amount as a cell has it.
pub struct CellAmount<'c> {
    /// The number.
    pub amount: Amount,
    /// The currency that the cell or its format names.
    pub sign: Option<Sign>,
    /// The digits after its last separator.
    pub places: usize,
    /// What follows the number.
    pub unit: Option<Unit<'c>>,
}

/// A cell with what it says as an amount, for those who ask several times.
pub(crate) struct ParsedCell<'c> {
    pub(crate) cell: &'c Cell,
    /// See [`amount_of`].
    pub(crate) price: Option<CellAmount<'c>>,
    /// See [`is_withheld`].
    pub(crate) is_withheld: bool,
}

/// The unit after an amount, such as `100 m` in `12.50/100 m`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Unit<'c> {
    /// Its words; empty for cents.
    pub text: &'c str,
    /// The amount is divided by this to give the price of one piece.
    pub divisor: u32,
}

impl<'c> ParsedCell<'c> {
    pub(crate) fn new(cell: &'c Cell) -> Self {
        Self { cell, price: amount_of(cell), is_withheld: is_withheld(cell) }
    }
}

impl<'c> Unit<'c> {
    /// The unit of an amount in cents.
    pub const CENT: Self = Self { text: "", divisor: 100 };

    /// Reads what follows a price, such as `/100 m`.
    fn parse(suffix: &'c str) -> Option<Self> {
        Some(Self { text: suffix.trim_start_matches(['/', ' ']), divisor: pieces_of_suffix(suffix)? })
    }
}

/// Returns the currency in a cell of the column of currencies.
pub fn sign_of(cell: &Cell) -> Option<Sign> {
    // Yandex keeps the rouble's former code.
    let code = if cell.text == "RUR" { "RUB" } else { &cell.text };
    code.parse().map(Sign::from_currency).ok().or_else(|| Sign::whole(code))
}

/// Returns whether a cell says that there is no price, as "on request" or a dash does.
pub fn is_withheld(cell: &Cell) -> bool {
    let is_other = |byte: u8| byte == b'#' || byte.is_ascii_digit();
    cell.text.len() <= PRICE_SIZE_MAX && !cell.text.bytes().any(is_other) && says_no_price(&cell.text)
}

/// Returns whether a cell has a digit.
pub fn has_digit(cell: &Cell) -> bool {
    cell.text.bytes().any(|byte| byte.is_ascii_digit())
}

/// Returns whether any cell of a row is an amount.
pub fn has_amount(row: &Row) -> bool {
    row.cells.iter().any(|cell| amount_of(cell).is_some())
}

/// Returns the amount in a cell, as its format shows it; none if the cell holds anything else.
pub fn amount_of(cell: &Cell) -> Option<CellAmount<'_>> {
    if cell.is_percent || cell.text.len() > PRICE_SIZE_MAX {
        return None;
    } else if cell.is_number {
        return amount_of_number(cell);
    }

    // A star points to a footnote.
    let text = cell.text.trim_end_matches(['*', ' ']);
    let digit = first_digit(text)?;
    let in_cents = || {
        let number = CENTS.iter().find_map(|unit| text.strip_suffix(unit))?;
        Some(CellAmount { unit: Some(Unit::CENT), ..split(number.trim_end()).filter(|it| it.sign.is_none())? })
    };
    split(text).or_else(in_cents).or_else(|| {
        let (price, suffix) = split_suffix(text, digit)?;
        let written = split(price.trim_end_matches(['*', ' ']))?;
        Some(CellAmount { unit: Some(Unit::parse(suffix)?), ..written })
    })
}

fn amount_of_number(cell: &Cell) -> Option<CellAmount<'_>> {
    let text = cell.rounded(Currency::UNKNOWN.minor_digits());
    let places = places(&text).max(cell.places.unwrap_or_default().into());
    let (sign, unit) = cell.label.as_deref().map(read_label).unwrap_or_default();
    Some(CellAmount { amount: Amount::from_number(&text)?, sign: cell.sign.or(sign), places, unit })
}

/// Returns the currency and the unit in the text of a number format, such as `€/100 m`.
pub fn read_label(label: &str) -> (Option<Sign>, Option<Unit<'_>>) {
    if CENTS.contains(&label) {
        return (None, Some(Unit::CENT));
    }
    let parts = if is_suffix(label) { Some(("", label)) } else { split_suffix(label, 0) };
    let sign = parts.and_then(|(before, _)| Sign::whole(before.trim()));
    let unit =
        parts.filter(|(before, _)| before.is_empty() || sign.is_some()).and_then(|(_, suffix)| Unit::parse(suffix));
    (sign.or_else(|| currency_in(label)), unit)
}

/// Splits a text before the first suffix, such as `/kg` or ` net`, that starts after a place.
fn split_suffix(text: &str, after: usize) -> Option<(&str, &str)> {
    let gaps = text.match_indices(['/', ' ']).filter(|(at, _)| *at > after);
    gaps.map(|(at, _)| text.split_at(at)).find(|(_, rest)| is_suffix(rest))
}

fn is_suffix(text: &str) -> bool {
    text.starts_with('/') || text.split_whitespace().next().is_some_and(starts_suffix)
}

fn places(number: &str) -> usize {
    number.bytes().rev().position(|byte| matches!(byte, b'.' | b',')).unwrap_or_default()
}

fn first_digit(text: &str) -> Option<usize> {
    text.bytes().position(|byte| byte.is_ascii_digit())
}

/// Splits a text into its amount and the sign of its currency. Returns none if it holds anything else.
fn split(text: &str) -> Option<CellAmount<'static>> {
    let first = first_digit(text)?;
    let (before, _) = text.split_at(first);
    // `.50` is an amount, but the dot of `Fr.50` belongs to its word.
    let bare = before.strip_suffix(['.', ',']).filter(|rest| !rest.ends_with(char::is_alphabetic));
    let (before, rest) = text.split_at(bare.map_or(first, str::len));
    let (number, after) = rest.split_at(rest.bytes().rposition(|byte| byte.is_ascii_digit())? + 1);
    // `12,-` is a whole amount, and tells the decimal separator.
    let dash = after.strip_prefix([',', '.']).filter(|rest| rest.starts_with(['-', '–', '—']));
    let unit = dash.map_or(after, |rest| rest.trim_start_matches(['-', '–', '—']));
    let amount = match dash.and(after.get(..1)) {
        Some(separator) => Amount::from_text(&format!("{number}{separator}00"))?,
        None => Amount::from_text(number).or_else(|| Amount::from_scientific(number))?,
    };
    let sign = match (before.trim(), unit.trim()) {
        ("", "") => None,
        (sign, "") | ("", sign) => Some(Sign::whole(sign)?),
        (before, after) => Some(Sign::whole(&[before, after].join(" "))?),
    };
    Some(CellAmount { amount, sign, places: if dash.is_some() { 2 } else { places(number) }, unit: None })
}
