//! Decimal numbers in the notations of different countries: `1,234.50`, `1.234,50`, `1 234,50`, `12,34,567.00`.

use std::fmt;

use crate::locale::Separator;

/// A decimal number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Decimal {
    pub(crate) negative: bool,
    /// Digits, at least one, without leading zeros.
    pub(crate) whole: String,
    /// Digits after the decimal point; may be empty.
    pub(crate) fraction: String,
}

impl Decimal {
    /// Reads digits with points, commas and spaces; none if the separators do not fit a number, as in dates and
    /// versions. `ambiguous_is_decimal` decides about the [`ambiguous_separator`].
    pub(crate) fn read(digits: &str, ambiguous_is_decimal: bool) -> Option<Self> {
        let groups = !ambiguous_is_decimal && ambiguous_separator(digits).is_some();
        let last = digits.chars().rfind(|c| matches!(c, '.' | ','));
        let decimal = last.filter(|&separator| !groups && digits.matches(separator).count() == 1);
        let (whole, fraction) = decimal.and_then(|separator| digits.split_once(separator)).unwrap_or((digits, ""));
        let sound = fraction.bytes().all(|byte| byte.is_ascii_digit());
        Some(Self::new(&ungroup(whole).filter(|_| sound)?, fraction))
    }

    fn new(whole: &str, fraction: &str) -> Self {
        let whole = Some(whole.trim_start_matches('0')).filter(|it| !it.is_empty()).unwrap_or("0");
        Self { negative: false, whole: whole.to_owned(), fraction: fraction.to_owned() }
    }

    /// Multiplies by ten to the power of `exponent`.
    pub(crate) fn scaled(&self, exponent: isize) -> Self {
        let zeros = "0".repeat(exponent.unsigned_abs());
        let digits = format!("{zeros}{}{}{zeros}", self.whole, self.fraction);
        let point = (zeros.len() + self.whole.len()).saturating_add_signed(exponent);
        let (whole, fraction) = digits.split_at_checked(point).unwrap_or((&digits, ""));
        Self { negative: self.negative, ..Self::new(whole, fraction.trim_end_matches('0')) }
    }

    /// Returns whether all decimal digits are zero.
    pub(crate) fn is_integer(&self) -> bool {
        self.fraction.bytes().all(|digit| digit == b'0')
    }
}

impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = if self.negative { "-" } else { "" };
        write!(f, "{sign}{}", self.whole)?;
        if !self.fraction.is_empty() {
            write!(f, ".{}", self.fraction)?;
        }
        Ok(())
    }
}

/// Returns the separator of a number like `1.234`, which may be decimal or separate thousands.
pub(crate) fn ambiguous_separator(digits: &str) -> Option<Separator> {
    let (whole, rest) = digits.split_once(['.', ','])?;
    let ambiguous = rest.len() == 3
        && (1..=3).contains(&whole.len())
        && !whole.starts_with('0')
        && whole.bytes().chain(rest.bytes()).all(|byte| byte.is_ascii_digit());
    ambiguous.then(|| if digits.contains(',') { Separator::Comma } else { Separator::Point })
}

/// Removes one kind of separator if it separates thousands (or lakhs).
pub(super) fn ungroup(whole: &str) -> Option<String> {
    let Some(separator) = whole.chars().find(|c| !c.is_ascii_digit()) else { return Some(whole.to_owned()) };
    let groups: Vec<&str> = whole.split(separator).collect();
    let (first, rest) = groups.split_first()?;
    let (last, middle) = rest.split_last()?;
    let thousands = middle.iter().all(|group| group.len() == 3);
    let lakhs = middle.iter().all(|group| group.len() == 2) && first.len() <= 2;
    let digits = groups.concat();
    let sound = (1..=3).contains(&first.len())
        && last.len() == 3
        && (thousands || lakhs)
        && digits.bytes().all(|byte| byte.is_ascii_digit());
    sound.then_some(digits)
}
