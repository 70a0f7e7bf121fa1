//! Filters and orders the watchlist, and finds the best offer of a product that several shops have.

use std::{borrow::Borrow, collections::HashMap};

use schemars::JsonSchema;
use serde::Deserialize;
use symphony_model::{health::Health, item::Money, text::fold};

use super::{
    verdict::{PriceVerdict, Rating},
    view::{OtherOffer, ProductView},
};
use crate::matching::{Marks, Matching, Numbers};

/// A price is near its target up to this much above it, in hundredths of a percent.
const NEAR_TARGET_BASIS_POINTS: i64 = 1000;

/// A part of the watchlist.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Show {
    /// All products.
    #[default]
    All,
    /// Those at or below their target, and those at least 5 % below their usual price.
    Deals,
    /// Those up to 10 % above their target.
    Near,
    /// Those with a problem.
    Problems,
}

/// Chooses products by what they are.
#[derive(Clone, Debug, Default)]
pub struct WatchlistFilter {
    /// The shop.
    pub shop: Option<String>,
    /// One of the tags.
    pub tag: Option<String>,
    /// Words of the title.
    pub words: Option<String>,
}

/// A row of the list. It borrows its products, because only those of one page are copied.
pub struct ListedProduct<'a> {
    product: &'a ProductView,
    /// The same product at other shops, the best offer first.
    other_offers: Vec<&'a ProductView>,
}

impl ListedProduct<'_> {
    /// Returns the product with its other offers.
    pub fn to_view(&self) -> ProductView {
        let offer = |other: &&ProductView| OtherOffer {
            name: other.name.clone(),
            shop: other.shop.clone(),
            price: other.price.clone(),
            stock: other.stock,
        };
        let mut view = self.product.clone();
        view.other_offers = self.other_offers.iter().map(offer).collect();
        view
    }
}

impl<'a> From<&'a ProductView> for ListedProduct<'a> {
    fn from(product: &'a ProductView) -> Self {
        Self { product, other_offers: Vec::new() }
    }
}

impl Borrow<ProductView> for ListedProduct<'_> {
    fn borrow(&self) -> &ProductView {
        self.product
    }
}

impl Show {
    /// Returns the name in a query.
    pub fn name(self) -> &'static str {
        match self {
            Self::All => "all",
            Self::Deals => "deals",
            Self::Near => "near",
            Self::Problems => "problems",
        }
    }

    /// Returns whether a product belongs to this part.
    pub fn has(self, product: &ProductView) -> bool {
        match self {
            Self::All => true,
            Self::Deals => product.verdict.as_ref().is_some_and(PriceVerdict::is_deal),
            Self::Near => product.above_target().is_some_and(|share| (1..=NEAR_TARGET_BASIS_POINTS).contains(&share)),
            Self::Problems => product.problem.is_some(),
        }
    }
}

impl WatchlistFilter {
    /// Returns whether a product passes.
    pub fn has(&self, product: &ProductView) -> bool {
        let has_words = |words: &String| {
            let title = fold(&product.title);
            fold(words).split_whitespace().all(|word| title.contains(word))
        };
        self.shop.as_ref().is_none_or(|shop| *shop == product.shop)
            && self.tag.as_ref().is_none_or(|tag| product.tags.contains(tag))
            && self.words.as_ref().is_none_or(has_words)
    }
}

/// The groups of the list, in their order. Those with a share put the lowest first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Deal((Rating, i64)),
    NearTarget(i64),
    Problem,
    Other,
    Paused,
}

/// Puts deals first, then products near their target, then problems. The others follow by their titles.
pub fn sort(products: &mut [impl Borrow<ProductView>]) {
    products.sort_by_cached_key(|product| {
        let product: &ProductView = product.borrow();
        let rank = match (&product.verdict, product.above_target()) {
            (Some(verdict), _) if verdict.is_deal() => Rank::Deal(verdict.rank()),
            (_, Some(share @ ..=NEAR_TARGET_BASIS_POINTS)) => Rank::NearTarget(share),
            _ if product.problem.is_some() => Rank::Problem,
            _ if product.health == Health::Paused => Rank::Paused,
            _ => Rank::Other,
        };
        (rank, fold(&product.title), product.name.clone())
    });
}

/// Folds the current offers of a product at several shops into the best one. An offer with a problem or in another currency
/// keeps its own row. `joined` has the keys that users have given to items.
#[expect(clippy::implicit_hasher, reason = "only the store's map is passed")]
pub fn best_offers<'a>(mut offers: Vec<ListedProduct<'a>>, joined: &HashMap<String, String>) -> Vec<ListedProduct<'a>> {
    // The best offers come first: those that can be bought, and among them the cheapest. So the first offer of each
    // product gets the row, and the later ones join it.
    offers.sort_by_cached_key(|it| (!it.product.can_be_bought(), it.product.price.as_ref().and_then(Money::micros)));
    let marks: Vec<_> = offers.iter().map(|offer| marks(offer.product, joined)).collect();
    let matching: Matching = marks.iter().copied().collect();

    let mut rows: Vec<ListedProduct<'a>> = Vec::with_capacity(offers.len());
    let mut places = HashMap::with_capacity(offers.len());
    for (offer, marks) in offers.into_iter().zip(marks) {
        let product = offer.product;
        let price = product.price.as_ref().filter(|_| product.health == Health::Current && product.problem.is_none());
        let key = price.map(|price| (matching.product(marks), &price.currency));
        let place = key.map(|key| *places.entry(key).or_insert(rows.len()));
        match place.and_then(|place| rows.get_mut(place)).filter(|best| best.product.shop != product.shop) {
            Some(best) => best.other_offers.push(product),
            None => rows.push(offer),
        }
    }
    rows
}

/// Returns the hashes of a product's numbers, by which `Matching` finds the same product at other shops.
fn marks(product: &ProductView, joined: &HashMap<String, String>) -> Marks {
    match product.item_id.as_ref().and_then(|id| joined.get(id)) {
        Some(key) => Numbers { joined: Some(key.clone()), ..product.numbers.clone() }.marks(&product.name),
        None => product.numbers.marks(&product.name),
    }
}
