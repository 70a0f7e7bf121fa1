//! Searching in the indexes of item texts, which consist of trigrams.
//!
//! Words and [amounts](is_amount) have an index each. A text that looks like an amount may be in either.
//!
//! For example, a user searches for `kettle 49.90` among the items whose field `colour` is `red`. The SQL below has the
//! values in place of their parameters. [`matching`] gives the conditions that decide whether an item matches. For
//! PostgreSQL, they are:
//!
//! ```sql
//! search_text LIKE '%kettle%' ESCAPE '\'
//! search_text LIKE '%49.90%' ESCAPE '\'
//! fields ? 'colour' AND COALESCE(fields -> 'colour' ->> 'amount', fields ->> 'colour') = 'red'
//! ```
//!
//! [`condition`] adds one that only makes the database use the indexes. It may let too many items pass, but never too
//! few. `49.90` looks like an amount, so it is looked up in both indexes:
//!
//! ```sql
//! id = ANY (ARRAY((
//!     SELECT id FROM item_texts WHERE true
//!         AND words LIKE '%kettle%' ESCAPE '\'
//!         AND names ? 'colour' AND words LIKE E'%\nred\n%' ESCAPE '\'
//!         AND words LIKE '%49.90%' ESCAPE '\'
//!     UNION ALL
//!     SELECT id FROM items WHERE split_part(search_text, E'\x0b\x0c\x0b', 2) LIKE '%49.90%' ESCAPE '\'
//! )))
//! ```
//!
//! Each further amount adds such a union, joined by `INTERSECT`. If the [`Estimate`] finds `kettle` common, its line is
//! left out. For SQLite, the condition is this, where `\n` stands for a line break:
//!
//! ```sql
//! number IN (
//!     SELECT rowid FROM items_text_words WHERE items_text_words MATCH 'search_text : "49.90"'
//!     UNION
//!     SELECT rowid FROM items_text_amounts WHERE items_text_amounts MATCH 'amounts : "49.90"'
//!     INTERSECT
//!     SELECT rowid FROM items_text_words
//!         WHERE items_text_words MATCH 'search_text : "kettle" AND search_text : "red" AND names : "\ncolour\n"'
//!     ORDER BY 1
//! )
//! ```

use symphony_adapters::sql::DatabaseError;
use symphony_model::text::is_amount;

use crate::dialect::{Dialect, TextIndex};
use crate::query::session::Session;
use crate::query::value::Values;
use crate::search::filter::{self, Filter, like_pattern};

/// Pages of the table in a sample. They hold some hundred items.
const SAMPLE_PAGES: i64 = 32;

/// The expression of PostgreSQL's index of amounts.
const AMOUNTS: &str = r"split_part(search_text, E'\x0b\x0c\x0b', 2)";

/// How well the index narrows a search.
#[derive(Debug)]
pub(crate) struct Estimate {
    /// Items that the index finds: counted up to a limit, or estimated from a sample. `i64::MAX` if the index covers no
    /// condition.
    pub(crate) matches: i64,
    /// The terms that are not looked up in the index, because more than twice as many items have them as have the rarest
    /// term. They are only checked on the items that the other terms find.
    pub(crate) common: Vec<Term>,
}

/// A condition that PostgreSQL's indexes cover.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Term {
    Word(String),
    /// The field, with its value if the filter has one.
    Field(String),
}

impl Estimate {
    /// Estimates the matches of a filter. FTS5 counts up to `limit`.
    pub(crate) async fn new(session: &mut Session, filter: &Filter, limit: i64) -> Result<Self, DatabaseError> {
        if !filter.is_indexed() {
            return Ok(Self { matches: i64::MAX, common: Vec::new() });
        }
        match session.dialect.text_index {
            TextIndex::Trigram => sampled(session, filter).await,
            TextIndex::Fts5 => {
                let mut values = Values::default();
                let count = format!("SELECT COUNT(*) FROM ({} LIMIT {limit})", numbers(&mut values, filter)?);
                let matches = session.run_composed(count, values).await?.value()?.unwrap_or_default();
                Ok(Self { matches, common: Vec::new() })
            }
        }
    }
}

/// Returns the conditions on words and fields.
pub(crate) fn matching(values: &mut Values, dialect: &Dialect, filter: &Filter) -> Result<Vec<String>, DatabaseError> {
    let all = filter.words.iter().cloned().map(Term::Word).chain(filter.field.clone().map(Term::Field));
    all.map(|term| holds(values, dialect, filter, &term)).collect()
}

/// Returns a condition that follows from a filter, and that makes the database use the index.
pub(crate) fn condition(
    index: &TextIndex,
    values: &mut Values,
    filter: &Filter,
    common: &[Term],
) -> Result<String, DatabaseError> {
    match index {
        TextIndex::Trigram => Ok(format!("id = ANY (ARRAY({}))", ids(values, filter, common)?)),
        TextIndex::Fts5 => Ok(format!("number IN ({})", numbers(values, filter)?)),
    }
}

fn holds(values: &mut Values, dialect: &Dialect, filter: &Filter, term: &Term) -> Result<String, DatabaseError> {
    let field = match term {
        Term::Word(word) => return Ok(format!(r"search_text LIKE {} ESCAPE '\'", values.bind(&like_pattern(word))?)),
        Term::Field(field) => values.bind(field)?,
    };
    let has_field = dialect.has_field.replace("$FIELD", &field);
    let Some(value) = &filter.value else { return Ok(has_field) };
    Ok(format!(
        "{has_field} AND {}",
        dialect.field_is.replace("$FIELD", &field).replace("$VALUE", &values.bind(value)?)
    ))
}

fn terms(filter: &Filter) -> impl Iterator<Item = Term> {
    let words = filter.words.iter().filter(|word| filter::is_indexed(word));
    words.cloned().map(Term::Word).chain(filter.field.clone().map(Term::Field))
}

/// Estimates from a sample of PostgreSQL's table. Counts the items with each term, and those with all.
async fn sampled(session: &mut Session, filter: &Filter) -> Result<Estimate, DatabaseError> {
    let mut values = Values::default();
    let conditions = terms(filter).map(|term| holds(&mut values, session.dialect, filter, &term));
    let mut conditions = conditions.collect::<Result<Vec<_>, _>>()?;
    conditions.push(conditions.join(" AND "));
    let counts: Vec<_> = conditions.iter().map(|condition| format!("COUNT(*) FILTER (WHERE {condition})")).collect();
    let share = format!(
        "LEAST(1, 1.0 * {SAMPLE_PAGES} * current_setting('block_size')::BIGINT / \
         GREATEST(pg_relation_size('items'), 1))"
    );
    let sample = format!(
        "SELECT CAST(unnest(ARRAY[{}]) / {share} AS BIGINT) FROM items TABLESAMPLE SYSTEM (100 * {share})",
        counts.join(", ")
    );
    let mut counts: Vec<i64> = session.run_composed(sample, values).await?.column()?;
    let matches = counts.pop().unwrap_or_default();
    let rarest = counts.iter().copied().min().unwrap_or_default();
    // In a sample, a factor of two may be chance.
    let common = terms(filter).zip(counts).filter(|(_, count)| *count > 2 * rarest);
    Ok(Estimate { matches, common: common.map(|(term, _)| term).collect() })
}

/// Returns PostgreSQL's query for the ids of the candidates.
fn ids(values: &mut Values, filter: &Filter, common: &[Term]) -> Result<String, DatabaseError> {
    let mut plain = vec!["true".to_owned()];
    let mut amounts = Vec::new();
    for term in terms(filter).filter(|term| !common.contains(term)) {
        let text = match term {
            Term::Word(word) => Some(word),
            Term::Field(field) => {
                plain.push(format!("names ? {}", values.bind(&field)?));
                // The value has a line of its own in the item's text. With the two line breaks, even a value of one
                // letter is long enough for a trigram.
                filter.value_in_text().map(|value| format!("\n{value}\n"))
            }
        };
        if let Some(text) = text {
            let like = format!(r"LIKE {} ESCAPE '\'", values.bind(&like_pattern(&text))?);
            if is_amount(text.trim()) { amounts.push(like) } else { plain.push(format!("words {like}")) }
        }
    }
    let plain = format!("SELECT id FROM item_texts WHERE {}", plain.join(" AND "));
    let either = |like| format!("({plain} AND words {like} UNION ALL SELECT id FROM items WHERE {AMOUNTS} {like})");
    Ok(if amounts.is_empty() { plain } else { amounts.iter().map(either).collect::<Vec<_>>().join(" INTERSECT ") })
}

/// Returns SQLite's query for the row numbers of the candidates. The `ORDER BY` lets SQLite merge the parts of the query
/// while it reads them.
fn numbers(values: &mut Values, filter: &Filter) -> Result<String, DatabaseError> {
    let phrase = |column: &str, text: &str| format!("{column} : \"{}\"", text.replace('"', "\"\""));
    let mut select = |table: &str, expression: String| {
        values
            .bind(&expression)
            .map(|it| format!("SELECT rowid FROM items_text_{table} WHERE items_text_{table} MATCH {it}"))
    };
    let (amounts, words): (Vec<_>, Vec<_>) = filter.indexed_texts().partition(|text| is_amount(text));
    let mut parts = Vec::new();
    for amount in amounts {
        let word = select("words", phrase("search_text", &amount))?;
        let amount = select("amounts", phrase("amounts", &amount))?;
        // SQLite evaluates UNION and INTERSECT from left to right, so every UNION but the first needs a subquery.
        parts.push(if parts.is_empty() {
            format!("{word} UNION {amount}")
        } else {
            format!("SELECT * FROM ({word} UNION {amount})")
        });
    }
    let names = filter.field.iter().map(|name| phrase("names", &format!("\n{name}\n")));
    let plain: Vec<_> = words.iter().map(|word| phrase("search_text", word)).chain(names).collect();
    if !plain.is_empty() {
        parts.push(select("words", plain.join(" AND "))?);
    }
    Ok(parts.join(" INTERSECT ") + " ORDER BY 1")
}

#[cfg(test)]
mod tests {
    use symphony_adapters::sql::Connector;

    use super::*;

    fn red_kettle() -> Filter {
        let words = vec!["kettle".into(), "49.90".into()];
        Filter { words, site: None, field: Some("colour".into()), value: Some("red".into()) }
    }

    #[test]
    fn each_word_and_the_field_are_checked_on_the_item() {
        let postgres = Dialect::new(&Connector::new("postgres://symphony@localhost/symphony", None).unwrap());
        let expected = [
            r"search_text LIKE $1 ESCAPE '\'",
            r"search_text LIKE $2 ESCAPE '\'",
            "fields ? $3 AND COALESCE(fields -> $3 ->> 'amount', fields ->> $3) = $4",
        ];
        assert_eq!(matching(&mut Values::default(), postgres, &red_kettle()).unwrap(), expected);
    }

    #[test]
    fn postgres_looks_up_an_amount_in_both_indexes() {
        let expected = concat!(
            r"id = ANY (ARRAY((SELECT id FROM item_texts WHERE true AND words LIKE $1 ESCAPE '\' ",
            r"AND names ? $3 AND words LIKE $4 ESCAPE '\' AND words LIKE $2 ESCAPE '\' UNION ALL ",
            r"SELECT id FROM items WHERE split_part(search_text, E'\x0b\x0c\x0b', 2) LIKE $2 ESCAPE '\')))",
        );
        assert_eq!(condition(&TextIndex::Trigram, &mut Values::default(), &red_kettle(), &[]).unwrap(), expected);
    }

    #[test]
    fn sqlite_looks_up_an_amount_in_both_indexes() {
        let expected = "number IN (SELECT rowid FROM items_text_words WHERE items_text_words MATCH $1 \
            UNION SELECT rowid FROM items_text_amounts WHERE items_text_amounts MATCH $2 \
            INTERSECT SELECT rowid FROM items_text_words WHERE items_text_words MATCH $3 ORDER BY 1)";
        assert_eq!(condition(&TextIndex::Fts5, &mut Values::default(), &red_kettle(), &[]).unwrap(), expected);
    }
}
