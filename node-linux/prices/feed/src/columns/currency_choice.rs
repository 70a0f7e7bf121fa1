//! Finds a column of currencies by its cells, if no heading or setting names one.
//!
//! A column is taken if it is the only one in which at least 9 of 10 filled cells name a currency, and the prices state
//! none themselves. A column whose heading ties the currency to something other than the price does not count.

use symphony_feed::{
    columns::{headings::Headings, inference, key::Roles, sample::Sample},
    remarks::Remarks,
    vocabulary::compact,
};
use symphony_model::feed::{ColumnRole, FeedSettings};

use super::price_choice::PriceChoice;
use crate::vocabulary::qualifies_currency;

/// Puts the column into `roles` if it clearly belongs to the price. Otherwise, returns the columns that may.
pub(super) fn choose(
    headings: &Headings,
    sample: &Sample,
    settings: &FeedSettings,
    price: &PriceChoice,
    roles: &mut Roles,
    remarks: &mut Remarks,
) -> Vec<usize> {
    if roles.contains_key(&ColumnRole::Currency) || settings.columns.contains_key(&ColumnRole::Currency) {
        return Vec::new();
    }

    // A column that is empty in the sample may name a currency further down.
    let may_have_currencies = |column: &usize| {
        let counts = sample.counts(*column);
        2 * counts.currencies >= counts.filled && !roles.values().any(|taken| taken == column)
    };
    let possible: Vec<_> = headings.columns().filter(may_have_currencies).collect();

    let price_heading = compact(headings.text(price.column));
    let is_about_price = |column: &usize| {
        let heading = headings.text(*column);
        let counts = sample.counts(*column);
        // Among other words, "NOK" is a make and "EUR" a pallet.
        let is_pure = counts.currencies > 0 && 10 * counts.currencies >= 9 * counts.filled;
        is_pure && (!qualifies_currency(heading) || compact(heading).starts_with(&price_heading))
    };
    let fitting: Vec<_> = possible.iter().copied().filter(is_about_price).collect();
    let is_stated = price.sign.is_some() || sample.counts(price.column).with_currency > 0;
    match fitting.as_slice() {
        [column] if !is_stated => {
            roles.insert(ColumnRole::Currency, *column);
            remarks.note(inference::describe(headings, ColumnRole::Currency, *column, "its values alone"));
            Vec::new()
        }
        _ => possible,
    }
}
