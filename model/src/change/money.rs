//! The price and the stock in a change. For an item that has neither, all these values are empty.

use serde::{Deserialize, Serialize};

use super::{Change, ChangeKind, ChangedValues};
use crate::{
    item::{Item, Money, Source, kind::PRICE},
    stock::Stock,
};

/// The price of an item.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Offer {
    /// Name of its site.
    pub site: String,
    /// Id of the item.
    pub item_id: String,
    /// The price.
    pub price: Money,
}

impl ChangedValues {
    /// Compares only the price and the stock of two states of an item. `old` is none for a new item.
    pub(super) fn price_and_stock(old: Option<&Item>, new: &Item) -> Self {
        let price = new.price().filter(|(field, _)| !old.is_some_and(|old| is_other_amount(old, field)));
        let old_price = old.and_then(Item::price).filter(|(field, _)| !is_other_amount(new, field));
        Self {
            price: price.map(|(_, price)| price),
            old_price: old_price.map(|(_, price)| price),
            stock: Stock::from_item(new),
            old_stock: old.and_then(Stock::from_item),
            no_longer_sold_out: old.is_some_and(|old| is_no_longer_sold_out(old, new)),
            ..Self::default()
        }
    }

    /// Returns the stock after the change, also for a page that tells its stock only while the item is sold out.
    pub fn implied_stock(&self) -> Option<Stock> {
        // Another version of the reader may only have missed the words.
        let is_restocked = self.no_longer_sold_out && !self.reading_changed && !self.correction;
        self.stock.or(is_restocked.then_some(Stock::InStock))
    }

    /// Returns the old and the new price if there are both, and they differ.
    pub fn prices(&self) -> Option<(&Money, &Money)> {
        self.old_price.as_ref().zip(self.price.as_ref()).filter(|(old, new)| !old.is_same(new))
    }

    /// Returns [`Money::change_from`] of the [`ChangedValues::prices`].
    pub fn price_change(&self) -> Option<i64> {
        self.prices().and_then(|(old, new)| new.change_from(old))
    }
}

impl Change {
    /// Returns whether the price before this change was misread.
    pub fn corrects_price(&self) -> bool {
        self.values.correction && self.values.prices().is_some()
    }

    /// Returns a number that is lowest for the most important changes: falls of prices by their size, then returns to stock
    /// or to the site. All other changes have the rank 0.
    pub fn rank(&self) -> i64 {
        let ChangedValues { stock, old_stock, .. } = self.values;
        let is_restocked = stock == Some(Stock::InStock) && old_stock.is_some_and(|old| old != Stock::InStock);
        let has_returned = self.kind == ChangeKind::Back || is_restocked;

        // A fall is negative. It is doubled, so that a return only decides between equal falls.
        let fall = self.values.price_change().unwrap_or_default().min(0);
        fall.saturating_mul(2).saturating_sub(i64::from(has_returned))
    }
}

/// Returns whether a field is an amount beside the item's `price`, such as that for shipping. It is no price in the
/// state before or after either, even if it is the only amount there.
fn is_other_amount(item: &Item, field: &str) -> bool {
    field != PRICE
        && item.fields.get(field).and_then(Money::of).is_some()
        && item.fields.get(PRICE).is_some_and(|price| price.is_null() || Money::of(price).is_some())
}

/// Returns whether a page has dropped its "Sold out". Declared data that lose their stock tell nothing.
fn is_no_longer_sold_out(old: &Item, new: &Item) -> bool {
    old.source("availability") == Some(Source::Page)
        && Stock::from_item(old) == Some(Stock::OutOfStock)
        && Stock::from_item(new).is_none()
        && new.price().is_some()
}
