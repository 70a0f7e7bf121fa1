//! Chooses the variant whose price is that of the product.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use symphony_model::{
    change::step::{AmountStep, StepKind},
    change::{Change, ChangeKind},
    item::{Doubt, Item, Money, Reason},
    stock::{self, Stock},
};
use url::Url;

use crate::identity::titles::words;

/// Price and stock of one variant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProductOffer {
    /// Id of its item.
    pub item_id: String,
    /// The price. Many shops show none while a variant is sold out.
    pub price: Option<Money>,
    /// The stock, if the page tells it.
    pub stock: Option<Stock>,
    /// Whether it certainly cannot be bought. A doubted stock must not silence an alert.
    pub is_sold_out: bool,
    /// Whether the price is in doubt.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_doubted: bool,
}

/// The offers of all variants at one time, by the ids of their items.
pub(super) struct VariantOffers(BTreeMap<String, ProductOffer>);

impl VariantOffers {
    /// Returns the offers before the latest `changes`, which have led to the present `items`.
    pub(super) fn before(changes: &[Change], items: &[Item]) -> Self {
        let mut offers: BTreeMap<_, _> =
            items.iter().map(|item| (item.id.clone(), ProductOffer::from_item(item))).collect();
        for change in changes.iter().rev() {
            match change.kind {
                ChangeKind::New | ChangeKind::Back => offers.remove(&change.item_id),
                ChangeKind::Changed | ChangeKind::Gone => {
                    offers.insert(change.item_id.clone(), ProductOffer::before(change))
                }
            };
        }
        Self(offers)
    }

    pub(super) fn apply(&mut self, changes: &[Change]) {
        for change in changes {
            match change.kind {
                ChangeKind::Gone => self.0.remove(&change.item_id),
                _ => self.0.insert(change.item_id.clone(), ProductOffer::after(change)),
            };
        }
    }

    /// Removes the offers whose next change is their end.
    pub(super) fn remove_leaving(&mut self, changes: &[Change]) {
        let next = |id: &str| changes.iter().find(|change| change.item_id == id).map(|change| change.kind);
        self.0.retain(|id, _| next(id) != Some(ChangeKind::Gone));
    }

    /// See [`ProductOffer::choose`].
    pub(super) fn choose(&self, variant: Option<&str>) -> Option<ProductOffer> {
        ProductOffer::choose(self.0.values().cloned(), variant)
    }
}

impl ProductOffer {
    pub(super) fn from_item(item: &Item) -> Self {
        let stock = Stock::from_item(item);
        Self::new(&item.id, item.price().map(|(_, price)| price), stock, &item.doubts())
    }

    pub(super) fn after(change: &Change) -> Self {
        Self::new(&change.item_id, change.values.price.clone(), change.values.stock, &change.values.doubts)
    }

    /// Returns what the item has shown before a change. `old_price` and `old_stock` alone may be older than that.
    fn before(change: &Change) -> Self {
        let values = &change.values;
        let had_price = values.fields.get("price").map_or(values.price.is_some(), |field| field.old.is_some());
        let has_stock = values.stock.is_some() || change.kind == ChangeKind::Gone;
        let stock_field = stock::FIELDS.iter().find_map(|name| values.fields.get(*name));
        let had_stock = stock_field.map_or(has_stock, |field| field.old.is_some());
        let price = values.old_price.clone().filter(|_| had_price);
        let offer = Self::new(&change.item_id, price, values.old_stock.filter(|_| had_stock), &values.doubts);
        // A doubt about a new price says nothing about the old one.
        Self { is_doubted: offer.is_doubted && values.prices().is_none(), ..offer }
    }

    fn new(item_id: &str, price: Option<Money>, stock: Option<Stock>, doubts: &BTreeMap<String, Doubt>) -> Self {
        let is_sold_out = stock == Some(Stock::OutOfStock) && !doubts.contains_key("availability");
        let is_doubted = price.is_some() && doubts.contains_key("price");
        Self { item_id: item_id.to_owned(), price, stock, is_sold_out, is_doubted }
    }

    /// Returns whether the price is missing without the excuse that the variant is sold out.
    pub(super) fn lacks_price(&self) -> bool {
        self.price.is_none() && self.stock != Some(Stock::OutOfStock)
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
            // Offers with a price come first, then those that arrive soonest, then the cheapest. The id keeps the
            // choice among equal offers the same from check to check.
            (micros.is_none(), wait, micros, offer.item_id.clone())
        })
    }
}

/// Returns the variant that an address names in words, such as "Rug, large" for `?size=Large` or `#/size-large`.
pub fn named_by<'a>(url: &str, items: &'a [Item]) -> Option<&'a Item> {
    let url = Url::parse(url).ok()?;
    let values = url.query_pairs().map(|(_, value)| value.into_owned()).chain(url.fragment().map(str::to_owned));
    // `quantity=1` does not name "1 kg", and a random token has all sorts of letters.
    let values = values.filter(|value| value != "1" && value.split(|char: char| !char.is_alphanumeric()).all(is_word));
    named_in(&values.flat_map(|value| words(&value)).collect(), items)
}

/// Returns the only variant whose own words, which not all variants have, are all among the `named` ones.
pub(super) fn named_in<'a>(named: &BTreeSet<String>, items: &'a [Item]) -> Option<&'a Item> {
    let titles: Vec<_> = items.iter().map(|item| words(&item.title)).collect();
    let common = titles.iter().cloned().reduce(|common, title| &common & &title)?;
    let mut matches =
        items.iter().zip(&titles).filter(|(_, title)| **title != common && (*title - &common).is_subset(named));
    let (item, _) = matches.next()?;
    matches.next().is_none().then_some(item)
}

/// Returns whether a text is a word, a number or a measure such as `120x80cm`.
fn is_word(text: &str) -> bool {
    text.trim_end_matches(char::is_alphabetic).chars().all(|char| char.is_numeric() || char == 'x')
}

/// Returns whether a price in doubt is read rightly, but is not that of a new piece for everybody.
pub(super) fn is_about_other_offer(doubt: &Doubt) -> bool {
    matches!(doubt.reason, Reason::Used | Reason::Conditional)
}

/// Returns the step of an offer. Without one, the product is gone.
pub(super) fn step(offer: Option<&ProductOffer>, at_ms: i64) -> AmountStep {
    let kind = match offer {
        Some(offer) if offer.is_sold_out => StepKind::SoldOut,
        Some(_) => StepKind::Offered,
        None => StepKind::Gone,
    };
    let price = offer.and_then(|offer| offer.price.clone());
    AmountStep { at_ms, price, kind, is_doubted: offer.is_some_and(|offer| offer.is_doubted) }
}
