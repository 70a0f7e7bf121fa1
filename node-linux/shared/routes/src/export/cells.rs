//! Helpers for the rows and cells of a list.

use std::io;

use symphony_model::table::Cell;

/// Returns the rows of some batches, and the error of each batch that has failed.
pub fn rows_of<T>(batches: impl Iterator<Item = io::Result<Vec<T>>>) -> impl Iterator<Item = io::Result<T>> {
    batches.flat_map(|batch| match batch {
        Ok(rows) => rows.into_iter().map(Ok).collect(),
        Err(error) => vec![Err(error)],
    })
}

/// Splits a list of headings.
pub fn words(text: &str) -> Vec<&str> {
    text.split(' ').collect()
}

/// Returns a cell with a text, or an empty one.
pub fn text(text: Option<impl Into<String>>) -> Cell {
    text.map_or(Cell::Empty, Cell::text)
}

/// Returns a cell with a number.
pub fn number(number: impl ToString) -> Cell {
    Cell::Number(number.to_string())
}

/// Returns a cell with a time, or an empty one.
pub fn time(at_ms: Option<i64>) -> Cell {
    at_ms.map_or(Cell::Empty, Cell::Time)
}

/// Returns a cell with a percentage, or an empty one.
pub fn percent(hundredths: Option<i64>) -> Cell {
    hundredths.map_or(Cell::Empty, |hundredths| number(hundredths as f64 / 100.0))
}
