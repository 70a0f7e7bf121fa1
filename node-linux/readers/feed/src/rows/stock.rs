//! Reads the fields `availability` and `stock` of a row.

use serde_json::Value;
use symphony_model::{feed::ColumnRole, stock::Stock};

use super::article::{Field, Fields};
use crate::{
    cell::{Cell, CellProblem, NOT_COMPUTED, Row},
    columns::{dates::Validity, layout::Layout},
    values::stock::{self, DecimalSeparators, ParsedStock},
};

/// The field for the number in stock.
pub(crate) const STOCK_FIELD: &str = "stock";

/// Adds the stock of a row to its `fields`. `reword` gets each cell with its column, and may return one that says more clearly
/// what is meant.
pub fn read(
    layout: &Layout,
    row: &Row,
    fields: &mut Fields<'_>,
    reword: impl Fn(usize, &Cell) -> Option<Cell>,
) -> Result<(), CellProblem> {
    // The availability, which may be a flag such as "no", is read last, because it overrules what the count says.
    for role in [ColumnRole::Stock, ColumnRole::Availability] {
        let Some((column, cell)) = layout.cell_with_column(row, role) else { continue };
        if cell.lacks_result {
            return Err(CellProblem { column, text: NOT_COMPUTED.to_owned() });
        }

        let meant = cell.formatted.as_deref().map(Cell::from_text).or_else(|| reword(column, cell));
        let cell = meant.as_ref().unwrap_or(cell);
        let ParsedStock { stock, mut detail } = parse(layout, row, cell);
        if let Some(stock) = stock {
            fields.insert("availability", Field::Text(stock.name().into()));
        }

        let is_flag = role == ColumnRole::Availability && layout.has_flag();
        // A plain table loses no cell. That of a flag is in a field of its own.
        if layout.headings.is_plain && !is_flag {
            detail.get_or_insert_with(|| cell.text.as_str().into());
        }
        let is_count_given = role == ColumnRole::Availability && layout.cell(row, ColumnRole::Stock).is_some();
        let is_informative = |it: &Value| !(is_count_given || (is_flag && matches!(it.as_i64(), Some(0 | 1))));
        if let Some(detail) = detail.filter(is_informative) {
            fields.insert(STOCK_FIELD, Field::Other(detail));
        }
    }
    Ok(())
}

/// Returns what a cell says. Goods that its row offers only from a later day are a preorder.
fn parse(layout: &Layout, row: &Row, cell: &Cell) -> ParsedStock {
    let read = || {
        let column = layout.numbers.0.get(STOCK_FIELD).and_then(|column| column.decimal);
        stock::read_on(cell, DecimalSeparators { prices: layout.separator, column }, &layout.calendar)
    };
    // A number cell may mean something else than a text with the same digits.
    let mut parsed = if cell.is_number { read() } else { layout.stocks.get(&cell.text, read) };

    let is_later = || layout.available_from.iter().any(|it| it.validity(row, &layout.calendar) == Validity::Outside);
    if parsed.stock == Some(Stock::InStock) && is_later() {
        parsed.stock = Some(Stock::Preorder);
    }
    parsed
}
