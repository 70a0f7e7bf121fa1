//! Chooses the columns with the availability and the number in stock.
//!
//! The candidates are the columns whose headings speak of stock or of a quantity. A column that the settings name wins.
//! Otherwise there are three steps:
//!
//! 1. Drop the quantities that are *ordered*, and not in stock. One that stands beside a total, or is always empty or 0,
//!    belongs to an order form. In a table of order lines, a quantity is what a customer has bought.
//! 2. Find the *flag*, a column that only says yes or no, and the *count*, in which at least half of the cells have a digit.
//! 3. The availability is the flag, or else the count, or else the first candidate. A count beside a flag is the stock.
//!
//! | columns and their cells | availability | stock |
//! |---|---|---|
//! | "In stock?" (1, 0, 1) and "Stock" (12, 0, 3) | "In stock?" | "Stock" |
//! | "Stock" (12, 0, 3) | "Stock" | |
//! | "Qty" (2, 1, 5) and "Total" | | |

use symphony_model::feed::{ColumnRole, FeedSettings};
use symphony_model::lists::FeedMemory;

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
    let mut candidates = headings.candidates.for_role(ColumnRole::Availability).to_vec();
    candidates.retain(|column| !roles.values().any(|taken| taken == column));
    let is_set = settings.columns.contains_key(&ColumnRole::Availability);
    let quantities: Vec<_> = roles::find_all(&headings.row, QUANTITY).collect();
    let flag = find_flag(headings, sample, candidates.iter().copied().filter(|column| !quantities.contains(column)));

    let has_sum = [TOTALS, ORDER_VALUE].iter().any(|list| roles::find(&headings.row, list).is_some());
    let has_order_lines = has_order_lines(headings, key, roles);
    let is_ordered = |column: &usize| {
        let was_stock = match memory {
            FeedMemory::Reading(last) => last.headings.values().any(|heading| heading == headings.text(*column)),
            FeedMemory::New | FeedMemory::Items => false,
        };
        let counts = sample.counts(*column);
        let is_unused = counts.filled == counts.zeros && sample.rows > 0 && !settings.changes_only && !was_stock;
        let is_of_form = quantities.contains(column) && (has_sum || (is_unused && flag.is_none()));

        // A feed keeps the field `stock` that it has, because rules and programs may read it.
        let may_have_stock = was_stock || *memory == FeedMemory::Items;
        let is_vague = quantities.contains(column) || role_of(headings.text(*column)).is_none();
        !is_set && (is_of_form || (has_order_lines && is_vague && !may_have_stock))
    };
    let (ordered, candidates): (Vec<_>, Vec<_>) = candidates.into_iter().partition(is_ordered);

    let found_count = find_count(sample, candidates.iter().copied().filter(|column| Some(*column) != flag));
    let first = candidates.first().copied();
    let best = if is_set { first } else { flag.or(found_count).or(first) };
    let set_count = headings.candidates.for_role(ColumnRole::Stock).first().copied();
    let count = if settings.columns.contains_key(&ColumnRole::Stock) { set_count } else { found_count };

    roles.extend(best.or(count).map(|column| (ColumnRole::Availability, column)));
    if let (Some(best), Some(count)) = (best, count)
        && best != count
    {
        roles.insert(ColumnRole::Stock, count);
    }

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

/// Returns the column that only says yes or no: in words, or with 1 and 0.
fn find_flag(headings: &Headings, sample: &Sample, columns: impl Iterator<Item = usize>) -> Option<usize> {
    let is_flag = |column: &usize| {
        let counts = sample.counts(*column);
        // Under a heading such as "Available from", a spreadsheet's date is a number too, but no count.
        let dates = if names_availability(headings.text(*column)) { counts.serial_days } else { 0 };
        counts.filled > 0 && counts.amounts == counts.zeros + counts.ones + dates
    };

    // A column of counts may hold only 0 and 1 by chance. So a question as heading comes first, and then a column with words.
    columns.filter(is_flag).min_by_key(|column| {
        let counts = sample.counts(*column);
        let lacks_question = !is_question(headings.text(*column));
        let lacks_words = counts.amounts == counts.filled;
        (lacks_question, lacks_words)
    })
}

/// Returns the first column in which at least half of the filled cells have a digit. An empty column comes last.
fn find_count(sample: &Sample, columns: impl Iterator<Item = usize>) -> Option<usize> {
    let has_numbers = |column: &usize| 2 * sample.counts(*column).with_digit >= sample.counts(*column).filled;
    columns.filter(has_numbers).min_by_key(|column| sample.counts(*column).filled == 0)
}

/// Returns whether the rows are lines of orders or invoices.
fn has_order_lines(headings: &Headings, key: &Key, roles: &Roles) -> bool {
    roles::find_all(&headings.row, ORDER).any(|column| {
        let is_in_key = key.columns().any(|it| it == column);
        if roles.get(&ColumnRole::Sku) == Some(&column) && key.columns().count() == 1 {
            // A supplier's "order number" is the article's, unless another column has that.
            let mut articles = headings.row.filled().filter(|(_, cell)| role_of(&cell.text) == Some(ColumnRole::Sku));
            return headings.is_plain && articles.any(|(other, _)| other != column);
        }
        // A price list may name its customer, or have an empty column to order in.
        headings.is_plain || (is_in_key && roles.get(&ColumnRole::Sku) != Some(&column))
    })
}
