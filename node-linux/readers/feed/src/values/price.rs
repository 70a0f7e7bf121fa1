//! Reads the price of a row. Its decimal separator is that of the whole column, unless the column has both.
//!
//! One `5,50` makes `1,234` a price of 1.234. In a column with both separators, `5,50` and `7.50` are read with a
//! warning, and `1,234` makes its row bad.

use symphony_extract::locale::{Currency, Separator, Sign};
use symphony_model::item::Money;

use super::amount::Amount;
use crate::{
    cell::{Cell, NOT_COMPUTED, Row},
    refusal::excerpt,
    vocabulary::{
        price_heading::{currency_in, pieces_of_suffix, starts_suffix},
        says_no_price,
    },
};

/// Longest text that is read as a price, in bytes.
const PRICE_SIZE_MAX: usize = 80;

/// The words after an amount in cents.
const CENTS: [&str; 5] = ["cents", "cent", "Cent", "ct", "¢"];

/// A price as a cell has it.
pub(crate) struct CellPrice<'c> {
    pub(crate) amount: Amount,
    pub(crate) sign: Option<Sign>,
    /// The digits after its last separator.
    pub(crate) places: usize,
    pub(crate) unit: Option<Unit<'c>>,
}

/// A cell with what it says as a price, for those who ask several times.
pub(crate) struct ParsedCell<'c> {
    pub(crate) cell: &'c Cell,
    /// See [`amount_of`].
    pub(crate) price: Option<CellPrice<'c>>,
    /// See [`is_withheld`].
    pub(crate) is_withheld: bool,
}

/// The unit after an amount, such as `100 m` in `12.50/100 m`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Unit<'c> {
    pub(crate) text: &'c str,
    /// The amount is divided by this to give the price of one piece.
    pub(crate) divisor: u32,
}

/// Counts the decimal separators and collects the currencies in a column of prices.
#[derive(Debug, Default)]
pub(crate) struct PriceStatistics {
    points: u64,
    commas: u64,
    /// The first two signs of currencies that differ.
    signs: Vec<Sign>,
}

/// How the cells of a column are read.
#[derive(Debug)]
pub(crate) struct PriceColumn {
    separator: Option<Separator>,
    /// Whether some cells contradict the others.
    is_mixed: bool,
    /// The currencies for cells that name none, or only by a shared sign such as `$`. The best comes first.
    hints: Vec<Sign>,
}

/// A price, and whether something has stated its currency.
pub(crate) struct Price<'c> {
    pub(crate) money: Money,
    pub(crate) is_certain: bool,
    pub(crate) is_rounded: bool,
    pub(crate) unit: Option<Unit<'c>>,
}

impl<'c> ParsedCell<'c> {
    pub(crate) fn new(cell: &'c Cell) -> Self {
        Self { cell, price: amount_of(cell), is_withheld: is_withheld(cell) }
    }
}

impl<'c> Unit<'c> {
    /// The unit of an amount in cents.
    pub(crate) const CENT: Self = Self { text: "", divisor: 100 };

    /// Reads what follows a price, such as `/100 m`.
    fn parse(suffix: &'c str) -> Option<Self> {
        Some(Self { text: suffix.trim_start_matches(['/', ' ']), divisor: pieces_of_suffix(suffix)? })
    }
}

impl PriceStatistics {
    /// Notes the price of a row, and the cell of its currency.
    pub(crate) fn add(&mut self, CellPrice { amount, sign, .. }: &CellPrice<'_>, currency: Option<&Cell>) {
        match amount.separator() {
            Some(Separator::Point) => self.points += 1,
            Some(Separator::Comma) => self.commas += 1,
            None => {}
        }
        if let Some(sign) =
            currency.and_then(sign_of).or(*sign).filter(|sign| self.signs.len() < 2 && !self.signs.contains(sign))
        {
            self.signs.push(sign);
        }
    }

    /// Decides how the column is read.
    ///
    /// `setting` is the decimal separator of the settings, and `stated` are currencies for the whole column.
    pub(crate) fn decide(self, setting: Option<Separator>, stated: impl Iterator<Item = Sign>) -> PriceColumn {
        let Self { points, commas, signs } = self;
        let usual = (points != commas).then_some(if points > commas { Separator::Point } else { Separator::Comma });
        let common = Some(signs).filter(|signs| signs.len() == 1).unwrap_or_default();
        let is_mixed = setting.is_none() && points > 0 && commas > 0;
        PriceColumn { separator: setting.or(usual), is_mixed, hints: stated.chain(common).collect() }
    }
}

impl PriceColumn {
    /// Returns the decimal separator, if the column leaves no doubt.
    pub(crate) fn separator(&self) -> Option<Separator> {
        self.separator.filter(|_| !self.is_mixed)
    }

    /// Returns whether a cell has another decimal separator than most of the column.
    pub(crate) fn has_rare_separator(&self, cell: &Cell) -> bool {
        self.is_mixed
            && amount_of(cell).and_then(|it| it.amount.separator()).is_some_and(|it| Some(it) != self.separator)
    }

    /// Returns the price in a cell; none if the supplier gives none. The error is the problem with its remedy.
    pub(crate) fn read<'c>(&self, cell: &'c Cell, currency: Option<Sign>) -> Result<Option<Price<'c>>, String> {
        let text = || excerpt(&cell.text);
        let Some(CellPrice { amount, sign, unit, .. }) = amount_of(cell) else {
            return match cell {
                _ if cell.lacks_result => Err(NOT_COMPUTED.to_owned()),
                _ if cell.is_percent => Err("a percentage is no price: correct the cell or its format".to_owned()),
                _ if is_withheld(cell) => Ok(None),
                _ => Err(format!("{:?} is no price: correct the cell, or leave it empty", text())),
            };
        };
        let own = amount.separator();
        let Some(micros) = amount.micros(if self.is_mixed { own } else { self.separator }) else {
            return Err(match own {
                None => {
                    format!("{:?} may have a decimal or a thousands separator: set `decimal` to \",\" or \".\"", text())
                }
                Some(_) => {
                    format!("{:?} has another decimal separator than the column: correct it, or `decimal`", text())
                }
            });
        };
        // Lists have 0 for products whose price is on request.
        if micros == 0 {
            return Ok(None);
        }

        let stated = || sign.iter().chain(&currency);
        let fits = |currency: &Currency| stated().all(|sign| sign.stands_for(*currency));
        let exact = stated().chain(&self.hints).filter_map(|sign| sign.only_currency()).find(fits);
        let usual = stated().chain(&self.hints).map(|sign| sign.usual_currency()).find(fits);
        let Some(currency) = exact.or(usual).or_else(|| stated().next().is_none().then_some(Currency::UNKNOWN)) else {
            return Err(format!("{:?} has another currency than the row's column of currencies: correct one", text()));
        };

        // Only the currency tells how far a number may be rounded.
        let rounded = cell.rounded(currency.minor_digits());
        let number = cell.is_number.then(|| Amount::from_number(&rounded)?.micros(None));
        let micros = number.flatten().unwrap_or(micros);
        Ok(Some(Price {
            money: Money::of_micros(micros, currency.code().to_owned()),
            is_certain: exact.is_some(),
            is_rounded: rounded != cell.text,
            unit,
        }))
    }
}

/// Returns the currency in a cell of the column of currencies.
pub(crate) fn sign_of(cell: &Cell) -> Option<Sign> {
    // Yandex keeps the rouble's former code.
    let code = if cell.text == "RUR" { "RUB" } else { &cell.text };
    code.parse().map(Sign::from_currency).ok().or_else(|| Sign::whole(code))
}

/// Returns whether a cell says that there is no price, as "on request" or a dash does.
pub(crate) fn is_withheld(cell: &Cell) -> bool {
    let is_other = |byte: u8| byte == b'#' || byte.is_ascii_digit();
    cell.text.len() <= PRICE_SIZE_MAX && !cell.text.bytes().any(is_other) && says_no_price(&cell.text)
}

pub(crate) fn has_digit(cell: &Cell) -> bool {
    cell.text.bytes().any(|byte| byte.is_ascii_digit())
}

/// Returns whether any cell of a row is an amount.
pub(crate) fn has_amount(row: &Row) -> bool {
    row.cells.iter().any(|cell| amount_of(cell).is_some())
}

/// Returns the price in a cell, as its format shows it; none if the cell holds anything else.
pub(crate) fn amount_of(cell: &Cell) -> Option<CellPrice<'_>> {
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
        Some(CellPrice { unit: Some(Unit::CENT), ..split(number.trim_end()).filter(|it| it.sign.is_none())? })
    };
    split(text).or_else(in_cents).or_else(|| {
        let (price, suffix) = split_suffix(text, digit)?;
        let written = split(price.trim_end_matches(['*', ' ']))?;
        Some(CellPrice { unit: Some(Unit::parse(suffix)?), ..written })
    })
}

/// Returns whether the format of a number shows a text that is not understood, and may change the price.
pub(crate) fn has_unclear_label(cell: &Cell) -> bool {
    let has_meaning = |char: char| char.is_alphanumeric() || matches!(char, '%' | '‰');
    cell.label.as_deref().is_some_and(|label| label.contains(has_meaning) && read_label(label).1.is_none())
}

fn amount_of_number(cell: &Cell) -> Option<CellPrice<'_>> {
    let text = cell.rounded(Currency::UNKNOWN.minor_digits());
    let places = places(&text).max(cell.places.unwrap_or_default().into());
    let (sign, unit) = cell.label.as_deref().map(read_label).unwrap_or_default();
    Some(CellPrice { amount: Amount::from_number(&text)?, sign: cell.sign.or(sign), places, unit })
}

/// Returns the currency and the unit in the text of a number format, such as `€/100 m`.
fn read_label(label: &str) -> (Option<Sign>, Option<Unit<'_>>) {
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
fn split(text: &str) -> Option<CellPrice<'static>> {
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
    Some(CellPrice { amount, sign, places: if dash.is_some() { 2 } else { places(number) }, unit: None })
}
