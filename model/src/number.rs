//! Reads numbers in texts, with a decimal point or a decimal comma.
//!
//! `4,5` and `1.234,5` have only one meaning. `1.234` has two, and its [column](NumberColumns) decides between them.

mod bound;
mod column;
mod export;

use serde::{Deserialize, Serialize};

pub(crate) use self::bound::{have_other_units, unit_of};
pub use self::{
    bound::{Bound, Notation},
    column::{ColumnContent, JudgedUnit, ListNumbers, NumberColumn, NumberColumns},
    export::FeedExport,
};

/// The characters that separate thousands with either decimal separator.
const GAPS: [char; 6] = [' ', '\u{a0}', '\u{2009}', '\u{202f}', '\'', '’'];

/// A whole number with this many digits is an EAN or the like. A spreadsheet would show it as `4E+12`.
const CODE_DIGITS_MIN: usize = 12;

/// A whole number with a plus and this many digits is a telephone number.
const TELEPHONE_DIGITS_MIN: usize = 7;

/// A decimal separator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Separator {
    /// As in `1,234.5`.
    #[serde(rename = ".")]
    Point,
    /// As in `1.234,5`.
    #[serde(rename = ",")]
    Comma,
}

/// The digits of a number without a sign.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Digits<'a> {
    /// The digits before the decimal separator, with the separators of thousands.
    grouped: &'a str,
    /// The digits after it.
    pub fraction: &'a str,
}

/// A text that is a number with at least one of the decimal separators.
#[derive(Clone, Copy, Debug)]
pub struct NumberText<'a> {
    sign: Sign,
    with_point: Option<Digits<'a>>,
    with_comma: Option<Digits<'a>>,
    /// The power of ten, as in `1,5E-03`.
    exponent: Option<i16>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Sign {
    None,
    Plus,
    Minus,
    /// As in `3-` and `(3)`.
    AccountingMinus,
}

impl Separator {
    /// Returns its character.
    pub fn mark(self) -> char {
        match self {
            Self::Point => '.',
            Self::Comma => ',',
        }
    }

    /// Returns the other separator.
    #[must_use]
    pub fn other(self) -> Self {
        match self {
            Self::Point => Self::Comma,
            Self::Comma => Self::Point,
        }
    }
}

impl<'a> Digits<'a> {
    /// Reads digits and separators. Returns none if they are no number with this decimal separator.
    pub fn parse(text: &'a str, decimal: Separator) -> Option<Self> {
        let (before, last_digits) = split_last_digits(text);
        let digits = match before.strip_suffix(decimal.mark()) {
            Some(grouped) => Self { grouped, fraction: last_digits },
            None => Self { grouped: text, fraction: "" },
        };
        (is_digits(digits.grouped) || has_thousands(digits.grouped, decimal.other().mark())).then_some(digits)
    }

    /// Returns the ASCII digits before the decimal separator, without leading zeros. A number below 1 has none.
    pub fn whole(&self) -> impl Iterator<Item = u8> {
        self.grouped.bytes().filter(u8::is_ascii_digit).skip_while(|digit| *digit == b'0')
    }

    /// Returns whether the digits may be an IP address. A round number such as `1.200.000.000` is none.
    fn is_address(&self) -> bool {
        if self.grouped.len() < "1.1.1.1".len() {
            return false;
        }
        let mut groups = self.grouped.split('.');
        let has_four_bytes = groups.clone().count() == 4 && groups.all(|group| group.parse::<u8>().is_ok());
        has_four_bytes && self.fraction.is_empty() && !self.grouped.ends_with("000")
    }
}

impl<'a> NumberText<'a> {
    /// Reads a text such as `-10,42`, `1 250.5` or `1.5E-03`.
    pub fn parse(text: &'a str) -> Option<Self> {
        let (sign, unsigned) = match (without_minus(text), text.strip_prefix('+')) {
            (Some(unsigned), _) if text.ends_with(['-', ')']) => (Sign::AccountingMinus, unsigned),
            (Some(unsigned), _) => (Sign::Minus, unsigned),
            (None, Some(unsigned)) => (Sign::Plus, unsigned),
            (None, None) => (Sign::None, text),
        };
        if !unsigned.ends_with(|char: char| char.is_ascii_digit()) {
            return None;
        }

        let exponent_at = unsigned.bytes().position(|byte| matches!(byte, b'E' | b'e'));
        let (digits, exponent) = match exponent_at.and_then(|at| unsigned.get(..at).zip(unsigned.get(at + 1..))) {
            // `12E3` is rather an article number.
            Some((digits, power)) if digits.contains(['.', ',']) || power.starts_with(['+', '-']) => {
                (digits, Some(power.parse().ok()?))
            }
            _ => (unsigned, None),
        };
        // The digits before an exponent have no thousands.
        let read = |decimal| {
            let parsed = Digits::parse(digits, decimal)?;
            (exponent.is_none() || (!parsed.grouped.is_empty() && is_digits(parsed.grouped))).then_some(parsed)
        };
        let number = Self { sign, with_point: read(Separator::Point), with_comma: read(Separator::Comma), exponent };
        (number.with_point.is_some() || number.with_comma.is_some()).then_some(number)
    }

    /// Returns the decimal separator if only one is possible.
    pub fn decimal(&self) -> Option<Separator> {
        match (self.with_point, self.with_comma) {
            (Some(_), None) => Some(Separator::Point),
            (None, Some(_)) => Some(Separator::Comma),
            _ => None,
        }
    }

    /// Returns whether it has two values, as `1.234` does.
    pub fn is_ambiguous(&self) -> bool {
        self.with_point.zip(self.with_comma).is_some_and(|(point, comma)| point != comma)
    }

    /// Returns whether it may have decimal places.
    pub fn may_have_fraction(&self) -> bool {
        self.with_point.iter().chain(&self.with_comma).any(|digits| !digits.fraction.is_empty())
    }

    /// Returns whether it begins with a minus, or may have decimal places. Measurements do, and article numbers rarely.
    pub fn is_negative_or_fractional(&self) -> bool {
        self.sign == Sign::Minus || self.may_have_fraction()
    }

    /// Returns whether it is written like an IP address, as the billion `1.095.120.074` is.
    pub fn may_be_address(&self) -> bool {
        self.sign == Sign::None && self.with_comma.is_some_and(|digits| digits.is_address())
    }

    /// Returns whether it is rather a code that a spreadsheet would damage, such as `0815`, an EAN, `+49 170` or an IP
    /// address.
    pub fn is_code(&self) -> bool {
        if self.may_be_address() {
            return true;
        }

        // No code has a decimal comma, so `05,5` is only padded.
        let Some(Digits { grouped, fraction }) = self.with_point else { return false };
        let has_leading_zero = grouped.len() > 1 && grouped.starts_with('0');
        let is_plain = fraction.is_empty() && is_digits(grouped);
        let has_gaps = fraction.is_empty() && !is_plain && grouped.contains(' ');
        match self.sign {
            Sign::None => has_leading_zero || (is_plain && grouped.len() >= CODE_DIGITS_MIN),
            Sign::Plus => has_gaps || (is_plain && grouped.len() >= TELEPHONE_DIGITS_MIN),
            Sign::Minus | Sign::AccountingMinus => false,
        }
    }

    /// Returns whether it looks like a code even in a column of numbers.
    fn is_code_in(&self, column: &NumberColumn) -> bool {
        // `100-` and `(3)` are amounts only beside quantities with decimal places.
        let has_amounts = column.has_fractions && column.content == ColumnContent::Quantities;
        let is_reference = self.sign == Sign::AccountingMinus && !has_amounts;
        !self.may_have_fraction() && (self.is_code() || is_reference)
    }

    /// Returns the number as JSON writes it, with all of its decimal places. An ambiguous one needs the separator of its
    /// `column`.
    pub fn to_json(self, column: Option<Separator>) -> Option<String> {
        let digits = match column {
            _ if !self.is_ambiguous() => self.with_point.or(self.with_comma)?,
            Some(Separator::Point) => self.with_point?,
            Some(Separator::Comma) => self.with_comma?,
            None => return None,
        };

        let sign = if matches!(self.sign, Sign::Minus | Sign::AccountingMinus) { "-" } else { "" };
        let point = if digits.fraction.is_empty() { "" } else { "." };
        let exponent = self.exponent.map(|power| format!("e{power}")).unwrap_or_default();
        let whole: String = digits.whole().map(char::from).collect();
        let json = format!("{sign}{whole:0>1}{point}{}{exponent}", digits.fraction);
        json.parse().is_ok_and(f64::is_finite).then_some(json)
    }
}

/// Returns a negative number without its sign. Accounting programs write `3-` or `(3)`.
pub fn without_minus(text: &str) -> Option<&str> {
    // An apostrophe keeps a spreadsheet from taking `-3` for a formula.
    let text = text.strip_prefix('\'').unwrap_or(text);
    let in_brackets = || text.strip_prefix('(')?.strip_suffix(')');
    text.strip_prefix(['-', '−', '–']).or_else(|| text.strip_suffix('-')).or_else(in_brackets)
}

/// Returns whether a spreadsheet keeps every character of a whole number. It does for `4006381333931`, but not for `0815`.
pub fn survives_spreadsheet(text: &str) -> bool {
    is_digits(text) && !text.starts_with('0') && crate::table::fits_spreadsheet(text)
}

fn is_digits(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Splits a text before the digits at its end: `1.25` into `1.` and `25`.
fn split_last_digits(text: &str) -> (&str, &str) {
    text.split_at(text.len() - text.bytes().rev().take_while(u8::is_ascii_digit).count())
}

/// Returns whether a whole number is written in groups, with `mark` or with [`GAPS`] between them.
fn has_thousands(whole: &str, mark: char) -> bool {
    if split_last_digits(whole).1.len() != 3 {
        return false;
    }
    let mut groups = whole.split(|char| char == mark || GAPS.contains(&char));
    if !groups.clone().all(is_digits) || (whole.contains(mark) && whole.contains(GAPS)) {
        return false;
    }
    let (Some(first), Some(_last)) = (groups.next(), groups.next_back()) else { return false };

    let has_middle_of = |len| groups.clone().all(|group| group.len() == len);
    // India writes 12,34,567.
    let is_regular = has_middle_of(3) || (mark == ',' && has_middle_of(2));
    (1..=3).contains(&first.len()) && !first.starts_with('0') && is_regular
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str, column: Option<Separator>) -> Option<String> {
        NumberText::parse(text)?.to_json(column)
    }

    #[test]
    fn a_number_with_one_meaning_needs_no_column() {
        for (text, json) in [
            ("4,5", "4.5"),
            ("−10,42", "-10.42"),
            ("-0,750", "-0.750"),
            ("'-10.42", "-10.42"),
            ("10,42-", "-10.42"),
            ("(1,234.50)", "-1234.50"),
            ("+1.234,5", "1234.5"),
            ("1 250", "1250"),
            ("-1\u{202f}234,56", "-1234.56"),
            ("1'250.5", "1250.5"),
            ("12,34,567", "1234567"),
            (",5", "0.5"),
            ("1,500E-09", "1.500e-9"),
        ] {
            assert_eq!(read(text, None).as_deref(), Some(json), "{text}");
        }
        assert_eq!(read("1,250", None), None);
    }

    #[test]
    fn the_column_decides_only_what_is_ambiguous() {
        let by_column = |text| [Separator::Point, Separator::Comma].map(|column| read(text, Some(column)).unwrap());
        assert_eq!(by_column("12.500"), ["12.500", "12500"]);
        assert_eq!(by_column("12,500"), ["12500", "12.500"]);
        assert_eq!(by_column("12.5"), ["12.5", "12.5"]);
    }

    #[test]
    fn formulas_dates_and_words_are_no_numbers() {
        for text in
            ["", "-", "-1+2", "=1", "--1", "12,-", "1,2,3", "1.2.2027", "2027-01", "12E3", "E-3", "1E+999", "5 kg"]
        {
            assert_eq!(read(text, Some(Separator::Point)), None, "{text}");
        }
    }

    #[test]
    fn leading_zeros_and_many_digits_make_a_code() {
        let is_code = |text| NumberText::parse(text).unwrap().is_code();
        assert_eq!(["0815", "007.10", "4006381333931", "+4930123456", "+49 170"].map(is_code), [true; 5]);
        assert_eq!(["0", "0,5", "-04.5", "+12", "1250000", "05,5", "+1 250.5"].map(is_code), [false; 7]);
    }
}
