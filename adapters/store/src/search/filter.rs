//! The conditions of a search, and which of them the index covers.

use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    item::Item,
    listing::ItemSelection,
    text::{AMOUNTS_MARK, fold},
};

use crate::query::value;

/// Most words in one search. Each is compared with every text.
const WORDS_MAX: usize = 16;

/// Longest search text and filter value, in bytes.
const TERM_LEN_MAX: usize = 512;

/// Letters of the shortest text that the index can find. It consists of trigrams.
const INDEXED_LEN_MIN: usize = 3;

/// Longest number, in digits, that has the same form in JSON and in both databases.
const NUMBER_LEN_MAX: usize = 15;

/// Conditions on items. Empty values, as HTML forms send them, are no conditions.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Filter {
    /// Words that the item's text must contain, in lower case and without accents.
    pub(crate) words: Vec<String>,
    pub(crate) site: Option<String>,
    pub(crate) field: Option<String>,
    pub(crate) value: Option<String>,
}

impl Filter {
    /// Reads a query.
    ///
    /// # Errors
    /// [`DatabaseError::Invalid`] for a text that is too long, and for a value without a field.
    pub(crate) fn new(query: &ItemSelection) -> Result<Self, DatabaseError> {
        let filter = Self {
            words: words(query.search.as_deref())?,
            site: term("site", query.site.as_deref())?,
            field: term("field", query.field.as_deref())?,
            value: term("value", query.value.as_deref())?,
        };
        match (&filter.field, &filter.value) {
            (None, Some(_)) => Err(DatabaseError::Invalid("a value needs the name of its field".into())),
            _ => Ok(filter),
        }
    }

    /// Returns the texts that a matching item must contain and that the index can find.
    pub(crate) fn indexed_texts(&self) -> impl Iterator<Item = String> {
        self.words.iter().cloned().chain(self.value_in_text()).filter(|text| is_indexed(text))
    }

    /// Returns the value as the text of a matching item has it; none if it has another form there.
    pub(crate) fn value_in_text(&self) -> Option<String> {
        let is_searched = !matches!(self.field.as_deref(), Some(Item::SOURCES | Item::DOUBTS));
        self.value.as_deref().filter(|value| is_searched && has_same_form(value)).map(str::to_lowercase)
    }

    /// Returns whether the index covers any condition.
    pub(crate) fn is_indexed(&self) -> bool {
        self.field.is_some() || self.indexed_texts().next().is_some()
    }
}

/// Returns whether the index can find a text.
pub(crate) fn is_indexed(text: &str) -> bool {
    text.chars().count() >= INDEXED_LEN_MIN
}

/// Returns whether a field's value has the same form in the item's text.
fn has_same_form(value: &str) -> bool {
    let is_number = value.parse::<f64>().is_ok();
    let is_plain = value.len() <= NUMBER_LEN_MAX && !value.contains(['e', 'E']);
    !value.starts_with(['[', '{']) && !value.contains(AMOUNTS_MARK) && (!is_number || is_plain)
}

fn term(what: &str, term: Option<&str>) -> Result<Option<String>, DatabaseError> {
    match term {
        None | Some("") => Ok(None),
        Some(term) if term.len() <= TERM_LEN_MAX => Ok(Some(value::text(term))),
        Some(_) => Err(DatabaseError::Invalid(format!("{what} has more than {TERM_LEN_MAX} bytes"))),
    }
}

fn words(search: Option<&str>) -> Result<Vec<String>, DatabaseError> {
    let search = fold(&term("search", search)?.unwrap_or_default());
    let words: Vec<_> = search.split_whitespace().map(str::to_owned).collect();
    if words.len() > WORDS_MAX {
        return Err(DatabaseError::Invalid(format!("search has more than {WORDS_MAX} words")));
    }
    Ok(words)
}

/// Returns a pattern for `LIKE` that finds a text anywhere. Wildcards in the text are escaped.
pub(crate) fn like_pattern(text: &str) -> String {
    let mut pattern = String::with_capacity(text.len() + 2);
    pattern.push('%');
    for char in text.chars() {
        if matches!(char, '%' | '_' | '\\') {
            pattern.push('\\');
        }
        pattern.push(char);
    }
    pattern.push('%');
    pattern
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_texts_that_the_index_can_find_are_searched_in_it() {
        let indexed = |search: &str, field: &str, value: &str| -> Vec<String> {
            let some = |text: &str| Some(text.to_owned());
            let query = ItemSelection {
                search: some(search),
                field: some(field),
                value: some(value),
                ..ItemSelection::default()
            };
            Filter::new(&query).unwrap().indexed_texts().collect()
        };
        assert_eq!(indexed("Ab äÖü abcd", "", ""), ["aou", "abcd"]);
        assert_eq!(indexed("", "price", "12.30"), ["12.30"]);
        assert_eq!(indexed("", "name", "Lamp"), ["lamp"]);
        for other_form in ["[1, 2]", "{\"a\": 1}", "1e21", "1000000000000000000000"] {
            assert_eq!(indexed("", "x", other_form), [""; 0], "{other_form}");
        }
    }
}
