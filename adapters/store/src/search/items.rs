//! Reads items by their ids, or a page of a list.

use std::collections::HashMap;

use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    item::{Item, weight::Weight},
    listing::{ItemSelection, ListedItem},
    records::Page,
};

use crate::{
    definitions::names,
    query::{cursor, value::Values},
    search::{
        list::ItemList,
        order::Order,
        row::{self, ListedRow},
        scan,
    },
    store::Store,
};

impl Store {
    /// Returns a page of a list of items, or [`DatabaseError::Invalid`] for an invalid cursor, limit or filter.
    pub async fn items(
        &self,
        selection: &ItemSelection,
        cursor: Option<&str>,
        limit: Option<u32>,
    ) -> Result<Page<ListedItem>, DatabaseError> {
        let limit = cursor::limit(limit)?;
        let list = ItemList::new(self, &names::present_selection(self, selection).await?)?;
        let after = cursor.map(|cursor| list.order.decode(cursor)).transpose()?;
        let found = list.page::<ListedRow>(after.as_ref(), limit as usize, Weight::PAGE_MAX).await?;
        let rows = found.rows.into_iter().map(|(item, _)| item).collect();
        Ok(Page { rows, next: found.next.map(|next| list.order.encode(&next)) })
    }

    /// Returns an item by its id.
    pub async fn item(&self, id: &str) -> Result<Option<ListedItem>, DatabaseError> {
        let select = format!("{} WHERE id = $1", row::select(Order::ID));
        Ok(row::items(&mut self.session().await?, select, Values::new(&[&id])?).await?.pop())
    }

    /// Returns the items with these ids, in their order. `shrink` gets each item that is heavier than `max`.
    pub async fn listed_with_ids(
        &self,
        ids: &[String],
        max: Weight,
        shrink: fn(&mut Item),
    ) -> Result<Vec<ListedItem>, DatabaseError> {
        let mut items = HashMap::new();
        let mut unread = ids.to_vec();
        loop {
            let found = scan::by_ids(self, &unread, Weight::PAGE_MAX).await?;
            for row in found.rows {
                let is_heavy = row.weight().exceeds(max);
                let (mut listed, _) = row::read(row)?;
                if is_heavy {
                    shrink(&mut listed.stored.item);
                }
                items.insert(listed.stored.item.id.clone(), listed);
            }
            if !found.is_cut {
                return Ok(ids.iter().filter_map(|id| items.remove(id)).collect());
            }
            unread.retain(|id| !items.contains_key(id));
        }
    }
}
