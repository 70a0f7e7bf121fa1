//! Decides whether a column holds quantities or codes, for exports.
//!
//! A cell is *fragile* if it may lose a character as a number: the version `1.10`, the day `01.11`, the part `692.761`. A
//! column with a fragile cell stays text, unless something shows that it holds quantities.

use symphony_model::number::{ColumnContent, NumberColumn, NumberText, Separator, is_shortest_form};

use crate::{cell::Cell, vocabulary::hint::NumberHeading};

/// A number below 1 with this many decimal places is a measurement. `0.750` is one, and `0.10` may be a version.
const MEASURED_PLACES_MIN: usize = 3;

/// Most digits of a whole number without a separator of thousands.
const GROUP_LEN: usize = 3;

/// What the cells of a column say about its content.
#[derive(Clone, Debug, Default)]
// Each is an independent observation.
#[allow(clippy::struct_excessive_bools)]
pub(super) struct ContentSigns {
    numbers: u64,
    /// Other cells with digits, such as dates.
    others: u64,
    /// Numbers such as `0815`.
    codes: u64,
    /// Other numbers that have a minus or decimal places.
    measurements: u64,
    /// See [`is_quantity`].
    has_quantity: bool,
    /// Whether a cell is like `<5` or `4%`. So is the version `2.0+`.
    has_bound_or_symbol: bool,
    /// Whether a cell is fragile with either separator.
    has_fragile: bool,
    /// Whether a cell may have groups of thousands.
    has_groups: bool,
    /// Whether a whole number has groups that no separator can make decimal places, like `1 250`.
    has_certain_groups: bool,
    /// Whether a whole number is too short for such groups, like `980`.
    has_short_number: bool,
    /// Whether a whole number has thousands without groups, like the account `1200`.
    has_long_number: bool,
}

impl ContentSigns {
    /// Notes a cell with a digit. `digits` is its text without a bound or a symbol, and `number` what that means.
    pub(super) fn add(&mut self, cell: &Cell, digits: &str, number: Option<NumberText<'_>>) {
        let Some(number) = number else {
            self.others += 1;
            return;
        };
        self.numbers += 1;
        self.codes += u64::from(number.is_code());
        self.measurements += u64::from(!number.is_code() && number.is_negative_or_fractional());

        // A typed cell loses nothing, and `0815` or `(3)` stays a text by itself.
        let is_whole = !number.may_have_fraction();
        if cell.is_number || (is_whole && (number.is_code() || digits.ends_with(['-', ')']))) {
            return;
        }
        self.has_bound_or_symbol |= digits.len() < cell.text.len();
        self.has_quantity |= is_quantity(digits, is_whole);
        self.has_fragile |= !is_shortest_form(digits);

        let has_certain_groups = is_whole && digits.contains(['.', ' ']);
        let has_groups = has_certain_groups || number.is_ambiguous();
        self.has_certain_groups |= has_certain_groups;
        self.has_groups |= has_groups;
        // A lone 0 or -1 often stands for a missing code.
        if is_whole && !has_groups && !digits.starts_with(['0', '-']) {
            self.has_short_number |= digits.len() <= GROUP_LEN;
            self.has_long_number |= digits.len() > GROUP_LEN;
        }
    }

    /// Returns whether most cells with digits are no numbers, or are codes beyond doubt.
    pub(super) fn are_mostly_texts(&self) -> bool {
        self.others > self.numbers || self.codes > self.measurements
    }

    /// Decides what the column holds. It keeps the content of the `last` list, so that one cell changes no other.
    pub(super) fn content(
        &self,
        heading: NumberHeading,
        last: Option<&NumberColumn>,
        separator: Option<Separator>,
    ) -> ColumnContent {
        use ColumnContent::{Codes, PossibleCodes, Quantities, Unknown};

        let has_fragile = self.has_fragile || (self.has_groups && separator == Some(Separator::Comma));
        // With a decimal point, `692.760` has no thousands.
        let has_groups = if separator == Some(Separator::Point) { self.has_certain_groups } else { self.has_groups };
        // `980` has grown to `1.250`.
        let has_first_groups = separator != Some(Separator::Point) && last.is_some_and(|last| !last.needs_decimal);
        let has_thousands = has_groups && !self.has_long_number && (self.has_short_number || has_first_groups);

        match last.map(|last| last.content) {
            _ if heading == NumberHeading::Stock => Quantities,
            Some(kept @ (Codes | PossibleCodes)) => kept,
            None if self.are_mostly_texts() => Codes,
            // The version `1.9` will have a successor `1.10`.
            None if heading == NumberHeading::Code && self.measurements > 0 => Codes,
            Some(Unknown) if heading == NumberHeading::Code => Unknown,
            // Release 0.2.5 has exported numbers under any heading, and may have been right.
            Some(Quantities) if self.has_quantity || self.has_groups => Quantities,
            _ if has_fragile && heading == NumberHeading::Code => Codes,
            _ if self.has_quantity || self.has_bound_or_symbol || heading == NumberHeading::Quantity => Quantities,
            None | Some(Unknown) if has_thousands && heading != NumberHeading::PossibleCode => Quantities,
            Some(last) => last,
            None if has_fragile => PossibleCodes,
            None => Unknown,
        }
    }
}

/// Returns whether no code is written like this number: `4,5`, `-2.25`, `1 250.5`, `1'250`, `1E-03` or `0.750`.
fn is_quantity(digits: &str, is_whole: bool) -> bool {
    let has_more_than_a_point = digits.contains(|char: char| !char.is_ascii_digit() && char != '.');
    let is_small = digits.strip_prefix("0.").is_some_and(|places| places.len() >= MEASURED_PLACES_MIN);
    digits.contains([',', '\'', '’', '−', 'E', 'e']) || (!is_whole && has_more_than_a_point) || is_small
}
