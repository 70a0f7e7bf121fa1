//! Detects a row whose price is in the wrong column, as after a missing separator.
//!
//! A sample of the list tells which shapes each column has: text, whole numbers, money. A row that is too short or too long
//! is then tried in other positions. The examples in this file belong to this list:
//!
//! ```text
//! SKU;Name;Price;Stock
//! A1;Saw;12.50;7
//! A2;Ladder;89.00;3
//! ```

use symphony_feed::{
    cell::Row,
    columns::{
        lines::Line,
        shapes::{Shape, ShapeSet, Shapes, is_shorter_than, may_have_split_amount},
    },
};

/// Fewest full rows that show the shapes of the columns.
const FULL_ROWS_MIN: usize = 2;

/// An empty last cell is an exception in one row, and in one more for this many full rows.
const FULL_ROWS_PER_PADDED_ROW: usize = 20;

/// Returns the problem of a line whose cells seem to be in the wrong columns.
pub(crate) fn check(shapes: &Shapes, line: &Line<'_>, price_column: usize) -> Option<String> {
    let row = line.row;
    if shapes.refuses_split_amounts && may_have_split_amount(row, price_column) {
        let problem = "a comma may have split its price: put the price in quotes, or give every row all its separators";
        return Some(problem.to_owned());
    }
    if !is_shorter_than(row, shapes.width) {
        let problem = "its cells seem to have moved by one column: put each below its heading";
        return has_moved_by_one(shapes, row, price_column).then(|| problem.to_owned());
    }

    let remedy = if continues_row_above(shapes, line, price_column) {
        "join it to the row above, or put the cell with the line break in quotes"
    } else if lacks_inner_cell(shapes, row, price_column) {
        "add the missing cell, or its separator"
    } else {
        return None;
    };
    Some(format!("it has {} cells, but other rows have {}: {remedy}", row.width, shapes.width))
}

/// Returns whether a line break within a cell has split a row, as into `A3;Vice,` and `small;45.00;2`.
fn continues_row_above(shapes: &Shapes, line: &Line<'_>, price_column: usize) -> bool {
    // Both parts count the split cell. A single cell above is a title.
    let completes_it = line.width_above > 1 && line.width_above + line.row.width == shapes.width + 1;
    let has_price_above = line.width_above > price_column;
    completes_it && (shapes.is_short_row_rare() || !has_price_above)
}

/// Returns whether a short row lacks a cell before its end. `A3;45.00;2` lacks its name, so that its stock would be
/// read as the price. `A3;Vice;45.00` only lacks its last cell.
fn lacks_inner_cell(shapes: &Shapes, row: &Row, price_column: usize) -> bool {
    let ends_before_price = row.width <= price_column;
    if shapes.complete_rows() == 0 {
        // The shapes of the columns are unknown.
        return ends_before_price;
    }
    let is_rare = shapes.is_short_row_rare();
    if ends_before_price && is_rare {
        return true;
    }

    // Try a gap before each cell, from the last to the first. The cells after the gap belong further right.
    let missing_cells = shapes.width - row.width;
    let mut cost_in_place = 0;
    let mut cost_after_gap = 0;
    for (column, cell) in row.cells.iter().enumerate().rev() {
        if let Some(shape) = Shape::from_cell(cell) {
            cost_in_place += fit(&shapes.in_complete_rows, column, shape).cost();
            cost_after_gap += fit(&shapes.in_complete_rows, column + missing_cells, shape).cost();
        }
        if cost_after_gap < cost_in_place {
            return true;
        }
        // Where price and stock are whole numbers, the 45 of `A3;Vice;45` may be either.
        if cost_after_gap == cost_in_place && is_rare && column <= price_column {
            return true;
        }
    }
    false
}

/// Returns whether a row fits the columns only with one cell more or less, up to its price. A spreadsheet pads a row
/// that has lost a cell, so `A3;45.00;2;` has all its separators.
fn has_moved_by_one(shapes: &Shapes, row: &Row, price_column: usize) -> bool {
    let columns = shapes.in_full_rows.len();
    let is_padding_rare =
        shapes.full_rows >= FULL_ROWS_MIN && shapes.padded_rows <= 1 + shapes.full_rows / FULL_ROWS_PER_PADDED_ROW;
    if !is_padding_rare || row.cells.len().abs_diff(columns) != 1 {
        return false;
    }

    let own: Vec<_> = row.cells.iter().map(Shape::from_cell).collect();
    if fits_full_rows(shapes, &own, price_column) {
        return false;
    }
    (0..own.len()).take_while(|column| *column <= price_column).any(|column| {
        let mut repaired = own.clone();
        if own.len() < columns {
            repaired.insert(column, None);
        } else {
            repaired.remove(column);
        }
        fits_full_rows(shapes, &repaired, price_column)
    })
}

/// Returns whether cells with these shapes could be a row of the list.
fn fits_full_rows(shapes: &Shapes, own: &[Option<Shape>], price_column: usize) -> bool {
    own.iter().enumerate().all(|(column, shape)| {
        let Some(shape) = *shape else { return true };
        match fit(&shapes.in_full_rows, column, shape) {
            Fit::Usual | Fit::EmptyColumn => true,
            Fit::Clash => false,
            // Amounts are written in many ways, but 45.00 is no stock.
            Fit::OtherNumber => {
                let holds_counts = shapes.in_full_rows.get(column).is_some_and(|it| it.has_only(Shape::Whole));
                column == price_column || !holds_counts
            }
        }
    })
}

/// How well a cell fits a column.
#[derive(Clone, Copy)]
enum Fit {
    /// The column has this shape: `45.00` as a price.
    Usual,
    /// The column has other numbers: `45` as a price.
    OtherNumber,
    /// The sample has nothing in the column.
    EmptyColumn,
    /// A text is among numbers, or a number among texts: `45.00` as a name.
    Clash,
}

impl Fit {
    /// Returns the penalty by which two positions of a row's cells are compared.
    fn cost(self) -> u32 {
        match self {
            Self::Usual => 0,
            Self::OtherNumber => 1,
            Self::EmptyColumn => 2,
            Self::Clash => 3,
        }
    }
}

fn fit(columns: &[ShapeSet], column: usize, shape: Shape) -> Fit {
    let known = columns.get(column).copied().unwrap_or_default();
    if known.has(shape) {
        Fit::Usual
    } else if known.is_empty() {
        Fit::EmptyColumn
    } else if shape == Shape::Text || known.has_only(Shape::Text) {
        Fit::Clash
    } else {
        Fit::OtherNumber
    }
}
