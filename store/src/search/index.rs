//! Searching in the index of item texts, which consists of trigrams.

use serde_json::{Value, json};
use symphony_protocols::sql::DatabaseError;

use crate::dialect::{Dialect, TextIndex};
use crate::query::session::Session;
use crate::query::value::Values;
use crate::search::filter::{self, Filter, like_pattern};

/// Pages of the table in a sample. They hold some hundred items.
const SAMPLE_PAGES: i64 = 32;

/// How well the index narrows a search.
#[derive(Debug)]
pub(crate) struct Estimate {
    /// Items that the index finds: counted up to a limit, or estimated from a sample. `i64::MAX` if the index covers no
    /// condition.
    pub(crate) matches: i64,
    /// Words that should not be searched in the index, because many items have them. Other words of the search leave
    /// fewer.
    pub(crate) common: Vec<String>,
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
                let count = "SELECT COUNT(*) FROM (SELECT 1 FROM items_text WHERE items_text MATCH $1 LIMIT $2)";
                let matches = session.run(count, &[&expression(filter), &limit]).await?.value()?.unwrap_or_default();
                Ok(Self { matches, common: Vec::new() })
            }
        }
    }
}

/// Returns the conditions on words and fields. PostgreSQL must not use the index for common words.
pub(crate) fn matching(
    values: &mut Values,
    dialect: &Dialect,
    filter: &Filter,
    common: &[String],
) -> Result<Vec<String>, DatabaseError> {
    let mut conditions = Vec::new();
    for word in &filter.words {
        let condition = has_text(values, word)?;
        // IS TRUE does not change the result, but keeps the planner from using the index.
        conditions.push(if common.contains(word) { format!("({condition}) IS TRUE") } else { condition });
    }
    if let Some(field) = &filter.field {
        let field = values.bind(field)?;
        conditions.push(dialect.has_field.replace("$FIELD", &field));
        if let Some(value) = &filter.value {
            conditions.push(dialect.field_is.replace("$FIELD", &field).replace("$VALUE", &values.bind(value)?));
        }
    }
    Ok(conditions)
}

/// Returns conditions that follow from a filter and that make the database use the index.
pub(crate) fn conditions(
    index: &TextIndex,
    values: &mut Values,
    filter: &Filter,
) -> Result<Vec<String>, DatabaseError> {
    match index {
        TextIndex::Trigram => match (&filter.field, &filter.value) {
            (Some(field), Some(value)) => Ok(vec![contains_field(values, field, value)?]),
            _ => Ok(Vec::new()),
        },
        TextIndex::Fts5 => {
            let expression = values.bind(&expression(filter))?;
            Ok(vec![format!("number IN (SELECT rowid FROM items_text WHERE items_text MATCH {expression})")])
        }
    }
}

/// Estimates from a sample of PostgreSQL's table. Counts the items with each word, and those with all that the index
/// can find.
async fn sampled(session: &mut Session, filter: &Filter) -> Result<Estimate, DatabaseError> {
    let mut values = Values::default();
    let mut conditions = Vec::new();
    for word in &filter.words {
        conditions.push(has_text(&mut values, word)?);
    }
    let indexed = filter.words.iter().zip(&conditions).filter(|(word, _)| filter::is_indexed(word));
    let mut indexed: Vec<_> = indexed.map(|(_, condition)| condition.clone()).collect();
    if let Some(field) = &filter.field {
        indexed.push(session.dialect.has_field.replace("$FIELD", &values.bind(field)?));
    }
    indexed.extend(self::conditions(&session.dialect.text_index, &mut values, filter)?);
    conditions.push(indexed.join(" AND "));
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
    Ok(Estimate { matches, common: common(filter.words.iter().zip(counts)) })
}

/// Returns the words that are more than twice as common as the rarest one, and those that the index cannot find.
fn common<'w>(counts: impl Iterator<Item = (&'w String, i64)>) -> Vec<String> {
    let (indexed, others): (Vec<_>, Vec<_>) = counts.partition(|(word, _)| filter::is_indexed(word));
    let Some(rarest) = indexed.iter().map(|(_, count)| *count).min() else { return Vec::new() };
    // In a sample, a factor of two may be chance.
    let common = indexed.into_iter().filter(|(_, count)| *count > 2 * rarest);
    common.chain(others).map(|(word, _)| word.clone()).collect()
}

/// Returns the condition that an item's text contains `text`.
fn has_text(values: &mut Values, text: &str) -> Result<String, DatabaseError> {
    Ok(format!(r"search_text LIKE {} ESCAPE '\'", values.bind(&like_pattern(text))?))
}

/// Returns PostgreSQL's condition that a field has a value, in any JSON form that is written like `value`.
fn contains_field(values: &mut Values, field: &str, value: &str) -> Result<String, DatabaseError> {
    let forms = [Some(Value::from(value)), serde_json::from_str(value).ok()];
    let mut conditions = Vec::new();
    for form in forms.into_iter().flatten() {
        for form in [json!({ field: form }), json!({ field: { "amount": form } })] {
            conditions.push(format!("fields @> CAST({} AS JSONB)", values.bind(&form.to_string())?));
        }
    }
    Ok(format!("({})", conditions.join(" OR ")))
}

/// Returns the query for FTS5.
fn expression(filter: &Filter) -> String {
    let phrase = |column: &str, text: &str| format!("{column} : \"{}\"", text.replace('"', "\"\""));
    let texts = filter.indexed_texts().map(|text| phrase("search_text", &text));
    let names = filter.field.iter().map(|name| phrase("names", &format!("\n{name}\n")));
    texts.chain(names).collect::<Vec<_>>().join(" AND ")
}
