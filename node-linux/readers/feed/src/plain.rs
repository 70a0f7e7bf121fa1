//! Reads a plain table: each row with a key is an item, and each cell is stored as the file shows it.

use symphony_extract::known_fields;
use symphony_model::{
    feed::{ColumnRole, FeedSettings},
    lists::outline::ListOutline,
};

use crate::{
    cell::{Cell, CellProblem, Row},
    columns::{layout::Layout, lines::Line, survey::SheetSurvey},
    refusal::Refusal,
    remarks::Doubt,
    rows::{
        article::{Article, Field},
        checks,
        outcome::{NoItem, SINGLE_CELL, TOTAL},
        stock,
    },
    table_reader::{RowReader, SheetPlan, TableReader},
    values::{identifier::gtin, money::has_digit},
    vocabulary::starts_as_total,
};

/// No application: every table is a plain one.
pub struct PlainTables;

impl TableReader for PlainTables {
    fn claims(&self, _settings: &FeedSettings) -> bool {
        false
    }

    fn plan(&self, mut sheet: SheetSurvey<'_>) -> Result<SheetPlan, Refusal> {
        sheet.choose_columns();
        let numbers = sheet.scan(|layout, line| line.is_in_table() && skip_reason(layout, line.row).is_none())?;
        sheet.finish(numbers, &[]);

        let reading = sheet.layout.reading();
        Ok(SheetPlan { layout: sheet.layout, reader: Box::new(PlainRows), reading, outline: ListOutline::default() })
    }
}

struct PlainRows;

impl RowReader for PlainRows {
    fn screen(&self, layout: &Layout, line: &Line<'_>) -> Result<(), NoItem> {
        checks::check_section(layout, line)?;
        if let Some(what) = skip_reason(layout, line.row) {
            return Err(NoItem::Skipped(what));
        }
        checks::check_surplus_cells(layout, line.row)?;
        check_missing_cells(layout, line.row)
    }

    fn read_fields<'r>(&self, layout: &Layout, row: &'r Row, article: &mut Article<'r>) -> Result<(), CellProblem> {
        match layout.cell(row, ColumnRole::Sku) {
            Some(cell) if cell.lacks_result => article.doubts.push(Doubt::DAMAGED_SKU),
            Some(cell) => article.fields.insert("sku", Field::Text(cell.shown().into())),
            None => {}
        }
        match layout.cell(row, ColumnRole::Gtin) {
            Some(cell) if cell.lacks_result => article.doubts.push(Doubt::DAMAGED_GTIN),
            Some(cell) => {
                let text = valid_gtin(cell).map_or(cell.shown().into(), Into::into);
                article.fields.insert("gtin", Field::Text(text));
            }
            None => {}
        }
        stock::read(layout, row, &mut article.fields, |_, _| None)
    }
}

/// Returns what a row is that is not meant as an item: a line of words without any separator, or a total without a key.
fn skip_reason(layout: &Layout, row: &Row) -> Option<&'static str> {
    if row.is_record {
        return None;
    }

    let lacks_key = layout.key.columns_in(row).all(|column| row.cell(column).is_none());
    let lacks_separators = row.width == 1 && layout.headings.row.width > 1;
    if (lacks_key || lacks_separators) && row.filled().count() == 1 && !row.cells.iter().any(has_digit) {
        return Some(SINGLE_CELL);
    }
    (lacks_key && row.filled().any(|(_, cell)| starts_as_total(&cell.text))).then_some(TOTAL)
}

/// Rejects a short row among complete ones. Nothing shows which of its cells is missing.
fn check_missing_cells(layout: &Layout, row: &Row) -> Result<(), NoItem> {
    let headings = &layout.headings.row;
    if (1..headings.cells.len()).contains(&row.width) && layout.sample.shapes.is_short_row_rare() {
        let text =
            format!("it has {} cells, but there are {} headings: add the missing ones", row.width, headings.width);
        return Err(NoItem::bad_row(row, text, true));
    }
    Ok(())
}

/// Returns the digits of a cell, if they are a GTIN with the right check digit.
fn valid_gtin(cell: &Cell) -> Option<String> {
    gtin(cell).ok().flatten().filter(|number| known_fields::gtin(number).is_some())
}
