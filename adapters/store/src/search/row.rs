//! The columns that lists read of an item.

use serde::{Deserialize, de::DeserializeOwned};
use sqlx::any::AnyRow;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    item::{Item, Money, kind::ItemKind, weight::Weight},
    listing::ListedItem,
    records::StoredItem,
    stock::Stock,
};

use crate::query::row;
use crate::query::session::Session;
use crate::query::value::Values;
use crate::search::order::{Order, Position};

/// The columns that one reader needs of the items of a list.
pub(crate) trait ItemRow: DeserializeOwned {
    type Item;

    /// Weighs a row.
    const WEIGH: fn(&AnyRow) -> Weight = row::size;

    /// Returns the start of a query for these rows.
    fn select(order: Order) -> String;

    fn read(self) -> Result<(Self::Item, Position), DatabaseError>;
}

/// The fields of an item, which are not parsed yet.
#[derive(Deserialize)]
pub(crate) struct FieldsRow {
    id: String,
    site: String,
    fields: String,
    order_text: String,
    order_number: i64,
}

/// The site of an item, and its fields as JSON.
pub(crate) struct RawFields {
    pub(crate) site: String,
    pub(crate) json: String,
}

#[derive(Deserialize)]
pub(crate) struct ListedRow {
    pub(crate) id: String,
    site: String,
    url: String,
    title: String,
    fields: String,
    scraped_at_ms: i64,
    first_stored_at_ms: i64,
    stored_at_ms: i64,
    term: u64,
    revision: u64,
    gone_at_ms: Option<i64>,
    old_price: Option<Money>,
    price_changed_at_ms: Option<i64>,
    order_text: String,
    order_number: i64,
}

impl ListedRow {
    /// Returns the weight of the item's fields.
    pub(crate) fn weight(&self) -> Weight {
        Weight::from_json(self.fields.as_bytes())
    }
}

impl ItemRow for ListedRow {
    type Item = ListedItem;

    const WEIGH: fn(&AnyRow) -> Weight = row::weight;

    fn select(order: Order) -> String {
        select(order)
    }

    fn read(self) -> Result<(ListedItem, Position), DatabaseError> {
        read(self)
    }
}

impl ItemRow for FieldsRow {
    type Item = RawFields;

    fn select(order: Order) -> String {
        format!("SELECT id, site, CAST(fields AS TEXT) AS fields, {} FROM items", order.position())
    }

    fn read(self) -> Result<(RawFields, Position), DatabaseError> {
        let Self { id, site, fields: json, order_text: text, order_number: number } = self;
        Ok((RawFields { site, json }, Position { text, number, id }))
    }
}

impl ItemRow for Position {
    type Item = ();

    fn select(order: Order) -> String {
        format!("SELECT id, {} FROM items", order.position())
    }

    fn read(self) -> Result<((), Position), DatabaseError> {
        Ok(((), self))
    }
}

/// Returns the start of a query for [`ListedRow`]s. The old price is left out until `catch_up_items` has renewed it.
pub(crate) fn select(order: Order) -> String {
    format!(
        "SELECT id, site, url, title, CAST(fields AS TEXT) AS fields, scraped_at_ms, first_stored_at_ms, stored_at_ms,
            term, revision, gone_at_ms, CASE WHEN summarized_at_ms = stored_at_ms THEN old_price END AS old_price,
            price_changed_at_ms, {}
        FROM items",
        order.position()
    )
}

pub(crate) fn read(row: ListedRow) -> Result<(ListedItem, Position), DatabaseError> {
    let ListedRow { id, site, url, title, scraped_at_ms, first_stored_at_ms, stored_at_ms, term, revision, .. } = row;
    let fields = serde_json::from_str(&row.fields).map_err(|error| damaged(&id, &error))?;
    let position = Position { text: row.order_text, number: row.order_number, id: id.clone() };
    let item = Item { id, site, url, title, fields, scraped_at_ms };
    // Releases up to 0.2.3 took one of several amounts for the price, and noted its changes.
    let old_price = row.old_price.filter(|_| ItemKind::from_item(&item) != ItemKind::SeveralAmounts);
    let listed = ListedItem {
        gone_at_ms: row.gone_at_ms,
        stock: Stock::from_item(&item),
        price_changed_at_ms: row.price_changed_at_ms.filter(|_| old_price.is_some()),
        old_price,
        stored: StoredItem { item, first_stored_at_ms, stored_at_ms, term, revision },
    };
    Ok((listed, position))
}

/// Describes fields that only a change by hand can cause.
pub(super) fn damaged(id: &str, error: &serde_json::Error) -> DatabaseError {
    DatabaseError::Unavailable(format!("stored values of item {id}: {error}"))
}

/// Runs a query that begins with [`select`], and returns as many of its items as fit on a page.
pub(crate) async fn items(
    session: &mut Session,
    select: String,
    values: Values,
) -> Result<Vec<ListedItem>, DatabaseError> {
    let found = session.read_within(select, values, Weight::PAGE_MAX).await?;
    found.rows.into_iter().map(|row| Ok(read(row)?.0)).collect()
}
