//! Guesses whether a column holds quantities or codes. Exports write quantities as numbers.
//!
//! A cell is *fragile* if it may lose a character as a number: the version `1.10`, the day `01.11`, the part `692.761`.
//!
//! The stock always holds quantities. For any other column, the first list with a number decides. The first step that
//! fits counts:
//!
//! | step | the column has | example | content |
//! |---|---|---|---|
//! | 1 | mostly dates or codes | `0815`, `4711` | codes |
//! | 2 | the heading of a code, and a cell that is fragile, negative or no whole number | "Firmware version": `1.9` | codes |
//! | 3 | the heading of a quantity, or a cell that no code looks like | "Weight": `1.10`; or `4,5`, `-2.25`, `<5` | quantities |
//! | 4 | thousands beside smaller numbers, and no word of a code in its heading | `1 250`, `980` | quantities |
//! | 5 | a fragile cell | `45.20`, `1.10` | possible codes |
//! | 6 | none of these | `12`, `20.5` | unknown |
//!
//! A later list keeps that content, so that one new cell changes no other. There are two exceptions:
//!
//! - An unknown column becomes quantities by step 3 or 4, as when `-2.25` follows `20.5`. Under the heading of a code, it
//!   stays unknown.
//! - Release 0.2.5 has taken every column for quantities. Under the heading of a code, such a column becomes codes when it
//!   has `1.10`, unless it also has a cell such as `4,5` or `1.250`.
//!
//! The CSV exports of existing feeds follow from these steps, so the steps must stay. Where they guess wrong, the owner
//! sets `number_columns`. [`FeedExport`](symphony_model::number::FeedExport) says how each content is exported.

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
    /// Those of the codes that may be an IP address.
    addresses: u64,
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
        self.addresses += u64::from(number.may_be_address());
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
        // Beside `234.689.600`, `1.095.120.074` is a billion.
        let billions = if self.has_certain_groups { self.addresses } else { 0 };
        self.others > self.numbers || self.codes - billions > self.measurements
    }

    /// Decides what the column holds. `last` is the same column in the last list.
    pub(super) fn content(
        &self,
        heading: NumberHeading,
        last: Option<&NumberColumn>,
        separator: Option<Separator>,
    ) -> ColumnContent {
        if heading == NumberHeading::Stock {
            return ColumnContent::Quantities;
        }
        match last {
            None => self.first_content(heading, separator),
            Some(last) => self.next_content(heading, last, separator),
        }
    }

    /// Takes the six steps for the first list.
    fn first_content(&self, heading: NumberHeading, separator: Option<Separator>) -> ColumnContent {
        if self.are_mostly_texts() {
            return ColumnContent::Codes;
        }

        // With a decimal comma, `692.761` would lose its point.
        let has_fragile = self.has_fragile || (self.has_groups && separator == Some(Separator::Comma));
        // The version `1.9` is not fragile, but will have a successor `1.10`.
        if heading == NumberHeading::Code && (has_fragile || self.measurements > 0) {
            return ColumnContent::Codes;
        }

        if self.show_quantities(heading) || self.show_thousands(heading, separator, self.has_short_number) {
            return ColumnContent::Quantities;
        }
        if has_fragile { ColumnContent::PossibleCodes } else { ColumnContent::Unknown }
    }

    /// Keeps the content of the `last` list, apart from the two exceptions.
    fn next_content(&self, heading: NumberHeading, last: &NumberColumn, separator: Option<Separator>) -> ColumnContent {
        match last.content {
            ColumnContent::Unknown if heading != NumberHeading::Code => {
                // The smaller numbers may be those of the last list: `980` has grown to `1.250`.
                let has_grown = separator != Some(Separator::Point) && !last.needs_decimal;
                let has_thousands = self.show_thousands(heading, separator, self.has_short_number || has_grown);
                if self.show_quantities(heading) || has_thousands { ColumnContent::Quantities } else { last.content }
            }
            ColumnContent::Quantities if heading == NumberHeading::Code => {
                let may_be_quantities = self.has_quantity || self.has_groups;
                if self.has_fragile && !may_be_quantities { ColumnContent::Codes } else { last.content }
            }
            kept => kept,
        }
    }

    /// Returns whether step 3 fits.
    fn show_quantities(&self, heading: NumberHeading) -> bool {
        heading == NumberHeading::Quantity || self.has_quantity || self.has_bound_or_symbol
    }

    /// Returns whether step 4 fits.
    fn show_thousands(&self, heading: NumberHeading, separator: Option<Separator>, has_smaller_number: bool) -> bool {
        // With a decimal point, `692.760` has no thousands.
        let has_groups = if separator == Some(Separator::Point) { self.has_certain_groups } else { self.has_groups };
        // A column that groups its thousands has no `1200`.
        has_groups && has_smaller_number && !self.has_long_number && !heading.may_name_code()
    }
}

/// Returns whether no code is written like this number: `4,5`, `-2.25`, `1 250.5`, `1'250`, `1E-03` or `0.750`.
fn is_quantity(digits: &str, is_whole: bool) -> bool {
    let has_more_than_a_point = digits.contains(|char: char| !char.is_ascii_digit() && char != '.');
    let is_small = digits.strip_prefix("0.").is_some_and(|places| places.len() >= MEASURED_PLACES_MIN);
    digits.contains([',', '\'', '’', '−', 'E', 'e']) || (!is_whole && has_more_than_a_point) || is_small
}
