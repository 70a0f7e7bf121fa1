//! Chooses the columns with the availability and the number in stock.
//!
//! A quantity beside a total, or one that is always empty or 0, belongs to an order form and is no stock. Neither is
//! that in the lines of orders.

use symphony_model::feed::{ColumnRole, FeedMemory, FeedSettings};

use super::{
    dates::names_availability,
    headings::Headings,
    key::{Key, Roles},
    roles::{self, role_of},
    sample::Sample,
};
use crate::{
    remarks::Remarks,
    values::stock::is_question,
    vocabulary::{ORDER, ORDER_VALUE, QUANTITY, SHOP, TOTALS},
};

/// Puts the column of the availability into `roles`, and that of the count if there are both.
pub(crate) fn choose(
    headings: &Headings,
    sample: &Sample,
    settings: &FeedSettings,
    memory: &FeedMemory,
    key: &Key,
    roles: &mut Roles,
    remarks: &mut Remarks,
) {
    let mut all = headings.candidates.for_role(ColumnRole::Availability).to_vec();
    all.retain(|column| !roles.values().any(|taken| taken == column));
    let is_set = settings.columns.contains_key(&ColumnRole::Availability);
    let quantities: Vec<_> = roles::find_all(&headings.row, QUANTITY).collect();
    let is_flag = |column: &usize| {
        let counts = sample.counts(*column);
        let days = if names_availability(headings.text(*column)) { counts.serial_days } else { 0 };
        !quantities.contains(column) && counts.filled > 0 && counts.amounts == counts.zeros + counts.ones + days
    };
    // A column of counts may hold only 0 and 1 by chance, so the heading decides between two.
    let flag = all.iter().copied().filter(is_flag).min_by_key(|column| {
        (!is_question(headings.text(*column)), sample.counts(*column).amounts == sample.counts(*column).filled)
    });
    let is_count = |column: &usize| {
        Some(*column) != flag && 2 * sample.counts(*column).with_digit >= sample.counts(*column).filled
    };
    let has_order_lines = has_order_lines(headings, key, roles);
    let is_ordered = |column: &usize| {
        let was_stock = match memory {
            FeedMemory::Reading(last) => last.headings.values().any(|heading| heading == headings.text(*column)),
            FeedMemory::New | FeedMemory::Items => false,
        };
        let counts = sample.counts(*column);
        let is_unused = counts.filled == counts.zeros && sample.rows > 0 && !settings.changes_only && !was_stock;
        let has_sum = [TOTALS, ORDER_VALUE].iter().any(|list| roles::find(&headings.row, list).is_some());
        let is_of_form = quantities.contains(column) && (has_sum || (is_unused && flag.is_none()));
        // A feed keeps the field `stock` that it has, because rules and programs may read it.
        let may_have_stock = was_stock || *memory == FeedMemory::Items;
        let is_vague = quantities.contains(column) || role_of(headings.text(*column)).is_none();
        !is_set && (is_of_form || (has_order_lines && is_vague && !may_have_stock))
    };
    let (ordered, all): (Vec<_>, Vec<_>) = all.iter().copied().partition(is_ordered);
    let count = all.iter().copied().filter(is_count).min_by_key(|column| sample.counts(*column).filled == 0);
    let best = if is_set { all.first().copied() } else { flag.or(count).or(all.first().copied()) };
    let set_count = headings.candidates.for_role(ColumnRole::Stock).first().copied();
    let count = if settings.columns.contains_key(&ColumnRole::Stock) { set_count } else { count };
    roles.extend(best.or(count).map(|column| (ColumnRole::Availability, column)));
    roles.extend(count.filter(|count| best.is_some_and(|best| best != *count)).map(|it| (ColumnRole::Stock, it)));
    if let Some(column) =
        best.filter(|it| !is_set && quantities.contains(it) && roles::find(&headings.row, SHOP).is_none())
    {
        let name = headings.name_of(column);
        remarks.note(format!("column {name} is read as the stock; `columns.availability = \"\"` makes it a text"));
    }

    if let Some(column) = ordered.first().filter(|_| best.is_none()) {
        let name = headings.name_of(*column);
        let setting = headings.setting(*column);
        remarks.note(format!(
            "column {name} seems to be for an order; `columns.availability = {setting:?}` makes it the stock"
        ));
    }
}

/// Returns whether the rows are lines of orders or invoices.
fn has_order_lines(headings: &Headings, key: &Key, roles: &Roles) -> bool {
    roles::find_all(&headings.row, ORDER).any(|column| {
        let is_in_key = key.columns().any(|it| it == column);
        if roles.get(&ColumnRole::Sku) == Some(&column) && key.columns().count() == 1 {
            // A supplier's "order number" is the article's, unless another column has that.
            let mut articles = headings.row.filled().filter(|(_, cell)| role_of(&cell.text) == Some(ColumnRole::Sku));
            return headings.is_without_price && articles.any(|(other, _)| other != column);
        }
        // A price list may name its customer, or have an empty column to order in.
        headings.is_without_price || (is_in_key && roles.get(&ColumnRole::Sku) != Some(&column))
    })
}
