//! Reads and writes the rows of `items`.

use std::collections::BTreeMap;

use serde::{Serialize, Serializer, ser::SerializeSeq as _};
use sqlx::AssertSqlSafe;
use symphony_model::{gtin, text};

use super::state::{Dirty, ItemState, Notes};
use crate::{
    database::{DatabaseError, value, write::Write},
    item::Item,
};

/// Characters of a title that decide its place in a sorted list.
const SORT_TITLE_LEN: usize = 40;

/// Columns that only change with the item's content. Those of [`NOTES`] are written whenever the row is.
const CONTENT: [&str; 8] = ["site", "url", "title", "fields", "scraped_at_ms", "stored_at_ms", "term", "revision"];
const NOTES: [&str; 12] = [
    "gtin",
    "search_text",
    "sort_title",
    "price_currency",
    "price_micros",
    "summarized_at_ms",
    "confirmed_at_ms",
    "gone_at_ms",
    "old_price",
    "price_changed_at_ms",
    "price_change",
    "last_known",
];

/// Returns the items with the [`value::keys`] `ids`, by their ids.
pub(super) async fn read(write: &mut Write, ids: &str) -> Result<BTreeMap<String, ItemState>, DatabaseError> {
    let select = format!(
        "SELECT id, site, url, title, CAST(fields AS TEXT), scraped_at_ms, stored_at_ms, revision, confirmed_at_ms, \
         gone_at_ms, old_price, price_changed_at_ms, price_change, last_known FROM items WHERE id {}",
        write.dialect.is_key
    );
    let rows = write.session.fetch_all(sqlx::query(AssertSqlSafe(select)).bind(ids)).await?;
    rows.into_iter().map(state).collect()
}

/// Writes what has changed in these items.
pub(super) async fn write(write: &mut Write, states: &BTreeMap<String, ItemState>) -> Result<(), DatabaseError> {
    let (rows, term) = (write.dialect.rows, write.term);
    for dirty in [Dirty::All, Dirty::Notes] {
        let states = states.values().filter(|state| state.dirty == dirty);
        let states: Vec<_> = states.map(|state| ItemRow { state, term }).collect();
        if !states.is_empty() {
            let statement = if dirty == Dirty::All { upsert(rows) } else { update_notes(rows) };
            write.session.execute(sqlx::query(AssertSqlSafe(statement)).bind(value::rows(&states)?)).await?;
        }
    }
    Ok(())
}

/// An array of the id, and the columns of [`CONTENT`] and [`NOTES`]. PostgreSQL takes a quarter longer for objects.
struct ItemRow<'a> {
    state: &'a ItemState,
    term: i64,
}

impl Serialize for ItemRow<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let ItemState { item, stored_at_ms, revision, notes, .. } = self.state;
        // A currency is part of an index, so it must be short.
        let price = item.price().map(|(_, price)| price).filter(|price| price.currency.len() <= SORT_TITLE_LEN);
        let (price_micros, price_currency) = price.and_then(|price| Some((price.micros()?, price.currency))).unzip();
        let sort_title: String = text::fold(item.title.trim_start()).chars().take(SORT_TITLE_LEN).collect();
        let mut row = serializer.serialize_seq(None)?;
        row.serialize_element(&item.id)?;

        row.serialize_element(&item.site)?;
        row.serialize_element(&item.url)?;
        row.serialize_element(&item.title)?;
        row.serialize_element(&item.fields)?;
        row.serialize_element(&item.scraped_at_ms)?;
        row.serialize_element(stored_at_ms)?;
        row.serialize_element(&self.term)?;
        row.serialize_element(revision)?;

        row.serialize_element(&gtin::of(item))?;
        row.serialize_element(&text::of_item(item))?;
        row.serialize_element(&sort_title)?;
        row.serialize_element(&price_currency)?;
        row.serialize_element(&price_micros)?;
        row.serialize_element(stored_at_ms)?;
        row.serialize_element(&notes.confirmed_at_ms)?;
        row.serialize_element(&notes.gone_at_ms)?;
        row.serialize_element(&notes.old_price)?;
        row.serialize_element(&notes.price_changed_at_ms)?;
        row.serialize_element(&notes.price_change)?;
        row.serialize_element(&notes.last_known)?;
        row.end()
    }
}

/// Returns the expression for a column of an [`ItemRow`]. A column of neither list is the id.
fn member(column: &str) -> String {
    let place = CONTENT.iter().chain(&NOTES).position(|name| *name == column).map_or(0, |place| place + 1);
    match column {
        "fields" => format!("value -> {place}"),
        _ if column.ends_with("_ms") || matches!(column, "term" | "revision" | "price_micros" | "price_change") => {
            format!("CAST(value ->> {place} AS BIGINT)")
        }
        _ => format!("value ->> {place}"),
    }
}

fn list(columns: &[&str], each: impl Fn(&str) -> String) -> String {
    columns.iter().map(|column| each(column)).collect::<Vec<_>>().join(", ")
}

fn upsert(rows: &str) -> String {
    let columns = [CONTENT.as_slice(), &NOTES].concat();
    format!(
        "INSERT INTO items (id, first_stored_at_ms, {}) SELECT {}, {}, {} FROM {rows} WHERE true \
         ON CONFLICT (id) DO UPDATE SET {}",
        columns.join(", "),
        member("id"),
        member("stored_at_ms"),
        list(&columns, member),
        list(&columns, |column| format!("{column} = excluded.{column}"))
    )
}

fn update_notes(rows: &str) -> String {
    format!(
        "UPDATE items SET {} FROM (SELECT {} AS id, {} FROM {rows}) AS noted WHERE items.id = noted.id",
        list(&NOTES, |column| format!("{column} = noted.{column}")),
        member("id"),
        list(&NOTES, |column| format!("{} AS {column}", member(column)))
    )
}

type Text = Option<String>;
type Number = Option<i64>;
type StateRow = (String, String, String, String, String, i64, i64, i64, Number, Number, Text, Number, Number, Text);

fn state(row: StateRow) -> Result<(String, ItemState), DatabaseError> {
    let (id, site, url, title, fields, scraped_at_ms, stored_at_ms, revision, ..) = row;
    let (.., confirmed_at_ms, gone_at_ms, old_price, price_changed_at_ms, price_change, last_known) = row;
    let old_price = old_price.as_deref().map(value::parse).transpose()?;
    let last_known = last_known.as_deref().map(value::parse).transpose()?;
    let notes = Notes { confirmed_at_ms, gone_at_ms, old_price, price_changed_at_ms, price_change, last_known };
    let item = Item { id: id.clone(), site, url, title, fields: value::parse(&fields)?, scraped_at_ms };
    Ok((id, ItemState { item, stored_at_ms, revision, notes, dirty: Dirty::Nothing }))
}
