//! Reads an item by its id, a page of a list, or the offers of a product.

use symphony_model::{
    change::OFFERS_MAX,
    item::weight::Weight,
    listing::{ItemSelection, ListedItem},
    records::Page,
};
use symphony_protocols::sql::DatabaseError;

use crate::query::cursor;
use crate::query::value::Values;
use crate::search::list::ItemList;
use crate::search::order::Order;
use crate::search::row;
use crate::search::scan;
use crate::store::Store;

impl Store {
    /// Returns a page of a list of items, or [`DatabaseError::Invalid`] for an invalid cursor, limit or filter.
    pub async fn items(
        &self,
        selection: &ItemSelection,
        cursor: Option<&str>,
        limit: Option<u32>,
    ) -> Result<Page<ListedItem>, DatabaseError> {
        let limit = cursor::limit(limit)?;
        let list = ItemList::new(self, selection)?;
        let after = cursor.map(|cursor| list.order.decode(cursor)).transpose()?;
        let found = list.page(after.as_ref(), limit as usize, Weight::PAGE_MAX).await?;
        let rows = found.rows.into_iter().map(|(item, _)| item).collect();
        Ok(Page { rows, next: found.next.map(|next| list.order.encode(&next)) })
    }

    /// Returns an item by its id.
    pub async fn item(&self, id: &str) -> Result<Option<ListedItem>, DatabaseError> {
        let select = format!("{} WHERE id = $1", row::select(Order::ID));
        Ok(row::items(&mut self.session().await?, select, Values::new(&[&id])?).await?.pop())
    }

    /// Returns the items with these ids, in their order.
    pub async fn listed_items(&self, ids: &[String]) -> Result<Vec<ListedItem>, DatabaseError> {
        let found = scan::by_ids(self, ids, Weight::UNLIMITED).await?;
        found.rows.into_iter().map(|found| Ok(row::read(found)?.0)).collect()
    }

    /// Returns up to [`OFFERS_MAX`] items with this [`symphony_model::gtin`] that are not gone.
    pub async fn items_with_gtin(&self, gtin: &str) -> Result<Vec<ListedItem>, DatabaseError> {
        let select = format!("{} WHERE gtin = $1 AND gone_at_ms IS NULL LIMIT $2", row::select(Order::ID));
        row::items(&mut self.session().await?, select, Values::new(&[&gtin, &OFFERS_MAX])?).await
    }
}
