//! The columns that lists read of an item.

use symphony_model::{listing::ListedItem, stock::Stock};

use super::{
    super::{DatabaseError, StoredItem, value},
    order::{Order, Position},
};
use crate::item::Item;

#[rustfmt::skip]
pub(super) type ItemRow = (
    String, String, String, String, String, i64, i64, i64, i64, i64,
    Option<i64>, Option<String>, Option<i64>, String, i64,
);

/// Returns the start of a query for [`ItemRow`]s. The old price is left out while an earlier release has outdated it.
pub(super) fn select(order: Order) -> String {
    format!(
        "SELECT id, site, url, title, CAST(fields AS TEXT), scraped_at_ms, first_stored_at_ms, stored_at_ms, term, \
         revision, gone_at_ms, CASE WHEN summarized_at_ms = stored_at_ms THEN old_price END, price_changed_at_ms, {} \
         FROM items",
        order.position()
    )
}

pub(super) fn read(row: ItemRow) -> Result<(ListedItem, Position), DatabaseError> {
    #[rustfmt::skip]
    let (
        id, site, url, title, fields, scraped_at_ms, first_stored_at_ms, stored_at_ms, term, revision,
        gone_at_ms, old_price, price_changed_at_ms, text, number,
    ) = row;
    let damaged = |error| DatabaseError::Unavailable(format!("stored values of item {id}: {error}"));
    let fields = serde_json::from_str(&fields).map_err(damaged)?;
    let old_price = old_price.as_deref().map(serde_json::from_str).transpose().map_err(damaged)?;
    let position = Position { text, number, id: id.clone() };
    let item = Item { id, site, url, title, fields, scraped_at_ms };
    let (term, revision) = (value::unsigned(term)?, value::unsigned(revision)?);
    let listed = ListedItem {
        gone_at_ms,
        stock: Stock::of(&item),
        price_changed_at_ms: price_changed_at_ms.filter(|_| old_price.is_some()),
        old_price,
        stored: StoredItem { item, first_stored_at_ms, stored_at_ms, term, revision },
    };
    Ok((listed, position))
}

/// Returns the bytes of text in the largest row.
pub(super) fn size_max(rows: &[ItemRow]) -> usize {
    rows.iter()
        .map(|(id, _, url, title, fields, ..)| id.len() + url.len() + title.len() + fields.len())
        .max()
        .unwrap_or(0)
}
