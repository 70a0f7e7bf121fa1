//! Reads an item by its id, a page of a list, or the offers of a product.

use std::collections::HashMap;

use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    gtin,
    item::{Item, weight::Weight},
    listing::{ItemSelection, ListedItem},
    records::Page,
};

use crate::definitions::names;
use crate::query::cursor;
use crate::query::value::Values;
use crate::search::list::ItemList;
use crate::search::order::Order;
use crate::search::row::{self, ListedRow};
use crate::search::scan;
use crate::store::Store;

/// The heaviest item that a table of offers holds whole. A page of Compare can have thousands.
const OFFER_MAX: Weight = Weight { bytes: 8 * 1024, values: 200 };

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

    /// Returns the items with these ids, in their order, for a table of offers. A heavy item keeps only its price and its GTIN.
    pub async fn listed_offers(&self, ids: &[String]) -> Result<Vec<ListedItem>, DatabaseError> {
        let mut offers = HashMap::new();
        let mut unread = ids.to_vec();
        loop {
            let found = scan::by_ids(self, &unread, Weight::PAGE_MAX).await?;
            for row in found.rows {
                let is_heavy = row.weight().exceeds(OFFER_MAX);
                let (mut listed, _) = row::read(row)?;
                if is_heavy {
                    keep_price_and_gtin(&mut listed.stored.item);
                }
                offers.insert(listed.stored.item.id.clone(), listed);
            }
            if !found.is_cut {
                return Ok(ids.iter().filter_map(|id| offers.remove(id)).collect());
            }
            unread.retain(|id| !offers.contains_key(id));
        }
    }
}

fn keep_price_and_gtin(item: &mut Item) {
    let price = item.price().map(|(field, _)| field.to_owned());
    let has_gtin = gtin::from_item(item).is_some();
    item.fields.retain(|name, value| {
        let is_gtin = has_gtin && gtin::FIELDS.contains(&name.as_str()) && (value.is_string() || value.is_number());
        is_gtin || price.as_ref() == Some(name)
    });
}
