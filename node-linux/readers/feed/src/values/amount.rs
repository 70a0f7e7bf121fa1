//! Parses a number both with a decimal point and with a decimal comma.
//!
//! `1.234` may be 1.234 or 1234. The other cells of its column decide later which value counts.

use std::iter::repeat;

use symphony_model::{
    item::Money,
    number::{Digits, Separator},
};

/// Most decimal places of a price. A spreadsheet computes more.
const PLACES_MAX: usize = 6;

/// Most digits before them.
const DIGITS_MAX: usize = 12;

/// The millionths in a whole.
const MICROS: i64 = 1_000_000;

/// The values that a number can have, in millionths.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Amount {
    with_point: Option<i64>,
    with_comma: Option<i64>,
}

impl Amount {
    /// Reads digits and separators. Returns none if they are no number either way.
    pub(crate) fn from_text(text: &str) -> Option<Self> {
        let amount = Self { with_point: read(text, Separator::Point), with_comma: read(text, Separator::Comma) };
        (amount.with_point.is_some() || amount.with_comma.is_some()).then_some(amount)
    }

    /// Reads a number of a workbook.
    pub fn from_number(text: &str) -> Option<Self> {
        let value = read(text, Separator::Point)?;
        Some(Self { with_point: Some(value), with_comma: Some(value) })
    }

    /// Reads a number such as `1.29950E+03`. Returns none if it lacks the digits of the cents, which rounding may have
    /// dropped.
    pub(crate) fn from_scientific(text: &str) -> Option<Self> {
        let (digits, power) = text.split_once(['E', 'e'])?;
        let (whole, fraction) = digits.split_once(['.', ','])?;
        let has_cents = i64::try_from(fraction.len()).ok()? >= i64::from(power.parse::<i8>().ok()?) + 2;
        let number = format!("{whole}.{fraction}e{power}").parse::<f64>().ok().filter(|_| has_cents)?;
        Self::from_number(&number.to_string())
    }

    /// Returns the separator if only one is possible.
    pub fn separator(&self) -> Option<Separator> {
        match (&self.with_point, &self.with_comma) {
            (Some(_), None) => Some(Separator::Point),
            (None, Some(_)) => Some(Separator::Comma),
            _ => None,
        }
    }

    /// Returns its value for comparisons. With two possible values, it is the smaller one.
    pub fn approximate(&self) -> f64 {
        match self.with_point.into_iter().chain(self.with_comma).min().unwrap_or_default() {
            micros if micros < 1 << f64::MANTISSA_DIGITS => micros as f64 / MICROS as f64,
            // A float cannot hold so many millionths, and the division would round a second time.
            micros => Money::of_micros(micros, String::new()).amount.parse().unwrap_or_default(),
        }
    }

    /// Returns it as a whole number: with this separator if that fits, or else in the only way that gives one.
    pub fn whole(&self, separator: Option<Separator>) -> Option<i64> {
        let whole = |value: Option<i64>| value.filter(|micros| micros % MICROS == 0).map(|micros| micros / MICROS);
        match (separator, whole(self.with_point), whole(self.with_comma)) {
            (Some(Separator::Point), point, _) if self.with_point.is_some() => point,
            (Some(Separator::Comma), _, comma) if self.with_comma.is_some() => comma,
            (_, point, comma) => point.xor(comma).or(point.filter(|_| point == comma)),
        }
    }

    /// Returns the millionths with a separator; without one, the value that both give.
    pub fn micros(self, separator: Option<Separator>) -> Option<i64> {
        match separator {
            Some(Separator::Point) => self.with_point,
            Some(Separator::Comma) => self.with_comma,
            None => self.with_point.filter(|_| self.with_point == self.with_comma),
        }
    }
}

/// Returns a number in millionths, rounded half up.
fn read(text: &str, decimal: Separator) -> Option<i64> {
    let digits = Digits::parse(text, decimal)?;
    if digits.whole().nth(DIGITS_MAX).is_some() {
        return None;
    }

    let append = |number: u64, digit: u8| 10 * number + u64::from(digit - b'0');
    let places = digits.fraction.bytes().chain(repeat(b'0')).take(PLACES_MAX + 1);
    let tenths_of_micros = places.fold(digits.whole().fold(0, append), append);
    i64::try_from((tenths_of_micros + 5) / 10).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_rounded_to_millionths() {
        for (text, micros) in [
            ("0012.5", Some(12_500_000)),
            ("0.00000049", Some(0)),
            ("0.0000005", Some(1)),
            ("999,999,999,999.9999999", Some(1_000_000_000_000_000_000)),
            ("1000000000000", None),
        ] {
            assert_eq!(read(text, Separator::Point), micros, "{text}");
        }
    }

    #[test]
    fn the_approximate_value_is_the_nearest_float() {
        for text in ["0.1", "19.99", "9007199254.740993", "400638133393", "123456789012.345678"] {
            assert_eq!(Amount::from_number(text).unwrap().approximate(), text.parse::<f64>().unwrap(), "{text}");
        }
    }
}
