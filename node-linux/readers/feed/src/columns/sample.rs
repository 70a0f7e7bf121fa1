//! Collects statistics on each column from the first rows of a list, such as how many cells are amounts.

use std::{
    collections::{BTreeMap, HashSet},
    hash::{DefaultHasher, Hash, Hasher as _},
    ops::ControlFlow,
};

use symphony_model::feed::ColumnRole;

use super::{
    headings::Headings,
    lines::{self, Section},
    shapes::Shapes,
};
use crate::{
    cell::Row,
    formats::table::{Table, View},
    memo::Memo,
    refusal::Refusal,
    values::{
        currency, date,
        money::{ParsedCell, has_digit},
    },
    vocabulary::is_total,
};

/// Most rows whose cells decide what the columns mean.
const SAMPLE_ROWS_MAX: usize = 10_000;

/// Most columns that are compared as keys, and most that are compared as prices.
const COMPARED_COLUMNS_MAX: usize = 24;

/// A column without a date in so many cells is not searched for more.
const DATE_TRIALS_MAX: usize = 50;

/// The first rows that have a label and a price; in a list without prices, those with a label.
#[derive(Debug, Default)]
pub struct Sample {
    /// The number of distinct rows.
    pub(crate) rows: usize,
    counts: Vec<Counts>,
    /// For each column that may be a part of the key, a hash of each cell.
    hashes: BTreeMap<usize, Vec<Option<u64>>>,
    /// For each column that may be the price, each amount above 0.
    amounts: BTreeMap<usize, Vec<Option<f64>>>,
    /// The lengths of the rows, and the shapes of their cells.
    pub shapes: Shapes,
}

/// Numbers of cells in a column.
#[derive(Clone, Copy, Debug, Default)]
pub struct Counts {
    /// Cells that are not empty, on request, or errors.
    pub filled: usize,
    /// Cells with an amount that is not struck out.
    pub amounts: usize,
    /// The sum of those amounts.
    pub sum: f64,
    /// Amounts of 0.
    pub zeros: usize,
    /// Amounts of 1.
    pub ones: usize,
    /// Amounts of 1, 10, 100 or 1,000.
    pub tens: usize,
    /// Amounts that are or may be above 3, like `1.000`.
    pub large: usize,
    /// Amounts that are not whole.
    pub fractions: usize,
    /// Amounts with two decimal places.
    pub cents: usize,
    /// Amounts that name a currency.
    pub with_currency: usize,
    /// Filled cells with a digit.
    pub with_digit: usize,
    /// Filled cells with a space.
    pub with_space: usize,
    /// Cells that are the code or the sign of a currency.
    pub currencies: usize,
    pub(crate) dates: usize,
    /// Amounts that may be dates in a spreadsheet, such as 46461.
    pub serial_days: usize,
    /// Dates such as `13/04/2027`.
    pub(crate) days_first: usize,
    /// Dates such as `04/13/2027`.
    pub(crate) months_first: usize,
    /// Cells that say `C`, which as a unit is 100.
    pub roman_hundreds: usize,
    /// Formulas without a result.
    pub(crate) uncomputed: usize,
}

impl Sample {
    /// Reads up to `row_limit` rows.
    pub(crate) fn take(table: &mut Table, view: &View, headings: &Headings, row_limit: usize) -> Result<Self, Refusal> {
        let Headings { candidates, group, key, variants, .. } = headings;
        let labels: Vec<_> = candidates.labels().chain(*group).chain(key.iter().copied()).collect();
        let keys = labels.iter().take(COMPARED_COLUMNS_MAX / 2).chain(variants).take(COMPARED_COLUMNS_MAX);
        // The hashes only serve to guess the key, and the setting `key` wins over a guess.
        let hashed = keys.copied().chain(headings.attributes()).filter(|_| key.is_empty());
        let prices = candidates.for_role(ColumnRole::Price);
        let compared = prices.iter().chain(candidates.money.iter().map(|price| &price.column));
        let mut sample = Self {
            hashes: hashed.map(|column| (column, Vec::new())).collect(),
            amounts: compared.take(COMPARED_COLUMNS_MAX).map(|column| (*column, Vec::new())).collect(),
            shapes: Shapes::new(matches!(view, View::Separated(b','))),
            ..Self::default()
        };
        let mut seen = HashSet::new();
        let currencies = Memo::default();
        let mut left = SAMPLE_ROWS_MAX.min(row_limit);
        lines::visit(table, view, headings, |line| {
            let row = line.row;
            let label = labels.iter().find_map(|column| row.cell(*column));
            let is_product = label.is_some_and(|cell| !is_total(&cell.text));
            let is_uncomputed = prices.iter().filter_map(|column| row.cell(*column)).any(|cell| cell.lacks_result);
            let is_intact = row.fault.is_none()
                && (row.width == 0 || headings.parts.is_empty() || row.cells.len() <= headings.row.width);
            if line.section == Section::Table
                && is_product
                && is_intact
                && (prices.is_empty() || is_uncomputed || headings.has_price(row))
                && seen.insert(hash(row.filled().map(|(column, cell)| (column, &cell.text))))
            {
                sample.add(row, headings, &currencies);
            }
            left = left.saturating_sub(1);
            if left > 0 { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;
        sample.shapes.finish(headings);
        Ok(sample)
    }

    /// Returns the statistics of a column.
    pub fn counts(&self, column: usize) -> Counts {
        self.counts.get(column).copied().unwrap_or_default()
    }

    /// Returns a hash of the cell in a row of the sample; none if it is empty.
    pub(crate) fn hash(&self, row: usize, column: usize) -> Option<u64> {
        *self.hashes.get(&column)?.get(row)?
    }

    /// Returns the amounts of a column divided by those of another, for the rows that have both.
    pub fn ratios(&self, column: usize, other: usize) -> Vec<f64> {
        let amounts = |column| self.amounts.get(&column).into_iter().flatten();
        amounts(column).zip(amounts(other)).filter_map(|(own, other)| Some((*own)? / (*other)?)).collect()
    }

    /// Frees the hashes and amounts once the columns are described. A workbook may have a sample for each sheet.
    pub(crate) fn forget_cells(&mut self) {
        self.hashes.clear();
        self.amounts.clear();
    }

    /// Adds a row. `currencies` remembers which texts name a currency.
    fn add(&mut self, row: &Row, headings: &Headings, currencies: &Memo<bool>) {
        let cells: Vec<_> = row.cells.iter().map(ParsedCell::new).collect();
        self.shapes.add(row, &cells, headings);
        // A row that lacks a cell says nothing about the columns, unless many rows end early.
        if row.width > 0 && row.width < headings.row.cells.len() && self.shapes.is_short_row_rare() {
            return;
        }
        self.rows += 1;
        self.counts.resize(self.counts.len().max(row.cells.len()), Counts::default());
        for (counts, parsed) in self.counts.iter_mut().zip(&cells).filter(|(_, it)| !it.cell.text.is_empty()) {
            counts.add(parsed, currencies);
        }

        for (column, hashes) in &mut self.hashes {
            let label = cells.get(*column).filter(|it| !it.is_withheld && it.cell.text != "0");
            hashes.push(label.map(|it| hash([&it.cell.text])));
        }
        for (column, amounts) in &mut self.amounts {
            let amount = cells.get(*column).filter(|it| !it.cell.is_struck).and_then(|it| it.price.as_ref());
            amounts.push(amount.map(|it| it.amount.approximate()).filter(|it| *it > 0.0));
        }
    }
}

impl Counts {
    /// Returns whether most cells are amounts, and not all of them 0.
    pub fn has_amounts(self) -> bool {
        (self.amounts > self.zeros && 2 * self.amounts >= self.filled) || self.uncomputed > 0
    }

    fn add(&mut self, ParsedCell { cell, price, is_withheld }: &ParsedCell<'_>, currencies: &Memo<bool>) {
        let has_digit = has_digit(cell);
        self.uncomputed += usize::from(cell.lacks_result);
        self.currencies += usize::from(!has_digit && currencies.get(&cell.text, || currency::named_by(cell).is_some()));
        if cell.text.starts_with('#') || *is_withheld {
            return;
        }
        self.filled += 1;
        self.roman_hundreds += usize::from(cell.text == "C");
        self.with_digit += usize::from(has_digit);
        self.with_space += usize::from(cell.text.contains(' '));
        if self.dates > 0 || self.filled <= DATE_TRIALS_MAX {
            for date in date::in_column(&cell.text) {
                self.dates += 1;
                self.days_first += usize::from(date.month_first.is_none());
                self.months_first += usize::from(date.day_first.is_none());
            }
        }

        let Some(written) = price.as_ref().filter(|_| !cell.is_struck) else { return };
        let value = written.amount.approximate();
        let may_be_thousands = written.places == 3 && !cell.is_number;
        self.amounts += 1;
        self.sum += value;
        self.serial_days += usize::from(date::from_serial(&cell.text).is_some());
        self.zeros += usize::from(value == 0.0);
        self.ones += usize::from((value - 1.0).abs() < f64::EPSILON);
        self.large += usize::from(value > 3.0 || may_be_thousands);
        self.tens += usize::from([1.0, 10.0, 100.0, 1000.0].contains(&value));
        self.fractions += usize::from(value.fract() > 0.0);
        self.cents += usize::from(written.places == 2);
        self.with_currency += usize::from(written.sign.is_some());
    }
}

/// Returns a hash of some values. It is not stored.
pub(crate) fn hash<T: Hash>(values: impl IntoIterator<Item = T>) -> u64 {
    let mut hasher = DefaultHasher::new();
    values.into_iter().for_each(|value| value.hash(&mut hasher));
    hasher.finish()
}
