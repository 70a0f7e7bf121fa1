//! Conversion of values to what both databases can store, and back.

use std::borrow::Cow;

use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;

use super::DatabaseError;
use crate::item::Item;

/// Longest key, in bytes. An index entry of PostgreSQL has at most about 2,700 bytes and holds up to two keys.
const KEY_LEN_MAX: usize = 512;

/// Longest path of a file, in bytes.
const PATH_LEN_MAX: usize = 2048;

/// Replaces U+0000, which PostgreSQL's text cannot hold.
const NUL_REPLACEMENT: &str = "\u{fffd}";

/// Returns text that both databases can store.
pub(super) fn text(text: &str) -> String {
    text.replace('\0', NUL_REPLACEMENT)
}

/// Checks that a key fits into an index.
///
/// # Errors
/// [`DatabaseError::Invalid`].
pub(super) fn check_key(what: &str, key: &str) -> Result<(), DatabaseError> {
    check_len(what, key, KEY_LEN_MAX)
}

/// Checks that a path fits into an index.
///
/// # Errors
/// [`DatabaseError::Invalid`].
pub(super) fn check_path(path: &str) -> Result<(), DatabaseError> {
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
///
/// # Errors
/// [`DatabaseError::Invalid`] for values that JSON cannot hold.
pub(super) fn rows<T: Serialize>(rows: &[T]) -> Result<String, DatabaseError> {
    let json = json(&rows)?;
    if !json.contains(r"\u0000") {
        return Ok(json);
    }
    let mut value = serde_json::from_str(&json).map_err(|error| DatabaseError::Invalid(error.to_string()))?;
    replace_nul(&mut value);
    Ok(value.to_string())
}

/// Returns keys as [`rows`], each with its key in `value ->> 0`.
pub(super) fn keys<T: Serialize>(keys: impl Iterator<Item = T>) -> Result<String, DatabaseError> {
    rows(&keys.map(|key| [key]).collect::<Vec<_>>())
}

/// Returns an item as it is after it was stored.
pub(super) fn storable(item: &Item) -> Result<Cow<'_, Item>, DatabaseError> {
    let Item { id, site, url, title, fields, scraped_at_ms: _ } = item;
    let mut texts = [id, site, url, title].into_iter().chain(fields.keys());
    if !texts.any(|text| text.contains('\0')) && !fields.values().any(has_nul) {
        return Ok(Cow::Borrowed(item));
    }
    let [item] = parse(&rows(&[item])?)?;
    Ok(Cow::Owned(item))
}

/// Returns a value as JSON.
pub(super) fn json(value: &impl Serialize) -> Result<String, DatabaseError> {
    serde_json::to_string(value).map_err(|error| DatabaseError::Invalid(error.to_string()))
}

/// Reads JSON from the database.
///
/// # Errors
/// [`DatabaseError::Unavailable`] if it has another form, which only a change by hand can cause.
pub(super) fn parse<T: DeserializeOwned>(json: &str) -> Result<T, DatabaseError> {
    serde_json::from_str(json).map_err(|error| DatabaseError::Unavailable(format!("stored JSON: {error}")))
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

/// Converts a number for the database.
///
/// # Errors
/// [`DatabaseError::Invalid`] above `i64::MAX`.
pub(super) fn integer(number: u64) -> Result<i64, DatabaseError> {
    i64::try_from(number).map_err(|_| DatabaseError::Invalid(format!("{number} is too large")))
}

/// Converts a number from the database.
///
/// # Errors
/// [`DatabaseError::Unavailable`] if it is out of range, which only a change by hand can cause.
pub(super) fn unsigned<T: TryFrom<i64>>(number: i64) -> Result<T, DatabaseError> {
    T::try_from(number).map_err(|_| DatabaseError::Unavailable(format!("stored number {number} is out of range")))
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
