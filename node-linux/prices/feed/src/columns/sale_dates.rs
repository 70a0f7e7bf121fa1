//! Finds the columns that say when a sale price holds.

use symphony_feed::{
    cell::Row,
    columns::{
        dates::{self, DateColumn, Validity},
        layout::Layout,
    },
    remarks::Remarks,
    values::date::Calendar,
    vocabulary::words::words,
};

use super::price_choice::PriceChoice;
use crate::vocabulary::sentence::is_about_sale;

/// The columns with the dates of a sale.
pub(crate) struct SaleDates {
    /// The column of the price that the dates are about.
    pub(crate) price: Option<usize>,
    columns: Vec<DateColumn>,
}

impl SaleDates {
    pub(super) fn find(Layout { headings, sample, .. }: &Layout, choice: &PriceChoice, remarks: &mut Remarks) -> Self {
        // A list of offers has no other price.
        let only_sale = Some(choice.column).filter(|column| is_about_sale(&words(headings.text(*column))));
        let mut found = Self { price: choice.sale.or(only_sale), columns: Vec::new() };
        let Some(price) = found.price else { return found };

        for dates in dates::find(headings, sample).into_iter().filter(|dates| dates.column != price) {
            let words = words(headings.text(dates.column));
            // A plain "Valid until" is about the sale if its column follows the sale price or a date of the sale, or if it
            // has no more filled cells than the sale price.
            let previous = found.columns.last().map_or(price, |it| it.column);
            let goes_with_price =
                dates.column == previous + 1 || sample.counts(dates.column).filled <= sample.counts(price).filled;
            let limits_sale = if choice.sale.is_some() {
                is_about_sale(&words) || (dates::names_only_period(&words) && dates.bound.is_some() && goes_with_price)
            } else {
                is_about_sale(&words) && dates.bound.is_some()
            };
            if limits_sale {
                found.columns.push(dates);
            }
        }

        let filled = found.columns.iter().filter(|dates| sample.counts(dates.column).filled > 0);
        let names: Vec<_> = filled.map(|dates| headings.name_of(dates.column)).collect();
        if !names.is_empty() {
            remarks.note(format!("a sale price counts only within the dates in column {}", names.join(" and ")));
        }
        found
    }

    /// Returns whether a column has the sale price or its dates.
    pub(super) fn contains(&self, column: usize) -> bool {
        self.price == Some(column) || self.columns.iter().any(|dates| dates.column == column)
    }

    /// Returns whether the sale price of a row holds today.
    pub(crate) fn validity(&self, row: &Row, calendar: &Calendar) -> Validity {
        self.columns.iter().map(|dates| dates.validity(row, calendar)).max().unwrap_or(Validity::Holds)
    }
}
