//! Finds the row of headings in a table whose headings are not known as a whole.
//!
//! 1. An *item row* has at least two cells, one of them an amount. The *usual width* is the median number of their
//!    cells. The *first item* is the first item row of at least that width.
//! 2. That row is the headings after all, if it has a known heading and is unlike the other item rows, as `Name | 2027`
//!    is above `Kettle | 29.90`.
//! 3. Otherwise the headings are a row above it that has no amount, but a cell above one of its amounts. The widest
//!    wins, up to the usual width, and then the one with most words that hint at a role.
//! 4. Without such a row, the table has no headings. It then needs at least three item rows, and a first item that is
//!    like the others.

use crate::{
    cell::Row,
    columns::roles::role_of,
    values::money::{amount_of, has_amount, has_digit, is_withheld},
    vocabulary::hint::Hint,
};

/// Fewest rows from which a table without headings is read.
const BARE_ROWS_MIN: usize = 3;

/// How a table starts.
pub(crate) enum TableStart<'r> {
    Headings(&'r Row),
    Items,
}

/// Returns none if the rows are no table with amounts, or if its first row may be either.
pub(crate) fn find(rows: &[Row]) -> Option<TableStart<'_>> {
    let width = |row: &Row| row.filled().count();
    let items: Vec<_> = rows.iter().filter(|row| width(row) > 1 && has_amount(row)).collect();
    let mut widths: Vec<_> = items.iter().map(|row| width(row)).collect();
    widths.sort_unstable();
    let usual_width = *widths.get(widths.len() / 2)?;
    let first_item = *items.iter().find(|row| width(row) >= usual_width)?;

    // A heading may be a number, such as a year.
    if first_item.filled().any(|(_, cell)| role_of(&cell.text).is_some()) && !is_like_others(first_item, &items) {
        return Some(TableStart::Headings(first_item));
    }

    let hints = |row: &Row| row.filled().filter(|(_, cell)| Hint::from_heading(&cell.text).names_role()).count();
    let covers_amounts = |row: &Row| {
        let mut amounts = first_item.filled().filter(|(_, cell)| amount_of(cell).is_some());
        amounts.any(|(column, _)| row.cell(column).is_some_and(|cell| !is_withheld(cell)))
    };
    let above = rows.iter().take_while(|row| row.number < first_item.number);
    let possible = above.filter(|row| width(row) > 1 && !has_amount(row) && covers_amounts(row));
    match possible.max_by_key(|row| (width(row).min(usual_width), hints(row))) {
        Some(row) => Some(TableStart::Headings(row)),
        None => (items.len() >= BARE_ROWS_MIN && is_like_others(first_item, &items)).then_some(TableStart::Items),
    }
}

/// Returns whether a row has digits and decimal places wherever all other `items` have them.
fn is_like_others(row: &Row, items: &[&Row]) -> bool {
    let has_places = |cell| amount_of(cell).is_some_and(|it| it.places > 0);
    row.filled().all(|(column, cell)| {
        let others = || items.iter().filter(|other| other.number != row.number).map(|other| other.cell(column));
        (has_digit(cell) || !others().all(|other| other.is_some_and(has_digit)))
            && (has_places(cell) || !others().all(|other| other.is_some_and(has_places)))
    })
}
