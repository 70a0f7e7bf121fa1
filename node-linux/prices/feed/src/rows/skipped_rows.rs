//! Recognizes the rows that are not items: totals, titles of sections, and notes.

use symphony_feed::{
    cell::{Cell, Row},
    columns::{layout::Layout, roles::KEYS},
    rows::outcome::{SINGLE_CELL, TOTAL},
    values::money::{amount_of, has_amount, has_digit, is_withheld},
    vocabulary::{is_in, is_total, starts_as_total},
};
use symphony_model::feed::ColumnRole;

/// What a sentence between or below the items is called.
pub(crate) const NOTE: &str = "a note";

/// What a row is called that has neither a key nor a price.
pub(crate) const NO_PRODUCT: &str = "no product with a price";

/// The labels of sums that are also brands.
const BRANDS: &str = "total suma sum";

/// Returns what a row below the headings is, unless it is meant as an item or has a price that would be lost.
///
/// `footer` is the number of the first row that follows an empty row, below the last price.
pub(crate) fn skip_reason(layout: &Layout, footer: Option<u32>, row: &Row) -> Option<&'static str> {
    if row.is_record {
        return None;
    }

    let keys = || layout.key_cells(row);
    let has_key = keys().next().is_some();
    let has_price = layout.money_cells(row).next().is_some();
    // "Total Quartz" is an oil if the list knows products by their names, or if the row has more than a label.
    let labels = KEYS.map(|role| layout.cell(row, role));
    let is_label = matches!(labels, [Some(label), None, None] if starts_as_total(&label.text))
        && layout.roles.contains_key(&ColumnRole::Name);
    let lacks_key = row.cell(layout.key.first()).is_none();
    let own = row.filled().count();
    let headings = &layout.headings;
    let is_copy = |cell: &Cell| cell.is_merged;
    // A row with several facts about a product has lost its key.
    let facts = [ColumnRole::Gtin, ColumnRole::Name, ColumnRole::Availability, ColumnRole::Url];
    let facts = || facts.iter().filter(|role| layout.cell(row, **role).is_some()).count();
    let says_total =
        keys().any(|cell| is_total(&cell.text)) || (lacks_key && row.filled().any(|(_, it)| starts_as_total(&it.text)));
    if is_label || (says_total && !is_brand_called_total(layout, row)) {
        Some(TOTAL)
    } else if own == 1
        && !layout.money_cells(row).any(|(_, cell)| amount_of(cell).is_some())
        && (row.width < headings.row.width || !has_key || headings.row.filled().count() != 2)
    {
        Some(SINGLE_CELL)
    } else if is_note(layout, footer, row) {
        Some(NOTE)
    } else if has_key && keys().all(is_copy) && layout.money_cells(row).all(|(_, cell)| is_copy(cell)) {
        Some("more about the row above")
    } else if !has_price
        && ((!has_key && facts() < 2) || (headings.group.is_some() && labels.iter().all(Option::is_none)))
    {
        Some(NO_PRODUCT)
    } else {
        None
    }
}

/// Returns whether a row with a word such as "Total" also names a product.
fn is_brand_called_total(layout: &Layout, row: &Row) -> bool {
    let is_own = |cell: &Cell| !cell.is_merged && !starts_as_total(&cell.text);
    if let Some(number) = layout.cell(row, ColumnRole::Sku).or(layout.cell(row, ColumnRole::Gtin)) {
        return is_own(number);
    }

    // The label of a sum may stand beside a count, as in "12 items".
    let is_count = |cell: &Cell| cell.text.split(' ').next().is_some_and(|word| word.parse::<u32>().is_ok());
    let has_name = layout.cell(row, ColumnRole::Name).is_some_and(|cell| is_own(cell) && !is_count(cell));
    let has_model = layout.key.columns().skip(1).last().and_then(|column| row.cell(column)).is_some_and(is_own);
    let is_brand = |(column, cell): (usize, &Cell)| {
        let word = cell.text.split(' ').next().unwrap_or_default();
        is_in(BRANDS, &word.to_lowercase()) && layout.sample.counts(column).amounts == 0
    };
    (has_name || has_model) && row.filled().filter(|(_, cell)| starts_as_total(&cell.text)).all(is_brand)
}

/// Returns whether a row is a sentence that a separator has split, or a label with its value.
fn is_note(layout: &Layout, footer: Option<u32>, row: &Row) -> bool {
    let Some((column, first)) = row.filled().next() else { return false };
    let is_in_footer = footer.is_some_and(|footer| row.number >= footer);
    let words = first.text.split(' ').count();
    let has_digit = has_digit(first);
    let is_label = first.text.ends_with(':') || first.text.starts_with('*');
    let is_number_column =
        [ColumnRole::Sku, ColumnRole::Gtin].iter().any(|role| layout.roles.get(role) == Some(&column));
    if words > 2 && (1..layout.headings.row.cells.len()).contains(&row.width) && !has_amount(row) {
        return true;
    } else if !is_in_footer && (!is_number_column || (words == 1 && !is_label)) {
        return false;
    }

    let counts = layout.sample.counts(column);
    // A row with a price is itself in the sample. `own` allows for it, so that the row is compared with the others.
    let price = layout.money_cells(row).find_map(|(_, cell)| amount_of(cell));
    let own = usize::from(price.is_some());
    let is_prose = is_label || words > 2 || (words > 1 && !has_digit);
    let is_no_number = is_number_column && counts.filled > own && is_prose && counts.with_space <= own;
    if price.is_some() {
        return is_no_number && row.filled().count() == 2 && layout.roles.contains_key(&ColumnRole::Name);
    }

    let has_cents = row.filled().any(|(_, cell)| amount_of(cell).is_some_and(|it| it.places == 2 || it.sign.is_some()));
    let is_unlike_items =
        if is_number_column { !has_digit && counts.with_digit == counts.filled } else { is_label || words > 2 };
    let is_on_request = layout.money_cells(row).any(|(_, cell)| is_withheld(cell));
    let has_stock =
        !is_number_column && layout.cell(row, ColumnRole::Availability).is_some_and(|it| amount_of(it).is_some());
    !is_on_request
        && !has_stock
        && if is_in_footer { is_no_number || is_unlike_items } else { is_no_number && !has_cents }
}
