//! Counts the notations in a column, from which `separator` and `content` decide how its numbers are read and exported.

mod content;
mod separator;

use symphony_model::number::{ColumnContent, Notation, NumberColumn, NumberText, Separator};

pub(crate) use self::separator::{Hints, Separators};
use self::{content::ContentSigns, separator::Cells};
use super::{price::has_digit, stock};
use crate::{cell::Cell, vocabulary::hint::NumberHeading};

/// Most units that are remembered for a column of stock.
const UNITS_MAX: usize = 16;

/// Counts the notations in a column.
#[derive(Clone, Debug, Default)]
pub(crate) struct NumberStatistics {
    cells: Cells,
    signs: ContentSigns,
    has_numbers: bool,
    has_fractions: bool,
    units: Vec<String>,
}

/// A column whose cells are counted.
#[derive(Debug)]
pub(crate) struct SurveyedColumn {
    /// The column in the words of a message.
    pub(crate) name: String,
    pub(crate) heading: NumberHeading,
    /// Whether the setting `number_columns` names it.
    pub(crate) is_set_to_numbers: bool,
    pub(crate) statistics: NumberStatistics,
    /// The same column in the last list.
    pub(crate) last: Option<NumberColumn>,
}

impl NumberStatistics {
    /// Notes a cell of a column without a role.
    pub(crate) fn add(&mut self, cell: &Cell) {
        // Words such as `n/a` only stand for a missing number.
        if !has_digit(cell) {
            return;
        }

        let digits = Notation::split(&cell.text).number;
        let number = NumberText::parse(digits);
        self.signs.add(cell, digits, number);
        if let Some(number) = number {
            self.add_number(cell, number);
        }
    }

    /// Notes a cell of the stock, which may have a unit. Dates say nothing against the counts beside them.
    pub(crate) fn add_stock(&mut self, cell: &Cell) {
        let Some((digits, unit)) = stock::split_unit(Notation::split(&cell.text).number) else { return };
        let Some(number) = NumberText::parse(digits) else { return };
        self.add_number(cell, number);

        if !unit.is_empty() && self.units.len() < UNITS_MAX && !self.units.iter().any(|known| known == unit) {
            self.units.push(unit.to_owned());
        }
    }

    pub(crate) fn has_numbers(&self) -> bool {
        self.has_numbers
    }

    fn add_number(&mut self, cell: &Cell, number: NumberText<'_>) {
        self.has_numbers = true;
        self.has_fractions |= number.may_have_fraction();
        self.cells.add(cell, number);
    }
}

impl SurveyedColumn {
    /// Returns the separators that the column shows to the other columns, if it has this content.
    pub(crate) fn evidence(&self, content: ColumnContent) -> Separators {
        let shown = self.statistics.cells.shown;
        let counts = !self.heading.may_name_code() && self.content(shown.only()) == content;
        if counts { shown } else { Separators::default() }
    }

    /// Decides how the column is read; none if it has never held a number.
    pub(crate) fn decide(&self, hints: Hints) -> Option<NumberColumn> {
        let NumberStatistics { cells, signs, has_numbers, has_fractions, .. } = &self.statistics;
        let last = self.last.as_ref();
        let is_set_to_numbers = self.is_set_to_numbers;
        if !has_numbers {
            // A column keeps its separator while it is empty.
            return last.map(|last| NumberColumn {
                is_set_to_numbers,
                problem: None,
                needs_decimal: false,
                ..last.clone()
            });
        }

        let choice = separator::choose(cells, last, self.heading == NumberHeading::Stock, hints);
        let decimal = choice.separator;
        let content = self.content(decimal);
        // Nobody is asked for the separator of part numbers.
        let has_no_numbers = match content {
            ColumnContent::Codes | ColumnContent::PossibleCodes => {
                self.heading.may_name_code() || signs.are_mostly_texts()
            }
            ColumnContent::Unknown => self.heading == NumberHeading::Code,
            ColumnContent::Quantities => false,
        };
        let doubt = choice.doubt.filter(|_| is_set_to_numbers || !has_no_numbers);

        let continued = last.filter(|last| last.decimal == decimal);
        let marks = cells.ambiguous_marks().union(continued.map(separator::earlier_marks).unwrap_or_default());
        let has_mark = |mark: Option<Separator>| mark.is_some_and(|mark| marks.has(mark));
        Some(NumberColumn {
            content,
            is_set_to_numbers,
            decimal,
            problem: doubt.map(|doubt| doubt.describe(&self.name)),
            problem_ms: None,
            needs_decimal: !cells.ambiguous_marks().is_empty(),
            has_thousands: has_mark(decimal.map(Separator::other)),
            has_thousandths: has_mark(decimal),
            has_fractions: *has_fractions || last.is_some_and(|last| last.has_fractions),
            units: self.units(),
        })
    }

    fn content(&self, separator: Option<Separator>) -> ColumnContent {
        self.statistics.signs.content(self.heading, self.last.as_ref(), separator)
    }

    /// Returns the units of this list, and then those of earlier lists, whose items may still be there.
    fn units(&self) -> Vec<String> {
        let own = &self.statistics.units;
        let earlier = self.last.iter().flat_map(|last| &last.units).filter(|unit| !own.contains(unit));
        own.iter().chain(earlier).take(UNITS_MAX).cloned().collect()
    }
}
