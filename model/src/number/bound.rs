//! Splits off what may stand around the number of a reading: a bound as in `<0,010`, or a unit as in `4%` and `95 °C`.

use serde_json::Value;

use super::NumberText;

/// The signs of bounds. The longer ones come first.
const SIGNS: [(&str, Bound); 6] = [
    ("<=", Bound::AtMost),
    (">=", Bound::AtLeast),
    ("≤", Bound::AtMost),
    ("≥", Bound::AtLeast),
    ("<", Bound::Below),
    (">", Bound::Above),
];

/// The units that may also stand before their number.
const SYMBOLS: [char; 5] = ['%', '$', '€', '£', '¥'];

/// Other signs with which a unit may start, apart from letters.
const UNIT_SIGNS: [char; 6] = ['°', '℃', '℉', '‰', '"', '/'];

/// Longest number with a unit, in bytes.
const READING_SIZE_MAX: usize = 64;

/// Most words of a unit, as in `fl oz`.
const UNIT_WORDS_MAX: usize = 2;

/// Where the true value lies, seen from the number that is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bound {
    /// `<5`
    Below,
    /// `≤5`
    AtMost,
    /// `≥5` or `5+`
    AtLeast,
    /// `>5`
    Above,
}

/// The parts of a text that may be a reading.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Notation<'a> {
    /// The bound; none for an exact value.
    pub bound: Option<Bound>,
    /// The text without its bound and its unit.
    pub number: &'a str,
    /// The unit as it is written; empty without one.
    pub unit: &'a str,
}

impl<'a> Notation<'a> {
    /// Splits any text. The rest need not be a number.
    pub fn split(text: &'a str) -> Self {
        // Most readings are bare numbers.
        if text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'.' | b',' | b'-')) {
            return Self { bound: None, number: text, unit: "" };
        }

        let text = text.trim();
        let after_sign = SIGNS.iter().find_map(|(sign, bound)| Some((Some(*bound), text.strip_prefix(sign)?)));
        let before_plus = || Some((Some(Bound::AtLeast), text.strip_suffix('+')?));
        let (bound, rest) = after_sign.or_else(before_plus).unwrap_or((None, text));

        let rest = rest.trim();
        let unsigned = rest.trim_start_matches(SYMBOLS);
        let symbol = rest.strip_suffix(unsigned).unwrap_or_default();
        let (number, unit) = split_unit(unsigned.trim_start()).unwrap_or((unsigned.trim_start(), symbol));
        Self { bound, number, unit }
    }

    /// Returns whether its unit is more than a symbol such as `%`.
    pub fn has_named_unit(&self) -> bool {
        !self.unit.trim_matches(SYMBOLS).is_empty()
    }

    /// Returns the unit in the spelling by which units are compared: `° C` is `°C`, and `days` is `day`.
    ///
    /// A plain number has the empty unit. A plain 0, which fits any unit, has none.
    pub fn unit_name(&self) -> Option<String> {
        if self.unit.is_empty() {
            return self.number.bytes().any(|byte| matches!(byte, b'1'..=b'9')).then(String::new);
        }
        let name = self.unit.replace(|char: char| char.is_whitespace() || char == '.', "");
        // The `s` of `ms` and of `km/s` is no plural.
        let singular = name.strip_suffix('s').filter(|rest| rest.len() > 2 && !rest.contains('/'));
        Some(singular.unwrap_or(&name).to_owned())
    }
}

/// Returns the [unit](Notation::unit_name) of a value that is a number, or a text with one.
pub(crate) fn unit_of(value: &Value) -> Option<String> {
    match value {
        Value::Number(number) => (number.as_f64() != Some(0.0)).then(String::new),
        Value::String(text) => {
            let notation = Notation::split(text);
            NumberText::parse(notation.number).and_then(|_| notation.unit_name())
        }
        _ => None,
    }
}

/// Returns whether two values both name a unit, and not the same one.
pub(crate) fn have_other_units(one: Option<&Value>, other: Option<&Value>) -> bool {
    let named = |value: Option<&Value>| unit_of(value?).filter(|unit| !unit.is_empty());
    named(one).is_some_and(|one| named(other).is_some_and(|other| one != other))
}

/// Splits a text such as `4,5 °C` after its number.
fn split_unit(text: &str) -> Option<(&str, &str)> {
    if text.len() > READING_SIZE_MAX || text.starts_with(char::is_alphabetic) {
        return None;
    }
    let starts_unit = |char: char| char.is_alphabetic() || SYMBOLS.contains(&char) || UNIT_SIGNS.contains(&char);
    let parts = text.match_indices(starts_unit).map(|(at, _)| text.split_at(at));
    parts
        .map(|(number, unit)| (number.trim_end(), unit))
        .find(|(number, unit)| NumberText::parse(number).is_some() && is_unit(unit))
}

/// Returns whether a text after a number can be its unit. `m3` and `l/100 km` can, but not the rest of `4x4` or of `1/2`.
fn is_unit(text: &str) -> bool {
    let has_digit = |part: &str| part.bytes().any(|byte| byte.is_ascii_digit());
    let name = text.split('/').next().filter(|name| !name.is_empty()).unwrap_or(text);
    let has_number = has_digit(name) && has_digit(&name.replace("m2", "").replace("m3", ""));
    !has_number && text.split_whitespace().count() <= UNIT_WORDS_MAX
}
