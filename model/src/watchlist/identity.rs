//! Decides whether a page still shows the product that it has shown before.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    change::product,
    gtin,
    item::{Item, Money, Source},
    text::fold,
};

/// Most variants whose numbers are kept, and most whose titles and prices are.
const NUMBERS_MAX: usize = 250;
const TITLES_MAX: usize = 10;

/// Share of its words, in percent, that a reworded title keeps. "Acme oak table" is not "Acme oak chair".
const KEPT_WORDS_PERCENT: usize = 75;

/// A new SKU, or a title with more or fewer words, is another product's if the price moves by more than this, in
/// hundredths of a percent.
const PRICE_JUMP: i64 = 3000;

const SALE_WORDS: [&str; 14] = [
    "aktion",
    "angebot",
    "bestseller",
    "clearance",
    "deal",
    "hot",
    "neu",
    "new",
    "oferta",
    "off",
    "offer",
    "promo",
    "sale",
    "soldes",
];

/// Scripts from here on, such as Chinese, have no spaces. Each of their characters counts as a word.
const FIRST_IDEOGRAPH: char = '\u{2e80}';

/// The numbers, titles, pages and price of a product's variants.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Identity {
    gtins: BTreeSet<String>,
    skus: BTreeSet<String>,
    mpns: BTreeSet<String>,
    /// That of the cheapest variant.
    price: Option<Money>,
    /// Those of some dearer variants.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    other_prices: Vec<Money>,
    titles: BTreeSet<String>,
    pages: BTreeSet<String>,
}

impl Identity {
    /// Returns the identity of some variants.
    pub fn from_items<'a>(items: impl IntoIterator<Item = &'a Item>) -> Self {
        let mut identity = Self::default();
        let mut prices = Vec::new();
        for item in items.into_iter().take(NUMBERS_MAX) {
            identity.gtins.extend(gtin::from_item(item));
            identity.mpns.extend(product::mpn(item));
            prices.extend(item.price().map(|(_, price)| price));
            identity.skus.extend(declared_sku(item));
            if identity.titles.len() < TITLES_MAX {
                identity.titles.insert(item.fields.get("name").and_then(Value::as_str).unwrap_or(&item.title).into());
                identity.pages.insert(item.url.clone());
            }
        }

        prices.sort_by_key(Money::micros);
        prices.dedup();
        let mut prices = prices.into_iter().take(TITLES_MAX);
        Self { price: prices.next(), other_prices: prices.collect(), ..identity }
    }

    pub(super) fn from_title(title: &str, url: &str) -> Self {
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
        self.titles.iter().any(|old| other.titles.iter().any(|new| is_reworded(old, new, has_moved, price_change)))
    }

    pub(super) fn shares_title(&self, other: &Self) -> bool {
        !self.titles.is_disjoint(&other.titles)
    }

    fn has_same_page_and_title(&self, other: &Self) -> bool {
        let has_moved = self.pages.is_disjoint(&other.pages)
            && self.pages_without_numbers().is_disjoint(&other.pages_without_numbers());
        !has_moved && self.titles.iter().any(|old| other.titles.iter().any(|new| is_same_title(old, new)))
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

    /// Takes the identity of the latest check, and keeps the numbers of variants that may return. A new SKU counts only
    /// when a price has confirmed it, because a successor may first appear without one.
    pub(super) fn follow(&mut self, latest: Self) {
        let is_renumbered = !self.skus.is_empty() && !latest.skus.is_empty() && self.skus.is_disjoint(&latest.skus);
        let is_unconfirmed = self.price.is_some() && self.price_change(&latest).is_none();
        if is_renumbered && is_unconfirmed && self.gtins.is_disjoint(&latest.gtins) && self.matches(&latest) {
            return;
        }

        let earlier = std::mem::replace(self, latest);
        self.price = self.price.take().or(earlier.price);
        self.gtins.extend(earlier.gtins.into_iter().take(NUMBERS_MAX));
        self.skus.extend(earlier.skus.into_iter().take(NUMBERS_MAX));
    }
}

/// Returns whether a change of the price, in hundredths of a percent, hints at another product.
pub(super) fn is_jump(price_change: Option<i64>) -> bool {
    price_change.is_some_and(|change| change.abs() > PRICE_JUMP)
}

/// Returns whether two titles differ only in case, accents and the word "sale". "Galaxy S24+" is not "Galaxy S24".
pub(super) fn is_same_title(old: &str, new: &str) -> bool {
    let lasts = |word: &&str| word.trim_matches(|char: char| !char.is_alphanumeric()) != "sale";
    fold(old).split_whitespace().filter(lasts).eq(fold(new).split_whitespace().filter(lasts))
}

fn declared_sku(item: &Item) -> Option<String> {
    let is_guessed = item.source("sku").is_some_and(|source| source == Source::Url || source.is_guess());
    item.fields.get("sku").and_then(Value::as_str).filter(|_| !is_guessed).map(fold)
}

/// Returns whether two titles name one product. A relative, such as "Camera case" or "Kettle 2", looks like a reworded title,
/// so the price must bear it out. `price_change` is in hundredths of a percent.
pub(super) fn is_reworded(old: &str, new: &str, has_moved: bool, price_change: Option<i64>) -> bool {
    let old = lasting_words(old);
    let new = lasting_words(new);
    let has_digit = |word: &String| word.contains(char::is_numeric);
    let lost_number = old.difference(&new).any(has_digit);
    let gained_number = new.difference(&old).any(has_digit);

    let is_similar = old.intersection(&new).count() * 100 >= old.len().min(new.len()) * KEPT_WORDS_PERCENT;
    let has_replaced_word = !old.is_subset(&new) && !new.is_subset(&old);
    let fits_price =
        if has_moved || gained_number || has_replaced_word { price_change == Some(0) } else { !is_jump(price_change) };
    old == new || (is_similar && fits_price && !(lost_number && gained_number))
}

/// Returns the words of a title without those that come and go with a sale.
fn lasting_words(title: &str) -> BTreeSet<String> {
    let title = title.replace(" %", "%");
    let without_percentages = title.split_whitespace().filter(|word| !word.contains('%'));
    without_percentages.flat_map(words).filter(|word| !SALE_WORDS.contains(&word.as_str())).collect()
}

/// Returns the words and the numbers of a title. "1.7L" has those of "1,7 l".
pub(super) fn words(title: &str) -> BTreeSet<String> {
    let chars: Vec<_> = fold(title).chars().collect();
    let is_one_word = |one: &char, next: &char| {
        let are_letters = one.is_alphabetic() && next.is_alphabetic() && *one.max(next) < FIRST_IDEOGRAPH;
        are_letters || (one.is_numeric() && next.is_numeric())
    };
    chars.chunk_by(is_one_word).map(String::from_iter).filter(|word| word.starts_with(char::is_alphanumeric)).collect()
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
