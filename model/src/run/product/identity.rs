//! Decides whether a page still shows the product that it has shown before.
//!
//! The earlier and the present [`Identity`] are compared by these steps. The first that applies decides.
//!
//! 1. They share a GTIN: the same product.
//! 2. Both have GTINs, but other ones: the same product only if they share a SKU and a title.
//! 3. Page and title are unchanged, and one of the prices has stayed or the lowest has moved by at most 30 %: the same
//!    product, because shops renumber their articles.
//! 4. Both have SKUs: the same product if they share one.
//! 5. Both have part numbers of the manufacturer, and share none: another product.
//! 6. The module `titles` says whether the title is only reworded.
//!
//! For example, a page without a GTIN keeps the title "Kettle", and its SKU changes from 17 to 18. At €40 → €44 it is
//! the same product (step 3). At €40 → €90 it is another (step 4).

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::titles::{has_gained_words, is_jump, is_reworded, is_same_title, resembles};
use crate::{
    change::product,
    gtin,
    item::{Item, Money, Source},
    text::fold,
};

/// Most variants whose numbers are kept.
const NUMBERS_MAX: usize = 250;
/// Most titles that are kept, and most prices.
const TITLES_MAX: usize = 10;

/// The numbers, titles, pages and price of a product's variants.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Identity {
    /// The GTINs of the variants.
    gtins: BTreeSet<String>,
    /// The shop's article numbers.
    skus: BTreeSet<String>,
    /// The manufacturer's part numbers.
    mpns: BTreeSet<String>,
    /// The price of the cheapest variant.
    price: Option<Money>,
    /// The prices of some dearer variants.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    other_prices: Vec<Money>,
    /// The price that the page has crossed out.
    #[serde(skip_serializing_if = "Option::is_none")]
    crossed_out: Option<Money>,
    /// The titles of the variants.
    pub titles: BTreeSet<String>,
    /// The titles that the product has had before, the latest first. They return at the end of a campaign.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    former_titles: Vec<String>,
    /// The pages that show the variants.
    pages: BTreeSet<String>,
}

impl Identity {
    /// Returns the identity of some variants.
    pub fn from_items<'a>(items: impl IntoIterator<Item = &'a Item>) -> Self {
        let mut identity = Self::default();
        let mut prices = Vec::new();
        let mut crossed_out = Vec::new();
        for item in items.into_iter().take(NUMBERS_MAX) {
            crossed_out.extend(item.fields.get("old_price").and_then(Money::of));
            identity.gtins.extend(gtin::from_item(item));
            identity.mpns.extend(product::mpn(item));
            prices.extend(item.price().map(|(_, price)| price));
            identity.skus.extend(declared_sku(item));
            if identity.titles.len() < TITLES_MAX {
                identity.titles.insert(item.fields.get("name").and_then(Value::as_str).unwrap_or(&item.title).into());
                identity.pages.insert(item.url.clone());
            }
        }

        identity.crossed_out = crossed_out.into_iter().min_by_key(Money::micros);
        prices.sort_by_key(Money::micros);
        prices.dedup();
        let mut prices = prices.into_iter().take(TITLES_MAX);
        Self { price: prices.next(), other_prices: prices.collect(), ..identity }
    }

    /// Returns the identity of a product of which only a title and a page are known.
    pub fn from_title(title: &str, url: &str) -> Self {
        Self { titles: [title.to_owned()].into(), pages: [url.to_owned()].into(), ..Self::default() }
    }

    /// Returns whether both are one product. Their GTINs decide first, then an unchanged page, then their other numbers,
    /// and at last their titles.
    pub fn matches(&self, other: &Self) -> bool {
        if !self.gtins.is_disjoint(&other.gtins) {
            return true;
        }
        if !self.gtins.is_empty() && !other.gtins.is_empty() {
            // Shops correct a GTIN, but they also give the SKU of a model to its successor.
            return !self.skus.is_disjoint(&other.skus) && self.shares_title(other);
        }

        let price_change = self.price_change(other);
        let keeps_a_price = self.prices().any(|old| other.prices().any(|new| old.is_same(new)));
        // Shops renumber their articles.
        if self.has_same_page_and_title(other) && (keeps_a_price || !is_jump(price_change)) {
            return true;
        }

        if !self.skus.is_empty() && !other.skus.is_empty() {
            return !self.skus.is_disjoint(&other.skus);
        }

        if !self.mpns.is_empty() && !other.mpns.is_empty() && self.mpns.is_disjoint(&other.mpns) {
            return false;
        }

        let has_moved = self.pages.is_disjoint(&other.pages);
        // The page itself says that the last known price has been cut.
        let is_sale = !has_moved && self.is_crossed_out_by(other);
        self.any_titles(other, |old, new| {
            is_reworded(old, new, has_moved, price_change) || (is_sale && has_gained_words(old, new))
        })
    }

    /// Returns the price of another identity if that may be this product in a sale, under a title with a campaign.
    pub fn possible_sale<'a>(&self, other: &'a Self) -> Option<&'a Money> {
        let is_cheaper = self.price_change(other).is_some_and(i64::is_negative);
        other.price.as_ref().filter(|_| is_cheaper && self.any_titles(other, resembles))
    }

    /// Returns whether a present or former title of this product and a title of the other pass a test.
    fn any_titles(&self, other: &Self, test: impl Fn(&str, &str) -> bool) -> bool {
        self.titles.iter().chain(&self.former_titles).any(|old| other.titles.iter().any(|new| test(old, new)))
    }

    fn is_crossed_out_by(&self, later: &Self) -> bool {
        let mut known = self.price.iter().chain(&self.crossed_out);
        later.crossed_out.as_ref().is_some_and(|crossed_out| known.any(|price| price.is_same(crossed_out)))
    }

    /// Returns whether both have had the same title.
    pub fn shares_title(&self, other: &Self) -> bool {
        !self.titles.is_disjoint(&other.titles)
    }

    fn has_same_page_and_title(&self, other: &Self) -> bool {
        let has_moved = self.pages.is_disjoint(&other.pages)
            && self.pages_without_numbers().is_disjoint(&other.pages_without_numbers());
        !has_moved && self.any_titles(other, is_same_title)
    }

    /// Returns the parts of each URL, without the parameters that number a variant, as in `?sku=7025`.
    fn pages_without_numbers(&self) -> BTreeSet<Vec<&str>> {
        let is_number = |(name, value): (&str, &str)| name.starts_with("varia") || self.skus.contains(&fold(value));
        let stays = |part: &&str| !part.split_once('=').is_some_and(is_number);
        let urls = self.pages.iter().filter_map(|url| url.split('#').next());
        urls.map(|url| url.split(['?', '&']).filter(stays).collect()).collect()
    }

    fn prices(&self) -> impl Iterator<Item = &Money> {
        self.price.iter().chain(&self.other_prices)
    }

    fn price_change(&self, later: &Self) -> Option<i64> {
        later.price.as_ref()?.change_from(self.price.as_ref()?)
    }

    /// Takes the identity of the latest check, and keeps the numbers and titles that may return. A new SKU counts only
    /// when a price has confirmed it, because a successor may first appear without one.
    pub fn follow(&mut self, latest: Self) {
        let is_renumbered = !self.skus.is_empty() && !latest.skus.is_empty() && self.skus.is_disjoint(&latest.skus);
        let is_unconfirmed = self.price.is_some() && self.price_change(&latest).is_none();
        if is_renumbered && is_unconfirmed && self.gtins.is_disjoint(&latest.gtins) && self.matches(&latest) {
            return;
        }

        let earlier = std::mem::replace(self, latest);
        self.price = self.price.take().or(earlier.price);
        let titles = earlier.titles.into_iter().chain(earlier.former_titles);
        self.former_titles = titles.filter(|title| !self.titles.contains(title)).take(TITLES_MAX).collect();
        self.gtins.extend(earlier.gtins.into_iter().take(NUMBERS_MAX));
        self.skus.extend(earlier.skus.into_iter().take(NUMBERS_MAX));
    }
}

fn declared_sku(item: &Item) -> Option<String> {
    let is_guessed = item.source("sku").is_some_and(|source| source == Source::Url || source.is_guess());
    item.fields.get("sku").and_then(Value::as_str).filter(|_| !is_guessed).map(fold)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn camera(sku: &str, prices: &[&str]) -> Identity {
        let mut prices = prices.iter().map(|price| price.parse().unwrap());
        let skus = [sku.to_owned()].into();
        Identity { skus, price: prices.next(), other_prices: prices.collect(), ..Identity::from_title("Camera", "/a") }
    }

    #[test]
    fn a_new_sku_without_a_comparable_price_hides_no_later_jump() {
        for between in [&[][..], &["$100"]] {
            let mut known = camera("a", &["€100"]);
            known.follow(camera("b", between));
            assert!(known.matches(&camera("b", &["€90"])) && !known.matches(&camera("b", &["€5"])));
        }
    }

    #[test]
    fn the_end_of_the_cheapest_variant_is_no_jump() {
        assert!(camera("a", &["€50", "€120"]).matches(&camera("b", &["€120"])));
    }
}
