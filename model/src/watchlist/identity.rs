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

/// Most variants whose numbers are kept, and most whose titles are.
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
    titles: BTreeSet<String>,
    pages: BTreeSet<String>,
}

impl Identity {
    /// Returns the identity of some variants.
    pub fn from_items<'a>(items: impl IntoIterator<Item = &'a Item>) -> Self {
        let mut identity = Self::default();
        for item in items.into_iter().take(NUMBERS_MAX) {
            identity.gtins.extend(gtin::from_item(item));
            identity.mpns.extend(product::mpn(item));
            let prices = identity.price.take().into_iter().chain(item.price().map(|(_, price)| price));
            identity.price = prices.min_by_key(Money::micros);
            identity.skus.extend(declared_sku(item));
            if identity.titles.len() < TITLES_MAX {
                identity.titles.insert(item.fields.get("name").and_then(Value::as_str).unwrap_or(&item.title).into());
                identity.pages.insert(item.url.clone());
            }
        }
        identity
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

        let price_change = self.price.as_ref().zip(other.price.as_ref()).and_then(|(old, new)| new.change_from(old));
        // Shops renumber their articles.
        if self.has_same_page_and_title(other) && !is_jump(price_change) {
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
        // The URL of a variant may have its number, as in `?sku=7025`.
        let path = |url: &String| url.split(['?', '#']).next().map(str::to_owned);
        self.pages.iter().any(|old| other.pages.iter().any(|new| path(old) == path(new)))
            && self.titles.iter().any(|old| other.titles.iter().any(|new| lasting_words(old) == lasting_words(new)))
    }

    /// Takes the identity of the latest check, and keeps the numbers of variants that may return.
    pub(super) fn follow(&mut self, latest: Self) {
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
