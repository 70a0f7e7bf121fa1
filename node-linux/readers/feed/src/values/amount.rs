//! Parses a number both with a decimal point and with a decimal comma.
//!
//! `1.234` may be 1.234 or 1234. The other cells of its column decide later which value counts.

use symphony_model::{
    item::Money,
    number::{Digits, Separator},
};

/// Most decimal places of a price. A spreadsheet computes more.
const PLACES_MAX: usize = 6;

/// Most digits before them.
const DIGITS_MAX: usize = 12;

/// The values that a number can have, each with at least two decimal places.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Amount {
    with_point: Option<String>,
    with_comma: Option<String>,
}

impl Amount {
    /// Reads digits and separators. Returns none if they are no number either way.
    pub(crate) fn from_text(text: &str) -> Option<Self> {
        let amount = Self { with_point: read(text, Separator::Point), with_comma: read(text, Separator::Comma) };
        (amount.with_point.is_some() || amount.with_comma.is_some()).then_some(amount)
    }

    /// Reads a number of a workbook.
    pub(crate) fn from_number(text: &str) -> Option<Self> {
        let value = read(text, Separator::Point)?;
        Some(Self { with_point: Some(value.clone()), with_comma: Some(value) })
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
    pub(crate) fn separator(&self) -> Option<Separator> {
        match (&self.with_point, &self.with_comma) {
            (Some(_), None) => Some(Separator::Point),
            (None, Some(_)) => Some(Separator::Comma),
            _ => None,
        }
    }

    /// Returns its value for comparisons. With two possible values, it is the smaller one.
    pub(crate) fn approximate(&self) -> f64 {
        let values = [&self.with_point, &self.with_comma].into_iter().flatten().filter_map(|value| value.parse().ok());
        values.reduce(f64::min).unwrap_or_default()
    }

    /// Returns it as a whole number: with this separator if that fits, or else in the only way that gives one.
    pub(crate) fn whole(&self, separator: Option<Separator>) -> Option<i64> {
        let whole = |value: &Option<String>| value.as_ref()?.strip_suffix(".00")?.parse().ok();
        match (separator, whole(&self.with_point), whole(&self.with_comma)) {
            (Some(Separator::Point), point, _) if self.with_point.is_some() => point,
            (Some(Separator::Comma), _, comma) if self.with_comma.is_some() => comma,
            (_, point, comma) => point.xor(comma).or(point.filter(|_| point == comma)),
        }
    }

    /// Returns the value with a separator; without one, the value that both give.
    pub(crate) fn value(self, separator: Option<Separator>) -> Option<String> {
        match separator {
            Some(Separator::Point) => self.with_point,
            Some(Separator::Comma) => self.with_comma,
            None => self.with_point.filter(|value| Some(value) == self.with_comma.as_ref()),
        }
    }
}

fn read(text: &str, decimal: Separator) -> Option<String> {
    let digits = Digits::parse(text, decimal)?;
    let whole = Some(digits.whole()).filter(|whole| whole.len() <= DIGITS_MAX)?;
    let fraction = digits.fraction;
    let tenths_of_micros: u64 = format!("0{whole}{fraction:0<len$.len$}", len = PLACES_MAX + 1).parse().ok()?;
    Some(Money::of_micros(i64::try_from((tenths_of_micros + 5) / 10).ok()?, String::new()).amount)
}
