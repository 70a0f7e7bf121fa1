//! Counts the notations in a column, from which `separator` and `content` decide how its numbers are read and exported.

mod content;
mod separator;
mod unit;

use symphony_model::number::{ColumnContent, Notation, NumberColumn, NumberText, Separator};

pub(crate) use self::separator::{Hints, Separators};
use self::{content::ContentSigns, separator::Cells, unit::UnitCounts};
use super::{money::has_digit, stock};
use crate::{cell::Cell, vocabulary::hint::NumberHeading};

/// Counts the notations in a column.
#[derive(Clone, Debug, Default)]
pub(crate) struct NumberStatistics {
    cells: Cells,
    signs: ContentSigns,
    has_numbers: bool,
    has_fractions: bool,
    units: UnitCounts,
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

        let notation = Notation::split(cell.shown());
        let number = NumberText::parse(notation.number);
        // Exports write `2 kg` as a text, and it may be a name as well. So it tells other columns nothing.
        self.signs.add(cell, notation.number, number.filter(|_| cell.is_number || !notation.has_named_unit()));
        if let Some(number) = number {
            self.add_number(cell, number, notation);
        }
    }

    /// Notes a cell of the stock. Dates and waits such as `3 weeks` say nothing against the counts beside them.
    pub(crate) fn add_stock(&mut self, cell: &Cell) {
        let mut notation = Notation::split(cell.shown());
        let Some(number) = NumberText::parse(notation.number) else { return };
        if stock::counts_pieces(notation.unit) {
            // `12 pcs` is stored as 12.
            notation.unit = "";
        } else if stock::is_wait(notation.unit) {
            return;
        }
        self.add_number(cell, number, notation);
    }

    pub(crate) fn has_numbers(&self) -> bool {
        self.has_numbers
    }

    fn add_number(&mut self, cell: &Cell, number: NumberText<'_>, notation: Notation<'_>) {
        self.has_numbers = true;
        self.units.add(notation);
        self.has_fractions |= number.may_have_fraction();
        self.cells.add(cell, number);
    }
}

impl SurveyedColumn {
    /// Returns the separators that the column shows to the other columns.
    pub(crate) fn evidence(&self) -> Separators {
        if self.content() == ColumnContent::Quantities { self.statistics.cells.shown } else { Separators::default() }
    }

    /// Returns whether that evidence can decide for another column, and not only contradict.
    pub(crate) fn proves_separator(&self) -> bool {
        self.statistics.signs.prove_separator(self.heading)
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
        let content = self.content();
        // Nobody is asked for the separator of part numbers.
        let has_no_numbers =
            content == ColumnContent::Codes && (self.heading == NumberHeading::Code || signs.are_mostly_texts());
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
            unit: self.statistics.units.choose(last.map(|last| &last.unit), hints.changes_only),
        })
    }

    fn content(&self) -> ColumnContent {
        self.statistics.signs.content(self.heading, self.last.as_ref())
    }
}
