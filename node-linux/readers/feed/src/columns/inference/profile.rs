//! Describes a column by its heading's words and its first cells.
//!
//! Each method tests whether the cells look like one kind of content. *Most* always means at least four fifths: a
//! column with 8 URLs among 10 cells has URLs, and one with 7 has not.

use std::collections::HashSet;

use symphony_extract::known_fields;

use crate::{
    cell::{Cell, Row},
    values::{
        currency, date, identifier,
        money::{CellAmount, amount_of, has_digit, is_withheld},
        stock,
    },
    vocabulary::{compact, hint::Hint, is_in, is_unit},
};

/// Fewest cells that can show a role without the help of a heading.
const CELLS_MIN: usize = 2;

/// Longest article number, in bytes.
const CODE_SIZE_MAX: usize = 32;

/// Fewest digits of an article number without letters. Shorter numbers count rows or pieces.
const CODE_DIGITS_MIN: usize = 4;

/// Whole numbers from this one on may be prices, as in yen or forints. Smaller ones are more often counts.
const WHOLE_PRICE_MIN: f64 = 100.0;

/// A column without a role.
pub(super) struct Profile<'r> {
    pub(super) column: usize,
    pub(super) hint: Hint,
    /// The cells that are not empty, and do not just stand in for a missing value.
    cells: Vec<&'r Cell>,
    rows: usize,
}

impl<'r> Profile<'r> {
    pub(super) fn new(column: usize, hint: Hint, rows: &[&'r Row]) -> Self {
        let cells = rows.iter().filter_map(|row| row.cell(column)).filter(|cell| !is_withheld(cell)).collect();
        Self { column, hint, cells, rows: rows.len() }
    }

    /// Returns whether most rows have a cell.
    pub(super) fn is_filled(&self) -> bool {
        is_most(self.cells.len(), self.rows)
    }

    /// Returns the number of different cells.
    pub(super) fn distinct(&self) -> usize {
        self.cells.iter().map(|cell| &cell.text).collect::<HashSet<_>>().len()
    }

    /// Returns whether the column has nearly as many different cells as there are rows.
    pub(super) fn is_mostly_unique(&self) -> bool {
        is_most(self.distinct(), self.rows)
    }

    /// Returns whether there are enough cells to tell a role without a heading.
    pub(super) fn has_evidence(&self) -> bool {
        self.cells.len() >= CELLS_MIN
    }

    pub(super) fn has_gtins(&self) -> bool {
        // The digits of an amount such as `123456.70` may have a valid check digit.
        let is_valid =
            |cell: &Cell| identifier::gtin(cell).ok().flatten().and_then(|it| known_fields::gtin(&it)).is_some();
        self.most(|cell| is_valid(cell) && amount(cell).is_none_or(|it| it.amount.whole(None).is_some()))
    }

    /// Returns whether the cells are single words with a digit.
    pub(super) fn has_codes(&self) -> bool {
        self.most(is_code)
    }

    /// Returns whether the cells alone show that they are article numbers. Each row must have a code of its own.
    ///
    /// | cells | result | why |
    /// |---|---|---|
    /// | `AB-12`, `AB-13` | yes | codes that are no numbers |
    /// | `00417`, `00982` | yes | no amount is padded with zeros |
    /// | `10417`, `10982` in the first column | yes | numbers of one length, with at least four digits |
    /// | `10417`, `10982` in another column | no | they may be prices, weights or pieces |
    /// | `001`, `002` | no | positions, which the next list may give to other articles |
    pub(super) fn has_article_numbers(&self) -> bool {
        let are_unique = self.has_evidence() && self.distinct() == self.rows;
        let are_codes = self.has_codes() && !self.most(is_position_or_size);
        if !are_unique || !are_codes {
            return false;
        }

        let is_padded = |cell: &Cell| cell.text.len() > 1 && cell.text.starts_with('0');
        let may_be_amounts = 2 * self.count(|cell| amount(cell).is_some() && !is_padded(cell)) > self.cells.len();
        if !may_be_amounts {
            return true;
        }

        let len = self.cells.first().map_or(0, |cell| cell.text.len());
        self.column == 0 && len >= CODE_DIGITS_MIN && self.most(|cell| cell.text.len() == len)
    }

    pub(super) fn has_texts(&self) -> bool {
        let is_other = |cell: &Cell| is_url(cell) || amount(cell).is_some() || currency::named_by(cell).is_some();
        self.most(|cell| cell.text.contains(char::is_alphabetic) && !is_other(cell))
    }

    /// Returns whether at least half of the cells have several words.
    pub(super) fn has_phrases(&self) -> bool {
        2 * self.count(|cell| cell.text.contains(' ')) >= self.cells.len()
    }

    /// Returns whether most cells have several words.
    pub(super) fn has_mostly_phrases(&self) -> bool {
        self.most(|cell| cell.text.contains(' '))
    }

    pub(super) fn has_urls(&self) -> bool {
        self.most(is_url)
    }

    pub(super) fn has_stock(&self) -> bool {
        self.most(|cell| stock::read(cell, stock::DecimalSeparators::default()).stock.is_some())
    }

    /// Returns whether the cells are amounts, and neither all 0 nor the numbers of the rows.
    pub(super) fn has_amounts(&self) -> bool {
        let counts_rows = self.has_evidence() && self.cells.iter().zip(1..).all(|(it, row)| it.text == row.to_string());
        2 * self.amounts(|_| true) > self.cells.len()
            && self.amounts(|it| it.amount.approximate() > 0.0) > 0
            && !counts_rows
    }

    pub(super) fn has_currency(&self) -> bool {
        2 * self.amounts(|it| it.sign.is_some_and(|sign| !sign.is_weak())) > self.cells.len()
    }

    /// Returns whether at least half of the amounts have two decimal places.
    pub(super) fn has_cents(&self) -> bool {
        2 * self.amounts(|it| it.places == 2) >= self.cells.len()
    }

    /// Returns whether the amounts are all the same or mostly below 1, as rates of tax and deposits are.
    pub(super) fn has_rates(&self) -> bool {
        self.distinct() == 1 || is_most(self.amounts(|it| it.amount.approximate() < 1.0), self.cells.len())
    }

    /// Returns whether the amounts are small whole numbers.
    pub(super) fn has_counts(&self) -> bool {
        self.amounts(|it| it.places > 0 || it.sign.is_some()) == 0
            && !is_most(self.amounts(|it| it.amount.approximate() >= WHOLE_PRICE_MIN), self.cells.len())
    }

    /// Counts the cells with an amount that passes the test.
    fn amounts(&self, test: impl Fn(&CellAmount<'_>) -> bool) -> usize {
        self.count(|cell| amount(cell).is_some_and(|it| test(&it)))
    }

    fn most(&self, test: impl Fn(&Cell) -> bool) -> bool {
        is_most(self.count(test), self.cells.len())
    }

    fn count(&self, test: impl Fn(&Cell) -> bool) -> usize {
        self.cells.iter().filter(|cell| test(cell)).count()
    }
}

/// Returns whether a part is at least four fifths of the whole.
fn is_most(part: usize, whole: usize) -> bool {
    part > 0 && 5 * part >= 4 * whole
}

/// Returns the amount in a cell. `R10` is more often a code than ten rand.
fn amount(cell: &Cell) -> Option<CellAmount<'_>> {
    let is_one_word = cell.text.bytes().all(|byte| byte.is_ascii_alphanumeric());
    amount_of(cell).filter(|it| cell.is_number || it.sign.is_none() || !is_one_word)
}

/// Returns whether a cell is like `001`, `2.`, `1.2.1`, `3-5` or `600x400`. The next list may give it to another article.
fn is_position_or_size(cell: &Cell) -> bool {
    let digits = cell.text.matches(char::is_numeric).count();
    let has_only = |marks: &str| cell.text.chars().all(|char| char.is_numeric() || marks.contains(char));
    let is_size = has_only("x×*.,") && cell.text.contains(['x', '×', '*']);
    is_size || (has_only(".-–/#)") && digits < CODE_DIGITS_MIN)
}

fn is_url(cell: &Cell) -> bool {
    cell.text.starts_with("http://") || cell.text.starts_with("https://")
}

/// Returns whether a cell is one word with a digit, such as `AB-12`, but no measure (`500g`), file name (`a1.jpg`),
/// price (`9.90`), URL or date.
fn is_code(cell: &Cell) -> bool {
    let text = cell.text.as_str();
    // A pack size may be written as `100g/box`.
    let size = text.split('/').next().unwrap_or_default();
    let unit = compact(size.trim_start_matches(|char: char| char.is_ascii_digit() || ".,x×".contains(char)));
    let is_measure = is_unit(&unit) || is_in("mm cm v w k gb tb", &unit) || text.ends_with('%');
    let is_file = text.rsplit_once('.').is_some_and(|(_, ending)| is_in("jpg jpeg png webp gif pdf", &compact(ending)));
    let is_money = amount(cell).is_some_and(|it| it.places > 0 || it.sign.is_some_and(|sign| !sign.is_weak()));
    let is_other = is_measure || is_file || is_money || is_url(cell) || !date::find_all(text).is_empty();
    has_digit(cell) && text.len() <= CODE_SIZE_MAX && !text.contains([' ', '@']) && !is_other
}
