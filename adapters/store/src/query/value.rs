//! Conversion of values to what both databases can store.

use std::{io, ops::Range, time::Duration};

use serde::Serialize;
use serde_json::{
    Value,
    ser::{CompactFormatter, Formatter},
};
use sqlx::{Any, Arguments as _, Encode, Type, any::AnyArguments};
use symphony_adapters::sql::DatabaseError;
use symphony_model::item::Item;

/// Longest key, in bytes. An index entry of PostgreSQL has at most about 2,700 bytes and holds up to two keys.
const KEY_LEN_MAX: usize = 512;

/// Longest path of a file, in bytes.
const PATH_LEN_MAX: usize = 2048;

/// Replaces U+0000, which PostgreSQL's text cannot hold.
const NUL_REPLACEMENT: &str = "\u{fffd}";

/// Floating-point numbers that JSON writes with an exponent, and that would be read as integers without it.
const LIKE_INTEGERS: Range<f64> = 1e16..2e19;

/// The values of the parameters of a statement.
#[derive(Default)]
pub struct Values(pub(crate) AnyArguments);

/// A value that a statement can take. Text is made storable, and a number must fit into `BIGINT`.
pub trait Parameter: Sync {
    /// Adds the value as the next parameter.
    fn add_to(&self, values: &mut Values) -> Result<(), DatabaseError>;
}

impl Values {
    /// Collects the values of some parameters.
    pub fn new(parameters: &[&dyn Parameter]) -> Result<Self, DatabaseError> {
        let mut values = Self::default();
        parameters.iter().try_for_each(|parameter| parameter.add_to(&mut values))?;
        Ok(values)
    }

    /// Adds a value, and returns its placeholder.
    pub(crate) fn bind(&mut self, parameter: &dyn Parameter) -> Result<String, DatabaseError> {
        parameter.add_to(self)?;
        Ok(format!("${}", self.0.len()))
    }

    /// Adds a value as it is. Text must be [storable](text) already.
    pub(crate) fn add<'v>(&mut self, value: impl Encode<'v, Any> + Type<Any>) -> Result<(), DatabaseError> {
        Ok(self.0.add(value).map_err(sqlx::Error::Encode)?)
    }
}

macro_rules! parameters {
    ($($($type:ty),+ => |$value:ident| $stored:expr;)+) => {$($(
        impl Parameter for $type {
            fn add_to(&self, values: &mut Values) -> Result<(), DatabaseError> {
                let $value = self;
                values.add($stored)
            }
        }
    )+)+};
}

parameters! {
    i32, i64, Option<i64>, &[u8] => |value| *value;
    bool, u16, u32 => |value| i64::from(*value);
    u64, usize => |value| i64::try_from(*value).map_err(|_| DatabaseError::Invalid(format!("{value} is too large")))?;
    &str, String => |value| text(value);
    Option<&str> => |value| value.map(text);
}

/// Declares a struct that is one of the [`rows`] of a batch. It travels as an array of its fields, because PostgreSQL
/// takes a quarter longer for objects. Its statements give each element the name of its field.
macro_rules! batch_row {
    ($(#[$doc:meta])* $visibility:vis struct $name:ident<'a> for $($statement:ident),+ { $($field:ident: $type:ty,)+ }) => {
        $(#[$doc])*
        $visibility struct $name<'a> { $(#[doc = concat!("The column `", stringify!($field), "`.")] $visibility $field: $type,)+ }

        impl serde::Serialize for $name<'_> {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                let mut row = serializer.serialize_seq(None)?;
                $(serde::ser::SerializeSeq::serialize_element(&mut row, &self.$field)?;)+
                serde::ser::SerializeSeq::end(row)
            }
        }

        #[test]
        fn statements_name_the_elements_of_a_batch_after_its_fields() {
            let fields = [$(stringify!($field)),+];
            let statements = [$($statement),+];
            for element in statements.iter().flat_map(|statement| statement.split("value ->").skip(1)) {
                let mut words = element.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
                let place: usize = words.find_map(|word| word.parse().ok()).unwrap();
                assert_eq!(words.find(|word| word.starts_with(char::is_lowercase)), Some(fields[place]));
            }
        }
    };
}
pub(crate) use batch_row;

/// Returns text that both databases can store.
pub(crate) fn text(text: &str) -> String {
    text.replace('\0', NUL_REPLACEMENT)
}

/// Checks that a key fits into an index.
pub(crate) fn check_key(what: &str, key: &str) -> Result<(), DatabaseError> {
    check_len(what, key, KEY_LEN_MAX)
}

/// Checks that a path fits into an index.
pub(crate) fn check_path(path: &str) -> Result<(), DatabaseError> {
    check_len("path", path, PATH_LEN_MAX)
}

fn check_len(what: &str, text: &str, len_max: usize) -> Result<(), DatabaseError> {
    match text.len() {
        0 => Err(DatabaseError::Invalid(format!("{what} is empty"))),
        len if len > len_max => Err(DatabaseError::Invalid(format!("{what} has {len} bytes, more than {len_max}"))),
        _ => Ok(()),
    }
}

/// Returns the rows of a batch as one JSON array, the only parameter of its statement.
pub(crate) fn rows<T: Serialize>(rows: &[T]) -> Result<String, DatabaseError> {
    let json = jsonb(&rows)?;
    if !json.contains(r"\u0000") {
        return Ok(json);
    }
    let mut value = serde_json::from_str(&json).map_err(|error| DatabaseError::Invalid(error.to_string()))?;
    replace_nul(&mut value);
    jsonb(&value)
}

/// Returns keys as `rows`, each with its key in `value ->> 0`.
pub fn keys<T: Serialize>(keys: impl Iterator<Item = T>) -> Result<String, DatabaseError> {
    rows(&keys.map(|key| [key]).collect::<Vec<_>>())
}

/// Returns an item as it is after it was stored.
pub(crate) fn storable(item: Item) -> Result<Item, DatabaseError> {
    let Item { id, site, url, title, fields, scraped_at_ms: _ } = &item;
    let has_nul_in_text = [id, site, url, title].into_iter().chain(fields.keys()).any(|text| text.contains('\0'));
    if !has_nul_in_text && !fields.values().any(has_nul) {
        return Ok(item);
    }
    tracing::warn!(?site, item = ?id, "an item has the character U+0000, which is stored as U+FFFD");
    let [item] = serde_json::from_str(&rows(&[&item])?).map_err(|error| DatabaseError::Invalid(error.to_string()))?;
    Ok(item)
}

/// Returns a value as JSON.
pub fn json(value: &impl Serialize) -> Result<String, DatabaseError> {
    serde_json::to_string(value).map_err(|error| DatabaseError::Invalid(error.to_string()))
}

/// Returns the time after a duration. One year is the most, so that sums of times do not overflow.
pub(crate) fn after(at_ms: i64, duration: Duration) -> i64 {
    const YEAR_MS: i64 = 365 * 24 * 3600 * 1000;
    at_ms.saturating_add(i64::try_from(duration.as_millis()).map_or(YEAR_MS, |ms| ms.min(YEAR_MS)))
}

/// Returns JSON whose numbers keep their types in PostgreSQL's `jsonb`, which drops an exponent, but keeps a fraction.
fn jsonb(value: &impl Serialize) -> Result<String, DatabaseError> {
    struct WithFraction;
    impl Formatter for WithFraction {
        fn write_f64<W: io::Write + ?Sized>(&mut self, writer: &mut W, number: f64) -> io::Result<()> {
            if LIKE_INTEGERS.contains(&number.abs()) {
                write!(writer, "{number}.0")
            } else {
                CompactFormatter.write_f64(writer, number)
            }
        }
    }

    let mut serializer = serde_json::Serializer::with_formatter(Vec::new(), WithFraction);
    value.serialize(&mut serializer).map_err(|error| DatabaseError::Invalid(error.to_string()))?;
    String::from_utf8(serializer.into_inner()).map_err(|error| DatabaseError::Invalid(error.to_string()))
}

fn has_nul(value: &Value) -> bool {
    match value {
        Value::String(string) => string.contains('\0'),
        Value::Array(values) => values.iter().any(has_nul),
        Value::Object(map) => map.iter().any(|(key, value)| key.contains('\0') || has_nul(value)),
        Value::Null | Value::Bool(_) | Value::Number(_) => false,
    }
}

fn replace_nul(value: &mut Value) {
    match value {
        Value::String(string) => *string = text(string),
        Value::Array(values) => values.iter_mut().for_each(replace_nul),
        Value::Object(map) => {
            *map = std::mem::take(map)
                .into_iter()
                .map(|(key, mut value)| {
                    replace_nul(&mut value);
                    (text(&key), value)
                })
                .collect();
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn nul_is_replaced_everywhere_and_nothing_else_changes() {
        let json = rows(&[json!({"a\0b": ["c\0", {"d": "\0e"}], "f": r"\u0000", "g": 1.5})]).unwrap();
        let value: Value = serde_json::from_str(&json).unwrap();
        assert_eq!(value, json!([{"a\u{fffd}b": ["c\u{fffd}", {"d": "\u{fffd}e"}], "f": r"\u0000", "g": 1.5}]));
    }

    #[test]
    fn keys_have_limits() {
        assert!(check_key("id", "").is_err());
        assert!(check_key("id", &"x".repeat(KEY_LEN_MAX)).is_ok());
        assert!(check_key("id", &"x".repeat(KEY_LEN_MAX + 1)).is_err());
    }
}
