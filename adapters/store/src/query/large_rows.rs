//! Writes rows of items or changes, whose size only their publisher decides.
//!
//! The rows of a batch travel as one JSON array. SQLite keeps a copy of the current row for each column that a statement
//! takes from it: 184 MiB for the 23 columns of an item of 4 MiB. So if a row is large, SQLite gets the rows one by one,
//! with a parameter for each column.

use futures_util::future::BoxFuture;
use serde_json::value::RawValue;
use symphony_adapters::{free_pages, sql::DatabaseError};
use symphony_model::item::weight::Weight;

use crate::query::row;
use crate::query::session::{Parameters, Session};
use crate::query::value::Values;

/// Longest row, in bytes, that SQLite takes as JSON.
const ROW_SIZE_MAX: usize = 64 * 1024;

const FROM_ROWS: &str = "FROM jsonb_array_elements($1::jsonb)";

/// Two statements with the same effect.
#[derive(Clone, Copy)]
pub(crate) struct Statements {
    /// For rows that travel together.
    pub(crate) together: &'static str,
    /// For rows that SQLite gets one by one.
    pub(crate) one_by_one: &'static str,
}

impl From<&'static str> for Statements {
    fn from(statement: &'static str) -> Self {
        Self { together: statement, one_by_one: statement }
    }
}

impl Session {
    /// Runs a statement that has the [`value::rows`](crate::query::value::rows) in `$1`, and the `others` after it.
    pub(crate) fn write_large_rows<'a>(
        &'a mut self,
        statements: impl Into<Statements>,
        rows: String,
        others: Parameters<'a>,
    ) -> BoxFuture<'a, Result<(), DatabaseError>> {
        let Statements { together, one_by_one } = statements.into();
        Box::pin(async move {
            if rows.len() > Weight::STEP_MAX.bytes {
                // The parsed values of these rows are freed. The driver's copies would come on top of their pages.
                free_pages::release();
            }

            let may_be_large = self.dialect.copies_row_per_column && rows.len() > ROW_SIZE_MAX;
            let each: Vec<&RawValue> = if may_be_large { row::parse(&rows)? } else { Vec::new() };
            if each.iter().all(|row| row.get().len() <= ROW_SIZE_MAX) {
                return self.run_with(together, values(rows, others)?).await.map(drop);
            }

            let each: Vec<_> = each.into_iter().map(|row| values_of_row(row, others)).collect::<Result<_, _>>()?;
            drop(rows);
            let statement = for_one_row(one_by_one, 2 + others.len());
            for values in each {
                self.run_composed(statement.clone(), values).await?;
            }
            Ok(())
        })
    }
}

fn values(rows: String, others: Parameters<'_>) -> Result<Values, DatabaseError> {
    let mut values = Values::default();
    values.add(rows)?;
    others.iter().try_for_each(|other| other.add_to(&mut values))?;
    Ok(values)
}

/// Returns the values of [`for_one_row`]. Each column is the text that `value ->> N` would give.
fn values_of_row(row: &RawValue, others: Parameters<'_>) -> Result<Values, DatabaseError> {
    let mut values = values(String::new(), others)?;
    for cell in row::parse::<Vec<&RawValue>>(row.get())? {
        values.add(match cell.get() {
            "null" => None,
            text if text.starts_with('"') => Some(row::parse(text)?),
            json => Some(json.to_owned()),
        })?;
    }
    Ok(values)
}

/// Rewrites a statement so that it takes one row from its parameters. Column 0 has the number `first`.
fn for_one_row(statement: &str, first: usize) -> String {
    let statement = as_values(statement).unwrap_or_else(|| statement.replace(FROM_ROWS, "FROM (SELECT 1)"));
    let statement = statement.replace("value ->> ", "value -> ");
    let mut parts = statement.split("value -> ");
    let mut rewritten = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (column, rest) = part.split_at(part.find(|char: char| !char.is_ascii_digit()).unwrap_or(part.len()));
        rewritten += &format!("${}{rest}", first + column.parse::<usize>().unwrap_or_default());
    }
    rewritten
}

/// Rewrites `INSERT … SELECT` to `INSERT … VALUES`, for which SQLite needs no temporary table with three more copies.
fn as_values(statement: &str) -> Option<String> {
    let (insert, select) = statement.split_once("SELECT ").filter(|(head, _)| head.contains("INSERT"))?;
    let (columns, rest) = select.split_once(FROM_ROWS)?;
    let without_name = |column| match str::rsplit_once(column, " AS ") {
        Some((expression, name)) if !name.contains(')') => expression,
        _ => column,
    };
    let values: Vec<_> = columns.split(',').map(without_name).collect();
    Some(format!("{insert}VALUES ({}){}", values.join(","), rest.trim_start_matches(" WHERE true")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_column_of_one_row_is_a_parameter() {
        let statement = "SELECT value -> 0, CAST(value ->> 12 AS BIGINT), $2 FROM jsonb_array_elements($1::jsonb)";
        assert_eq!(for_one_row(statement, 3), "SELECT $3, CAST($15 AS BIGINT), $2 FROM (SELECT 1)");
    }

    #[test]
    fn one_row_is_inserted_as_values() {
        let statement = "INSERT INTO t SELECT value -> 0 AS a, CAST(value ->> 1 AS BIGINT) AS b, $2 \
            FROM jsonb_array_elements($1::jsonb) WHERE true ON CONFLICT DO NOTHING";
        assert_eq!(
            for_one_row(statement, 3),
            "INSERT INTO t VALUES ($3, CAST($4 AS BIGINT), $2 ) ON CONFLICT DO NOTHING"
        );
    }
}
