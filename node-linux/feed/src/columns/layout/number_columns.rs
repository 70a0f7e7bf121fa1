//! Finds the columns of a list that hold numbers, apart from the price.

use symphony_model::{feed::ColumnRole, number::NumberColumns};

use super::{Context, Layout};
use crate::{
    cell::Row,
    columns::roles::{self, role_of},
    rows::parse::STOCK_FIELD,
    values::number::{Hints, NumberStatistics},
    vocabulary::CODES,
};

/// The notations in the rows of a list.
#[derive(Default)]
pub(super) struct NumberSurvey {
    columns: Vec<NumberStatistics>,
    /// The cells that become the field of the stock, which two columns may share.
    stock: NumberStatistics,
}

impl NumberSurvey {
    pub(super) fn add(&mut self, layout: &Layout, row: &Row) {
        self.columns.resize_with(self.columns.len().max(row.cells.len()), NumberStatistics::default);
        for (statistics, cell) in self.columns.iter_mut().zip(&row.cells) {
            statistics.add(cell);
        }

        let stock = layout.cell(row, ColumnRole::Stock).or_else(|| layout.cell(row, ColumnRole::Availability));
        if let Some(cell) = stock {
            self.stock.add_stock(cell);
        }
    }

    /// Decides how the columns are read, once the `layout` has its fields and the notation of its prices.
    pub(super) fn finish(self, layout: &Layout, Context { settings, memory, .. }: Context<'_>) -> NumberColumns {
        let setting = settings.separator();
        let prices = layout.prices.separator();
        // If the prices have changed their separator, so may all other columns.
        let is_same_notation =
            |last: Option<&str>| last.zip(prices).is_none_or(|(last, now)| last.starts_with(now.mark()));
        let last_reading = memory.reading().filter(|last| is_same_notation(last.decimal.as_deref()));
        let last = last_reading
            .and_then(|last| last.sheet_numbers.as_ref().or(last.numbers.as_ref()))
            .unwrap_or(NumberColumns::NONE);

        let mut numbers = NumberColumns::default();
        let mut decide = |column: usize, field: &str, statistics: NumberStatistics| {
            let hints = Hints { setting, last: last.0.get(field), prices };
            let decided = statistics.decide(&layout.headings.name_of(column), hints);
            numbers.0.extend(decided.map(|decided| (field.to_owned(), decided)));
        };
        for (column, field) in layout.others.iter().filter(|(column, _)| !layout.is_identifier(**column)) {
            decide(*column, field, self.columns.get(*column).cloned().unwrap_or_default());
        }
        if let Some(column) =
            layout.roles.get(&ColumnRole::Stock).or_else(|| layout.roles.get(&ColumnRole::Availability))
        {
            decide(*column, STOCK_FIELD, self.stock);
        }
        numbers
    }
}

impl Layout {
    /// Returns whether a column names things. Its `1.10` is no 1.1.
    fn is_identifier(&self, column: usize) -> bool {
        self.key.columns().any(|it| it == column)
            || matches!(role_of(self.headings.text(column)), Some(ColumnRole::Sku | ColumnRole::Gtin))
            || roles::find_all(&self.headings.row, CODES).any(|it| it == column)
    }
}
