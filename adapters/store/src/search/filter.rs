//! The conditions of a search.

use symphony_adapters::sql::DatabaseError;
use symphony_model::{item::Item, listing::ItemSelection, text::fold};

use crate::dialect::Dialect;
use crate::query::value::{self, Values};

/// Most words in one search. Each is compared with every text.
const WORDS_MAX: usize = 16;

/// Longest search text and filter value, in bytes.
const TERM_LEN_MAX: usize = 512;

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

    /// Returns the conditions in SQL that decide whether an item has the words and the field.
    pub(crate) fn conditions(&self, values: &mut Values, dialect: &Dialect) -> Result<Vec<String>, DatabaseError> {
        // The value is among the texts only to spare most items the slower look at their fields.
        let mut conditions = Vec::new();
        for text in self.words.iter().chain(&self.value_in_text()) {
            conditions.push(format!(r"search_text LIKE {} ESCAPE '\'", values.bind(&like_pattern(text))?));
        }

        let Some(field) = &self.field else { return Ok(conditions) };
        let field = values.bind(field)?;
        conditions.push(match &self.value {
            Some(value) => dialect.field_is.replace("$FIELD", &field).replace("$VALUE", &values.bind(value)?),
            None => dialect.has_field.replace("$FIELD", &field),
        });
        Ok(conditions)
    }

    /// Returns the value as the text of a matching item has it; none if it has another form there.
    pub(crate) fn value_in_text(&self) -> Option<String> {
        let is_searched = !matches!(self.field.as_deref(), Some(Item::SOURCES | Item::DOUBTS));
        self.value.as_deref().filter(|value| is_searched && has_same_form(value)).map(str::to_lowercase)
    }
}

/// Returns whether a field's value has the same form in the item's text.
fn has_same_form(value: &str) -> bool {
    let is_number = value.parse::<f64>().is_ok();
    // JSON writes a number below 0.00001 with an exponent, and PostgreSQL without.
    let is_plain = value.len() <= NUMBER_LEN_MAX && !value.contains(['e', 'E']) && !value.contains("0.0000");
    // The texts that releases up to 0.2.7 have stored may have a space in place of a vertical tab.
    !value.starts_with(['[', '{']) && !value.contains('\x0b') && (!is_number || is_plain)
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
    fn a_value_is_sought_in_the_text_only_if_it_has_the_same_form_there() {
        let in_text = |value: &str| {
            Filter { field: Some("x".into()), value: Some(value.into()), ..Filter::default() }.value_in_text()
        };
        assert_eq!(in_text("12.30").unwrap(), "12.30");
        assert_eq!(in_text("Lamp").unwrap(), "lamp");
        for other_form in ["[1, 2]", "{\"a\": 1}", "1e21", "1000000000000000000000", "-0.0000001"] {
            assert_eq!(in_text(other_form), None, "{other_form}");
        }
    }
}
