//! Chooses the variant whose price is that of the product.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use url::Url;

use super::identity::words;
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

/// Returns the variant that an address names in words, such as "Rug, large" for `?size=Large` or `#/size-large`.
pub(super) fn named_by<'a>(url: &str, items: &'a [Item]) -> Option<&'a Item> {
    let url = Url::parse(url).ok()?;
    let values = url.query_pairs().map(|(_, value)| value.into_owned()).chain(url.fragment().map(str::to_owned));
    // `quantity=1` does not name "1 kg", and a random token has all sorts of letters.
    let values = values.filter(|value| value != "1" && value.split(|char: char| !char.is_alphanumeric()).all(is_word));
    let named: BTreeSet<_> = values.flat_map(|value| words(&value)).collect();

    let titles: Vec<_> = items.iter().map(|item| words(&item.title)).collect();
    let common = titles.iter().cloned().reduce(|common, title| &common & &title)?;
    let mut matches =
        items.iter().zip(&titles).filter(|(_, title)| **title != common && (*title - &common).is_subset(&named));
    let (item, _) = matches.next()?;
    matches.next().is_none().then_some(item)
}

/// Returns whether a text is a word, a number or a measure such as `120x80cm`.
fn is_word(text: &str) -> bool {
    text.trim_end_matches(char::is_alphabetic).chars().all(|char| char.is_numeric() || char == 'x')
}
