//! Notices rows that a stray quotation mark and a later inch mark have joined into one valid row.
//!
//! ```text
//! G1;"Giant hose;20,00
//! G2;Nipple 3/4";3,00
//! ```
//!
//! By RFC 4180, the hose costs 3,00. Cells of several lines are common, so the signs must be strong.

use super::quotes::{Split, split_escaped};
use crate::{
    cell::Cell,
    values::money::{amount_of, is_withheld},
};

/// Most lines that are compared with the last one.
const LINES_MAX: usize = 10;

/// Returns whether the last line of a row has an inch mark, and an earlier line has a price in the same column as it.
pub(super) fn seem_joined(row: &[u8], last: &Split<'_>, separator: u8) -> bool {
    // A cell that is only `"` may be a ditto mark. But a valid quoted cell that ends with the separator looks the same in
    // its last line. So it counts only if the first line has such a mark too, which has opened the quotes.
    let first = row.split(|byte| b"\r\n".contains(byte)).next().unwrap_or_default();
    let are_ditto_marks = has_lone_mark(last) && has_lone_mark(&split_escaped(first, separator));
    if !are_ditto_marks && !last.cells.iter().any(|(_, text)| ends_with_inch_mark(text)) {
        return false;
    }
    let lines = row.split(|byte| b"\r\n".contains(byte)).rev().skip(1).take(LINES_MAX);
    lines.map(|line| split_escaped(line, separator)).filter(|line| line.width == last.width).any(|line| {
        // Any line may start with a number.
        let mut cells = line.cells.iter().filter(|(column, _)| *column > 0);
        cells.any(|(column, upper)| {
            last.cells.iter().any(|(own, lower)| own == column && are_prices(upper, lower, separator))
        })
    })
}

fn has_lone_mark(line: &Split<'_>) -> bool {
    line.cells.iter().any(|(_, text)| text.trim_ascii() == b"\"")
}

/// Returns whether a cell ends with an inch mark, as `Pipe 2"` and `3/4"` do.
fn ends_with_inch_mark(text: &[u8]) -> bool {
    let text = String::from_utf8_lossy(text);
    let is_measure = |text: &str| text.ends_with(char::is_numeric) && text.parse::<f64>().is_err();
    text.trim().strip_suffix('"').is_some_and(is_measure)
}

/// Returns whether two cells look like prices of one column.
fn are_prices(upper: &[u8], lower: &[u8], separator: u8) -> bool {
    let [upper, lower] = [upper, lower].map(Cell::from_bytes);
    match (amount_of(&upper), amount_of(&lower)) {
        // Sentences have whole numbers after commas.
        (Some(upper), Some(lower)) if separator == b',' && upper.places == 0 && lower.places > 0 => false,
        (Some(upper), Some(lower)) => upper.sign == lower.sign,
        (None, Some(_)) => upper.text.contains(char::is_alphabetic) && is_withheld(&upper),
        (_, None) => false,
    }
}
