//! Chooses the variant whose price is that of the product.

use serde::{Deserialize, Serialize};

use crate::{
    change::Change,
    item::{Item, Money},
    stock::Stock,
};

/// Price and stock of one variant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProductOffer {
    /// Id of its item.
    pub item_id: String,
    /// Many shops show none while it is sold out.
    pub price: Option<Money>,
    /// None if the page does not tell it.
    pub stock: Option<Stock>,
    /// Whether it certainly cannot be bought. A doubted stock must not silence an alert.
    pub is_sold_out: bool,
}

impl ProductOffer {
    pub(super) fn from_item(item: &Item) -> Self {
        let stock = Stock::from_item(item);
        let is_sold_out = stock == Some(Stock::OutOfStock) && !item.doubts().contains_key("availability");
        Self { item_id: item.id.clone(), price: item.price().map(|(_, price)| price), stock, is_sold_out }
    }

    pub(super) fn from_change(Change { item_id, values, .. }: &Change) -> Self {
        let is_sold_out = values.stock == Some(Stock::OutOfStock) && !values.doubts.contains_key("availability");
        Self { item_id: item_id.clone(), price: values.price.clone(), stock: values.stock, is_sold_out }
    }

    /// Returns the offer of `variant`. Without one, it is the cheapest that is in stock, or else the cheapest.
    pub(super) fn choose(offers: impl IntoIterator<Item = Self>, variant: Option<&str>) -> Option<Self> {
        let wanted = offers.into_iter().filter(|offer| variant.is_none_or(|id| offer.item_id == id));
        wanted.min_by_key(|offer| {
            let wait = match offer.stock {
                Some(Stock::InStock) | None => 0,
                Some(Stock::Preorder) => 1,
                Some(Stock::OutOfStock) => 2,
            };
            let micros = offer.price.as_ref().and_then(Money::micros);
            (micros.is_none(), wait, micros, offer.item_id.clone())
        })
    }
}
