//! The checks of a line's form that every table needs. A [`crate::RowReader`] runs them among its own.

use super::outcome::NoItem;
use crate::{
    cell::{Cell, Row},
    columns::{
        layout::Layout,
        lines::{Line, Section},
    },
    values::money::amount_of,
};

/// Rejects a line that is damaged, or outside the table of items.
pub fn check_section(layout: &Layout, line: &Line<'_>) -> Result<(), NoItem> {
    let row = line.row;
    if let Some(fault) = row.fault {
        return Err(NoItem::bad_row(row, fault.to_owned(), true));
    }

    match line.section {
        Section::Headings => Err(NoItem::Skipped("the headings again")),
        Section::OtherTable { headings, may_be_item } => {
            let remedy = format!("give it the same ones, or read only that table with `heading_rows = [{headings}]`");
            let text = format!("it belongs to a table with other headings, in row {headings}: {remedy}");
            Err(NoItem::bad_row(row, text, may_be_item))
        }
        Section::Table if is_unsplit(layout, row) => {
            let text = "it is one cell: give it the separator of the other rows, and no quotes around it";
            Err(NoItem::bad_row(row, text.to_owned(), true))
        }
        Section::Table => Ok(()),
    }
}

/// Rejects a row of a text file that has too many cells.
pub fn check_surplus_cells(layout: &Layout, row: &Row) -> Result<(), NoItem> {
    let headings = layout.headings.row.width;
    let has_headings = !layout.headings.parts.is_empty();
    let fills_further_column = has_headings && row.width > 0 && row.cells.len() > headings;
    if row.width <= layout.width_max && !fills_further_column {
        return Ok(());
    }

    let expected = if has_headings {
        format!("there are {headings} headings")
    } else {
        format!("most rows have {}", layout.width_max)
    };
    let mut text = format!("it has {} cells, but {expected}: put cells that hold the separator in quotes", row.width);
    if has_headings && row.width == headings + 1 && !fills_further_column {
        text.push_str(", or set `trailing_separator = true` if the rows end with one");
    }
    // Without its line break, a row holds the next one.
    let is_key_lost = layout.key.columns().any(|column| column > 0) || row.width + 1 >= 2 * headings;
    Err(NoItem::bad_row(row, text, is_key_lost))
}

/// Returns whether a row of text is a single cell that holds a whole row.
fn is_unsplit(layout: &Layout, row: &Row) -> bool {
    let [cell] = row.cells.as_slice() else { return false };
    let columns = layout.headings.row.cells.len();
    let is_row = |separator: char| {
        let parts = cell.text.split(separator);
        parts.clone().count() >= columns.max(3)
            && !cell.text.contains(", ")
            && parts.map(Cell::from_text).any(|part| amount_of(&part).is_some())
    };
    row.width > 0 && [';', ',', '|'].into_iter().any(is_row)
}
