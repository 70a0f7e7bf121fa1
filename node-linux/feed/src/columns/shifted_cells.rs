//! Detects a row whose cells are in the wrong columns, as after a missing separator.
//!
//! The shape of each cell (text, whole number, money) is compared with the shapes in its column.

use std::collections::BTreeMap;

use super::{headings::Headings, lines::Line};
use crate::{
    cell::{Cell, Row},
    values::price::{amount_of, is_withheld},
};

/// The cost of a text among numbers, or of a number among texts. A number of another shape costs 1.
const CLASH: u32 = 3;

/// What a cell looks like. Each shape is a bit of a set.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Shape {
    Text = 1,
    Whole = 2,
    Cents = 4,
    Fraction = 8,
    Money = 16,
}

/// The shapes in the columns of a list.
#[derive(Debug, Default)]
pub(crate) struct Shapes {
    /// For each column, its shapes in the rows that fill the last column.
    in_full_rows: Vec<u8>,
    /// The same in those that leave it empty, but have all their separators.
    in_padded_rows: Vec<u8>,
    full_rows: usize,
    padded_rows: usize,
    /// Rows of text that end before the last heading.
    short_rows: usize,
    /// How many rows of text have each number of cells.
    widths: BTreeMap<usize, usize>,
    /// The cells that a row of text should have.
    width: usize,
}

impl Shapes {
    /// Notes a row with a price.
    pub(crate) fn add(&mut self, row: &Row, headings: &Headings) {
        let len = columns(headings);
        *self.widths.entry(row.width).or_default() += 1;
        let (shapes, count) = if row.cells.len() == len {
            (&mut self.in_full_rows, &mut self.full_rows)
        } else if row.width > 0 && row.width < len {
            return self.short_rows += 1;
        } else {
            (&mut self.in_padded_rows, &mut self.padded_rows)
        };
        *count += 1;
        shapes.resize(len, 0);
        for (shapes, cell) in shapes.iter_mut().zip(&row.cells) {
            *shapes |= shape(cell).map_or(0, |shape| shape as u8);
        }
    }

    /// Ends the sample.
    pub(crate) fn finish(&mut self, headings: &Headings) {
        let usual = self.widths.iter().max_by_key(|(_, rows)| **rows).map_or(0, |(width, _)| *width);
        self.width = usual.min(self.width_max(headings)).max(columns(headings));
    }

    /// Returns the most cells that a row of text may have. More mean that a separator within a cell has moved the
    /// others.
    pub(crate) fn width_max(&self, headings: &Headings) -> usize {
        if headings.parts.is_empty() {
            return self.widths.iter().rev().max_by_key(|(_, rows)| **rows).map_or(usize::MAX, |(width, _)| *width);
        }
        // Some programs end each row with a separator, but not the headings.
        let least = self.widths.first_key_value().map_or(headings.row.width + 1, |(width, _)| *width);
        headings.row.width.max(least)
    }

    /// Returns whether rows that end early are an exception. Some programs drop the empty cells at the end of each row.
    pub(crate) fn is_short_row_rare(&self) -> bool {
        let whole_rows = self.full_rows + self.padded_rows;
        whole_rows > 0 && (self.short_rows < 2 || 10 * self.short_rows < whole_rows)
    }

    /// Returns whether no row has a cell for each heading, so that a missing one cannot be placed.
    pub(crate) fn are_all_short(&self) -> bool {
        self.short_rows > 0 && self.full_rows + self.padded_rows == 0
    }

    /// Returns the problem of a line whose cells seem to be in the wrong columns. `price` is the column of the price.
    pub(crate) fn check(&self, line: &Line<'_>, price: usize) -> Option<String> {
        let Line { row, width_above, .. } = *line;
        let len = self.in_full_rows.len();
        if row.width > 0 && row.width < self.width {
            let problem = format!("it has {} cells, but other rows have {}", row.width, self.width);
            let is_rest = width_above > 1 && width_above + row.width == self.width + 1;
            if is_rest && (self.is_short_row_rare() || width_above <= price) {
                return Some(format!(
                    "{problem}: join it to the row above, or put the cell with the line break in quotes"
                ));
            }
            return self.lacks_cell(row, price).then(|| format!("{problem}: add the missing cell, or its separator"));
        }

        // A spreadsheet fills up a row whose cells have moved. Only a list without other gaps shows that.
        let is_exception = self.full_rows >= 2 && self.padded_rows <= 1 + self.full_rows / 20;
        if !is_exception || row.cells.len().abs_diff(len) != 1 {
            return None;
        }

        let misfit = |column, shape| match self.misfit(column, shape, false) {
            1 if shape == Shape::Whole
                || self.in_full_rows.get(column) != Some(&(Shape::Whole as u8))
                || column == price =>
            {
                0
            }
            cost => cost,
        };
        let shapes: Vec<_> = row.cells.iter().map(shape).collect();
        let cost = |column_of: &dyn Fn(usize) -> Option<usize>| -> u32 {
            let placed = shapes.iter().enumerate().filter_map(|(at, shape)| Some((column_of(at)?, (*shape)?)));
            placed.filter(|(column, _)| *column < len).map(|(column, shape)| misfit(column, shape)).sum()
        };
        let fits_moved = |gap: usize| {
            0 == cost(&|at| match (at < gap, shapes.len() < len) {
                (true, _) => Some(at),
                (false, true) => Some(at + 1),
                (false, false) => (at > gap).then(|| at - 1),
            })
        };
        (cost(&Some) > 0 && (0..=price).any(fits_moved))
            .then(|| "its cells seem to have moved by one column: put each below its heading".to_owned())
    }

    /// Returns whether a short row fits the columns at least as well with a gap inside as with one at its end.
    fn lacks_cell(&self, row: &Row, price: usize) -> bool {
        let is_rare = self.is_short_row_rare();
        if self.full_rows + self.padded_rows == 0 {
            return row.width <= price;
        } else if row.width <= price && is_rare {
            return true;
        }
        let shapes: Vec<_> = row.cells.iter().map(shape).collect();
        let cost = |at: usize, shape: &Option<Shape>| shape.map_or(0, |shape| self.misfit(at, shape, true));
        // How much better the cells from each place on fit further right.
        let missing = self.width - row.width;
        let mut gain = 0;
        shapes.iter().enumerate().rev().any(|(at, shape)| {
            gain += i64::from(cost(at, shape)) - i64::from(cost(at + missing, shape));
            gain > 0 || (gain == 0 && is_rare && at <= price)
        })
    }

    /// Returns how badly a shape fits a column; 0 if the column has it.
    fn misfit(&self, column: usize, shape: Shape, in_all_rows: bool) -> u32 {
        let in_column = |shapes: &[u8]| shapes.get(column).copied().unwrap_or_default();
        let shapes = in_column(&self.in_full_rows) | if in_all_rows { in_column(&self.in_padded_rows) } else { 0 };
        match shapes {
            _ if shapes & shape as u8 != 0 => 0,
            0 => 2 * u32::from(in_all_rows),
            _ if shape == Shape::Text || shapes == Shape::Text as u8 => CLASH,
            _ => 1,
        }
    }
}

/// Returns the number of columns up to the last heading.
fn columns(headings: &Headings) -> usize {
    if headings.parts.is_empty() { headings.width } else { headings.row.cells.len() }
}

fn shape(cell: &Cell) -> Option<Shape> {
    Some(match amount_of(cell) {
        None if is_withheld(cell) => return None,
        None => Shape::Text,
        Some(written) if written.sign.is_some() => Shape::Money,
        Some(written) if written.places == 0 => Shape::Whole,
        Some(written) if written.places == 2 && !cell.is_number => Shape::Cents,
        Some(_) => Shape::Fraction,
    })
}
