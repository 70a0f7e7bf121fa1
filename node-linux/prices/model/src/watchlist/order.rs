//! The orders that a user can choose for the watchlist.

use std::{borrow::Borrow, cmp::Reverse};

use schemars::JsonSchema;
use serde::Deserialize;
use symphony_model::{health::Health, text::fold};

use super::{selection::sort, view::ProductView};

/// An order of the watchlist. Products that lack its value come last.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "WatchlistOrder")]
pub enum Order {
    /// Deals, then products near their target, then problems, then the others.
    #[default]
    Deals,
    /// By title.
    Title,
    /// By shop, and then by title.
    Shop,
    /// The lowest price first. Each currency stays together.
    Price,
    /// The highest price first. Each currency stays together.
    PriceDescending,
    /// The largest latest fall first, in percent.
    Change,
    /// The lowest price against its target first.
    Target,
    /// The latest change of a price first.
    Changed,
}

impl Order {
    /// Returns the name in a query.
    pub fn name(self) -> &'static str {
        match self {
            Self::Deals => "deals",
            Self::Title => "title",
            Self::Shop => "shop",
            Self::Price => "price",
            Self::PriceDescending => "price_descending",
            Self::Change => "change",
            Self::Target => "target",
            Self::Changed => "changed",
        }
    }

    /// Sorts products. Equal ones follow their titles.
    pub fn sort(self, products: &mut [impl Borrow<ProductView>]) {
        let price =
            |product: &ProductView| product.price.as_ref().and_then(|it| Some((it.currency.clone(), it.micros()?)));
        match self {
            Self::Deals => sort(products),
            Self::Title => sort_by(products, |_| Some(())),
            Self::Shop => sort_by(products, |product| Some(product.shop.clone())),
            Self::Price => sort_by(products, price),
            Self::PriceDescending => {
                sort_by(products, |it| price(it).map(|(currency, amount)| (currency, Reverse(amount))));
            }
            // The list shows no change of a last known price.
            Self::Change => sort_by(products, |it| it.price_change().filter(|_| it.health == Health::Current)),
            Self::Target => sort_by(products, ProductView::above_target),
            Self::Changed => sort_by(products, |product| product.price_changed_at_ms.map(Reverse)),
        }
    }
}

fn sort_by<K: Ord>(products: &mut [impl Borrow<ProductView>], key: impl Fn(&ProductView) -> Option<K>) {
    products.sort_by_cached_key(|product| {
        let product: &ProductView = product.borrow();
        let key = key(product);
        // `None` would sort first, but products without the value belong last.
        (key.is_none(), key, fold(&product.title), product.name.clone())
    });
}
