//! Reads numbers in the notations and digits of different countries.

pub(crate) mod decimal;
pub(crate) mod numeral;

use scraper::ElementRef;
use serde_json::{Number, Value};

use self::{
    decimal::{Decimal, ambiguous_separator},
    numeral::{Purpose, ends_in_minus},
};
use crate::{
    line::Line,
    locale::{Locale, Separator},
    style::Role,
};

/// Returns the first number that an element shows, like [`from_text`]. Digits of different elements are different
/// numbers, and crossed-out numbers come last.
pub fn from_element(element: ElementRef<'_>, locale: &Locale<'_>) -> Option<Value> {
    first(&Line::from_element(element), locale)
}

/// Returns the first number in a text as JSON, as an integer if possible.
///
/// Unless the site sets its decimal separator, `1,234` is 1234 and `1.234` is 1.234.
pub fn from_text(text: &str, locale: &Locale<'_>) -> Option<Value> {
    first(&Line::from_text(text), locale)
}

fn first(line: &Line, locale: &Locale<'_>) -> Option<Value> {
    let separator = locale.settings().decimal.unwrap_or(Separator::Point);
    let mut numerals = numeral::find(line, Purpose::Number);
    numerals.sort_by_key(|it| it.style.role == Role::CrossedOut);
    let decimal = numerals.iter().find_map(|it| {
        let decimal = Decimal::read(&it.digits, ambiguous_separator(&it.digits) == Some(separator))?;
        Some(Decimal { negative: ends_in_minus(line.before(it.start)), ..decimal })
    })?;
    let text = decimal.to_string();
    if decimal.is_integer()
        && let Ok(integer) = text.split('.').next()?.parse::<i64>()
    {
        return Some(Value::Number(integer.into()));
    }
    Number::from_f64(text.parse().ok()?).map(Value::Number)
}
