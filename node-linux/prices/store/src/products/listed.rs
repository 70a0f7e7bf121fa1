//! Reads the items for a table of offers.

use symphony_model::{
    gtin,
    item::{Item, weight::Weight},
    listing::ListedItem,
};
use symphony_store::DatabaseError;

use crate::PriceStore;

/// The heaviest item that a table of offers holds whole. A page of Compare can have thousands.
const OFFER_MAX: Weight = Weight { bytes: 8 * 1024, values: 200 };

impl PriceStore<'_> {
    /// Returns the items with these ids, in their order. A heavy item keeps only its price and its GTIN.
    pub(crate) async fn listed_offers(self, ids: &[String]) -> Result<Vec<ListedItem>, DatabaseError> {
        self.listed_with_ids(ids, OFFER_MAX, keep_price_and_gtin).await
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
