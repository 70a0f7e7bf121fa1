//! Pages of a list. A cursor names the last row of a page, so rows that are stored meanwhile do not shift the next one.

use symphony_adapters::sql::DatabaseError;
use symphony_model::records::Page;

const LIMIT_DEFAULT: u32 = 50;
const LIMIT_MAX: u32 = 200;

/// Position in a list that is ordered by time and key, the latest first.
#[derive(Debug, PartialEq, Eq)]
pub struct Cursor {
    /// The number by which the list is ordered. For most lists, that is a time.
    pub stored_at_ms: i64,
    /// Orders the rows with the same number.
    pub key: String,
}

impl Cursor {
    /// Reads a cursor of this list.
    ///
    /// # Errors
    /// [`DatabaseError::Invalid`] for anything that [`Cursor::encode`] did not write for the same list.
    pub fn decode(list: &str, text: &str) -> Result<Self, DatabaseError> {
        Self::parse(list, text)
            .filter(|cursor| cursor.encode(list) == text)
            .ok_or_else(|| DatabaseError::Invalid("the cursor is not one of this list".into()))
    }

    fn parse(list: &str, text: &str) -> Option<Self> {
        let text = String::from_utf8(hex::decode(text).ok()?).ok()?;
        let (stored_at_ms, key) = text.strip_prefix(list)?.strip_prefix('.')?.split_once('.')?;
        Some(Self { stored_at_ms: stored_at_ms.parse().ok()?, key: key.into() })
    }

    /// Returns the cursor as a text that is valid only for this `list`.
    pub fn encode(&self, list: &str) -> String {
        hex::encode(format!("{list}.{}.{}", self.stored_at_ms, self.key))
    }
}

/// Returns the number of rows on a page.
///
/// # Errors
/// [`DatabaseError::Invalid`] outside 1 to 200.
pub fn limit(limit: Option<u32>) -> Result<u32, DatabaseError> {
    match limit.unwrap_or(LIMIT_DEFAULT) {
        limit @ 1..=LIMIT_MAX => Ok(limit),
        limit => Err(DatabaseError::Invalid(format!("the limit is {limit}, but must be 1 to {LIMIT_MAX}"))),
    }
}

/// Makes a page. `rows` were fetched with a limit of one more, which tells whether there is a next page.
pub(crate) fn page<T>(list: &str, mut rows: Vec<T>, limit: u32, position: impl Fn(&T) -> Cursor) -> Page<T> {
    let limit = limit as usize;
    let more = rows.len() > limit;
    rows.truncate(limit);
    let next = rows.last().filter(|_| more).map(|last| position(last).encode(list));
    Page { rows, next }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_cursor_of_the_same_list_is_taken() {
        let cursor = Cursor { stored_at_ms: 1_763_000_000_000, key: "a.b".into() };
        let text = cursor.encode("items");
        assert_eq!(Cursor::decode("items", &text).unwrap(), cursor);
        let forged = hex::encode("items.+5.x");
        for text in ["", "zz", "00", "ff", &text.to_uppercase(), &text[1..], &forged, &hex::encode("items.5")] {
            assert!(Cursor::decode("items", text).is_err(), "{text}");
        }
        assert!(Cursor::decode("files", &text).is_err());
    }
}
