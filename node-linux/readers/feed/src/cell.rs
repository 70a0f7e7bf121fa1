//! Cells and rows, which the readers of all formats produce, and the visitor that receives them.

use std::{borrow::Cow, ops::ControlFlow, sync::Arc};

use serde_json::Value;
use symphony_extract::locale::Sign;

use crate::refusal::Refusal;

/// Most columns of a list.
pub(crate) const COLUMNS_MAX: usize = 256;

/// Most bytes of a row's texts that are held. Beyond it, the longest are cut. An item is smaller anyway.
const CUT_SIZE: usize = 96 * 1024;

/// The largest share by which rounding may change a price. 0.0149, shown as 0.01, would lose a third.
const ROUNDING_MAX: f64 = 0.005;

/// Whole numbers from here on may have lost digits: a spreadsheet keeps 15.
pub(crate) const EXACT_MAX: f64 = 1e15;

/// The text of a formula without a result.
pub(crate) const NO_RESULT: &str = "#FORMULA";

/// The problem of a formula without a result.
pub const NOT_COMPUTED: &str = "its formula has no result: open the file in a spreadsheet, and save it again";

/// A cell, without spaces around its text.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Cell {
    /// The text, in one line.
    pub text: String,
    /// Whether a workbook holds it as a number. Its text then has a decimal point, and no other separator.
    pub is_number: bool,
    /// The currency that its format shows.
    pub(crate) sign: Option<Sign>,
    /// The text that its format shows beside the number, if that is more than a currency: `€/100 m`.
    pub label: Option<Arc<str>>,
    /// The decimal places that its format shows. The text has all of them: see [`Self::rounded`].
    pub(crate) places: Option<u8>,
    /// Whether its format shows it with a percent sign.
    pub is_percent: bool,
    /// What its format shows, if the text lacks a part of that: `15%` for `0.15`, or `2 kg` for `2`. Ids come from the text.
    pub(crate) formatted: Option<Box<str>>,
    /// Whether it is a formula whose result the file lacks. Its text is then `NO_RESULT`.
    pub lacks_result: bool,
    /// Whether all of its text is struck out. If only a part is, the text lacks that part.
    pub is_struck: bool,
    /// Whether it is merged with the cell above, and so a copy of that.
    pub is_merged: bool,
    /// How many columns to its right are merged with it. Their cells are empty.
    pub(crate) columns_merged: u8,
    /// Whether its column is hidden.
    pub is_hidden: bool,
    /// Whether its text is only the start of a long one.
    pub(crate) is_cut: bool,
    /// Its value in JSON, unless that is the text. A column without a role keeps it.
    pub(crate) exact: Option<Box<Value>>,
}

/// A row that is not empty.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Row {
    /// Its number in a spreadsheet, from 1.
    pub number: u32,
    /// The cells up to the last that is not empty.
    pub cells: Vec<Cell>,
    /// The number of cells in a text file, empty ones included; 0 in other formats.
    pub width: usize,
    /// Whether a workbook hides it, by hand or by a filter.
    pub(crate) is_hidden: bool,
    /// Whether it is an object of JSON, and so neither a title, a heading nor a note.
    pub is_record: bool,
    /// Whether a line end follows it, in CSV and similar texts.
    pub(crate) has_line_end: Option<bool>,
    /// Why its cells cannot be trusted, with the remedy.
    pub fault: Option<&'static str>,
    /// The size of the texts that were set, in bytes.
    pub(crate) size: usize,
}

/// Gets each row, and says whether to go on.
pub(crate) type Visitor<'a> = &'a mut dyn FnMut(&Row) -> ControlFlow<()>;

/// Why a reader ends before its file.
pub(crate) enum Stop {
    /// The visitor has seen enough.
    Enough,
    Refused(Refusal),
}

/// Whether a reader goes on.
pub(crate) type Step = Result<(), Stop>;

impl From<Refusal> for Stop {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

/// Returns the result of a reader that has ended.
pub(crate) fn finish(step: Step) -> Result<(), Refusal> {
    match step {
        Ok(()) | Err(Stop::Enough) => Ok(()),
        Err(Stop::Refused(refusal)) => Err(refusal),
    }
}

impl Cell {
    /// Returns a cell with this text, in one line.
    pub fn from_text(text: &str) -> Self {
        // Most cells need only be copied.
        if is_tidy(text) {
            return Self { text: text.to_owned(), ..Self::default() };
        }

        let text = text.trim_matches(is_gap);
        // Exporters write `="0815"` or `'0815` to keep a spreadsheet from taking the digits for a number.
        let formula = text.strip_prefix("=\"").and_then(|text| text.strip_suffix('"'));
        let marked = text.strip_prefix('\'').filter(|text| text.starts_with(|char: char| char.is_ascii_digit()));
        let text = formula.or(marked).unwrap_or(text);
        let mut line = String::with_capacity(text.len());
        for word in text.split(is_gap).filter(|word| !word.is_empty()) {
            line.extend([if line.is_empty() { "" } else { " " }, word]);
        }
        // East Asian keyboards type wide digits and letters. Within a text of such a script, they stay.
        if !line.is_ascii() && line.chars().map(narrow).all(|char| char.is_ascii()) {
            line = line.chars().map(narrow).collect();
        }
        Self { text: line, ..Self::default() }
    }

    /// Returns a cell like [`Self::from_text`]. Bytes that are no UTF-8 are replaced.
    pub(crate) fn from_bytes(bytes: &[u8]) -> Self {
        // `from_utf8_lossy` checks byte by byte, which took 2 % of the time of reading a table.
        str::from_utf8(bytes).map_or_else(|_| Self::from_text(&String::from_utf8_lossy(bytes)), Self::from_text)
    }

    /// Returns the text that a field gets.
    pub fn shown(&self) -> &str {
        self.formatted.as_deref().unwrap_or(&self.text)
    }

    /// Returns the cell without its content.
    pub(crate) fn style(&self) -> Self {
        Self { text: String::new(), formatted: None, exact: None, label: self.label.clone(), ..*self }
    }

    /// Returns the size of its text, in bytes.
    pub(crate) fn size(&self) -> usize {
        self.exact.as_deref().and_then(Value::as_str).map_or(self.text.len().max(self.shown().len()), str::len)
    }

    /// Keeps at most `size` bytes of its text.
    fn cut(&mut self, size: usize) {
        let start = |text: &str| text.split_at(text.floor_char_boundary(size)).0.to_owned();
        self.text = start(&self.text);
        if let Some(Value::String(exact)) = self.exact.as_deref_mut() {
            *exact = start(exact);
        }
        self.formatted = None;
        self.is_cut = true;
    }

    /// Returns the text, rounded to the places that the format shows, but to no fewer than `places_min`.
    ///
    /// A number that this would change by more than `ROUNDING_MAX` keeps all of its places.
    pub fn rounded(&self, places_min: usize) -> Cow<'_, str> {
        let is_close = |rounded: &String| match (rounded.parse::<f64>(), self.text.parse::<f64>()) {
            (Ok(rounded), Ok(exact)) => (rounded - exact).abs() <= exact * ROUNDING_MAX,
            _ => false,
        };
        let rounded = self.places.and_then(|shown| round(&self.text, places_min.max(shown.into())));
        rounded.filter(is_close).map_or(Cow::Borrowed(&self.text), Cow::Owned)
    }
}

/// Rounds a number to `places` decimal places. Returns none if it has no more than that.
///
/// It works on the digits, because 1.005 as a float is slightly less than 1.005, and would be rounded down.
pub(crate) fn round(number: &str, places: usize) -> Option<String> {
    let (whole, fraction) = number.split_once('.')?;
    let tenths: u64 = format!("{whole}{}", fraction.get(..=places)?).parse().ok()?;
    let units = tenths.checked_add(5)? / 10;
    let digits = format!("{units:0>len$}", len = places + 1);
    let (whole, fraction) = digits.split_at_checked(digits.len() - places)?;
    Some(if places == 0 { whole.to_owned() } else { format!("{whole}.{fraction}") })
}

/// Returns whether a text has single spaces between its words, no wide characters, and no mark of an exporter at its start.
fn is_tidy(text: &str) -> bool {
    let mut previous = ' ';
    let fits = |char: char| match (std::mem::replace(&mut previous, char), char) {
        (_, '!'..='~') => true,
        (before, ' ') => before != ' ',
        _ => !is_gap(char) && narrow(char) == char,
    };
    text.chars().all(fits) && previous != ' ' && !text.starts_with(['=', '\''])
}

fn is_gap(char: char) -> bool {
    char.is_whitespace() || char.is_control() || matches!(char, '\u{feff}' | '\u{200b}')
}

/// Returns the ASCII character for one of full width, and any other as it is.
fn narrow(char: char) -> char {
    match char {
        '！'..='～' => char::from_u32(u32::from(char) - 0xfee0).unwrap_or(char),
        _ => char,
    }
}

impl Row {
    /// Returns the cell of a column, unless it is empty.
    pub fn cell(&self, column: usize) -> Option<&Cell> {
        self.cells.get(column).filter(|cell| !cell.text.is_empty())
    }

    /// Returns the cells that are not empty, with their columns.
    pub fn filled(&self) -> impl Iterator<Item = (usize, &Cell)> {
        self.cells.iter().enumerate().filter(|(_, cell)| !cell.text.is_empty())
    }

    /// Adds a cell, unless it is empty.
    pub(crate) fn set(&mut self, column: usize, mut cell: Cell) -> Result<(), Refusal> {
        if cell.text.is_empty() {
            return Ok(());
        }
        if column >= COLUMNS_MAX {
            let row = self.number;
            return Err(Refusal(format!("row {row} has more than the limit of {COLUMNS_MAX} columns: remove some")));
        }
        if self.cells.is_empty() {
            self.size = 0;
        }

        // Only the length of a text counts towards the size of the row, so a copy frees its spare capacity.
        if cell.text.capacity() > cell.text.len() + 100 {
            cell.text = cell.text.as_str().to_owned();
        }
        self.size += cell.size();
        if let Some(place) = self.cells.get_mut(column) {
            *place = cell;
        } else {
            self.cells.resize_with(column, Cell::default);
            self.cells.push(cell);
        }
        if self.size > CUT_SIZE {
            self.cut_longest();
        }
        Ok(())
    }

    /// Halves the longest text until the row fits, so that short cells stay whole wherever they are.
    fn cut_longest(&mut self) {
        self.size = self.cells.iter().map(Cell::size).sum();
        while self.size > CUT_SIZE
            && let Some(longest) = self.cells.iter_mut().max_by_key(|cell| cell.size())
        {
            self.size -= longest.size();
            longest.cut((longest.size() / 2).min(CUT_SIZE));
            self.size += longest.size();
        }
    }

    /// Empties the cell of a column.
    pub(crate) fn remove(&mut self, column: usize) {
        let removed = self.cells.get_mut(column).map(std::mem::take).unwrap_or_default();
        self.size = self.size.saturating_sub(removed.size());
        while self.cells.pop_if(|cell| cell.text.is_empty()).is_some() {}
    }

    /// Shows the row to a visitor unless it is empty, and clears it.
    pub(crate) fn pass_to(&mut self, visit: Visitor<'_>) -> Step {
        let is_enough = !self.cells.is_empty() && visit(self).is_break();
        self.cells.clear();
        if is_enough { Err(Stop::Enough) } else { Ok(()) }
    }
}

/// A problem with the cell of a column.
#[derive(PartialEq, Eq)]
pub struct CellProblem {
    /// The column, from 0.
    pub column: usize,
    /// The problem and its remedy, for the user.
    pub text: String,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_loses_its_gaps_marks_and_wide_characters() {
        for (written, text) in [
            ("Säge 5 €", "Säge 5 €"),
            (" a", "a"),
            ("a ", "a"),
            ("a  b", "a b"),
            ("a\u{a0}b\x7fc\u{200b}", "a b c"),
            ("１２", "12"),
            ("'08", "08"),
            ("=\"08\"", "08"),
        ] {
            assert_eq!(Cell::from_text(written).text, text, "{written:?}");
        }
    }
}
