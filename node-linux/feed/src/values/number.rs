//! Decides whether a column holds numbers, and which decimal separator they have.
//!
//! One `0.750` makes `12.500` in the same column 12.5. Without such a cell, the setting `decimal` decides, then the
//! same column of the last list, and then the prices. If none of them does, the column has a problem.

use std::collections::BTreeSet;

use symphony_model::number::{NumberColumn, NumberText, Separator};

use super::{price::has_digit, stock};
use crate::cell::Cell;

/// Most units that are remembered for a column of stock.
const UNITS_MAX: usize = 16;

/// Most cells such as `1.1` and `1.10` that are compared with each other.
const TENTHS_MAX: usize = 2000;

/// Counts the notations in a column.
#[derive(Clone, Debug, Default)]
// Each is an independent observation.
#[allow(clippy::struct_excessive_bools)]
pub(crate) struct NumberStatistics {
    numbers: u64,
    /// Other cells with digits, such as dates. Words such as `n/a` only stand for a missing number.
    others: u64,
    /// Numbers such as `0815`.
    codes: u64,
    /// Other numbers that have a minus or decimal places.
    measurements: u64,
    /// Whether a number is possible only with a decimal point.
    has_point: bool,
    /// Whether a number is possible only with a decimal comma.
    has_comma: bool,
    /// Whether a typed cell has decimal places. A cell is typed if the file holds it as a number and not as a text, as a
    /// workbook or JSON can. The text of such a cell always has a decimal point, whatever the setting `decimal` says.
    has_typed_fraction: bool,
    /// Whether a text is like `1.234`.
    has_ambiguous_point: bool,
    /// Whether a text is like `1,234`.
    has_ambiguous_comma: bool,
    /// Whether a typed cell has a number such as 1.234. An item keeps only the text of a cell, so the column must then
    /// remember its separator.
    has_typed_ambiguous: bool,
    has_fractions: bool,
    has_minus: bool,
    /// The texts such as `1.1` and `1.10`.
    tenths: BTreeSet<String>,
    units: Vec<String>,
}

/// What may tell the separator of a column whose cells do not.
#[derive(Clone, Copy)]
pub(crate) struct Hints<'a> {
    pub(crate) setting: Option<Separator>,
    /// The same column in the last list.
    pub(crate) last: Option<&'a NumberColumn>,
    pub(crate) prices: Option<Separator>,
}

impl NumberStatistics {
    /// Notes a cell of a column without a role.
    pub(crate) fn add(&mut self, cell: &Cell) {
        let Some(number) = NumberText::parse(&cell.text) else {
            self.others += u64::from(has_digit(cell));
            return;
        };
        self.add_number(cell, number);

        self.has_minus |= cell.text.starts_with(['-', '−']);
        let places = cell.text.split_once('.').map_or("", |(_, places)| places);
        if matches!(places.as_bytes(), [_] | [_, b'0']) && self.tenths.len() < TENTHS_MAX {
            self.tenths.insert(cell.text.clone());
        }

        if number.is_code() {
            self.codes += 1;
        } else if number.is_negative_or_fractional() {
            self.measurements += 1;
        }
    }

    /// Notes a cell of the stock, which may have a unit. Dates and bounds say nothing against the counts beside them.
    pub(crate) fn add_stock(&mut self, cell: &Cell) {
        let Some((digits, unit)) = stock::split_unit(&cell.text) else { return };
        let Some(number) = NumberText::parse(digits) else { return };
        self.add_number(cell, number);

        if !unit.is_empty() && self.units.len() < UNITS_MAX && !self.units.iter().any(|known| known == unit) {
            self.units.push(unit.to_owned());
        }
    }

    /// Decides how the column is read; none if it holds no numbers. `name` is the column in the words of a message.
    pub(crate) fn decide(self, name: &str, hints: Hints<'_>) -> Option<NumberColumn> {
        if self.others > self.numbers || self.codes > self.measurements || self.is_numbering() {
            return None;
        }
        if self.numbers == 0 {
            // A column keeps its separator while it is empty.
            return hints.last.map(|last| NumberColumn { problem: None, needs_decimal: false, ..last.clone() });
        }

        let (decimal, problem) = match self.decimal(hints) {
            Ok(decimal) => (decimal, None),
            Err(remedy) => {
                let problem =
                    format!("the numbers in column {name} may have a decimal or a thousands separator: {remedy}");
                (None, Some(problem))
            }
        };
        let had_thousands = hints.last.is_some_and(|last| last.has_thousands && last.decimal == decimal);
        Some(NumberColumn {
            decimal,
            problem,
            problem_ms: None,
            needs_decimal: self.has_ambiguous_point || self.has_ambiguous_comma || self.has_typed_ambiguous,
            has_thousands: had_thousands || decimal.is_some_and(|decimal| self.makes_thousands(decimal)),
            has_fractions: self.has_fractions,
            units: self.units,
        })
    }

    /// Returns whether the cells count rooms or chapters. As numbers, `1.1` and `1.10` would be the same.
    fn is_numbering(&self) -> bool {
        let has_twins = self.tenths.iter().any(|text| self.tenths.contains(&format!("{text}0")));
        has_twins && !self.has_minus && !self.has_comma && !self.has_ambiguous_comma
    }

    fn add_number(&mut self, cell: &Cell, number: NumberText<'_>) {
        self.numbers += 1;
        self.has_fractions |= number.may_have_fraction();
        if cell.is_number {
            self.has_typed_ambiguous |= number.is_ambiguous();
            self.has_typed_fraction |= cell.text.contains('.');
        } else if number.is_ambiguous() {
            let has_comma = cell.text.contains(',');
            self.has_ambiguous_comma |= has_comma;
            self.has_ambiguous_point |= !has_comma;
        } else {
            self.has_point |= number.decimal() == Some(Separator::Point);
            self.has_comma |= number.decimal() == Some(Separator::Comma);
        }
    }

    /// Returns the separator; none if it is unknown, and no cell needs it. The error is the remedy.
    fn decimal(&self, hints: Hints<'_>) -> Result<Option<Separator>, &'static str> {
        const SET_DECIMAL: &str = "set `decimal` to \",\" or \".\"";
        const CONTRADICTED: &str = "other cells of the column contradict `decimal`, so correct them or that setting";

        let is_needed = self.has_ambiguous_point || self.has_ambiguous_comma;
        let own = match (self.has_point || self.has_typed_fraction, self.has_comma) {
            (true, false) => Some(Separator::Point),
            (false, true) => Some(Separator::Comma),
            (false, false) => {
                let hinted = hints.setting.or_else(|| self.remembered(hints.last)).or(hints.prices);
                return if hinted.is_none() && is_needed { Err(SET_DECIMAL) } else { Ok(hinted) };
            }
            // The column has both separators. A typed 1.5 must keep its value, so only the point can be right. But a text
            // such as `1,234` may follow the other notation, so with such a text the setting must confirm the point.
            (true, true) if self.has_typed_fraction => {
                Some(Separator::Point).filter(|_| !is_needed || hints.setting.is_some())
            }
            // The texts have both separators, so only the setting can decide.
            (true, true) => hints.setting,
        };
        match own {
            _ if !is_needed => Ok(own),
            None => Err(SET_DECIMAL),
            Some(own) if hints.setting.is_some_and(|setting| setting != own) => Err(CONTRADICTED),
            Some(own) => Ok(Some(own)),
        }
    }

    /// Returns the separator of the last list, unless it would make thousands in a column that has had none. After
    /// `12.500`, a list with `12,500` has rather changed its notation than its values.
    fn remembered(&self, last: Option<&NumberColumn>) -> Option<Separator> {
        let last = last?;
        last.decimal.filter(|decimal| last.has_thousands || !self.makes_thousands(*decimal))
    }

    /// Returns whether an ambiguous cell has thousands with this decimal separator.
    fn makes_thousands(&self, decimal: Separator) -> bool {
        match decimal {
            Separator::Point => self.has_ambiguous_comma,
            Separator::Comma => self.has_ambiguous_point,
        }
    }
}
