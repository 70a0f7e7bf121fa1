//! Decides whether a page still shows the product that it has shown before.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    gtin,
    item::{Item, Source},
    text::fold,
};

/// Most variants whose numbers are kept, and most whose titles are.
const NUMBERS_MAX: usize = 250;
const TITLES_MAX: usize = 10;

/// Share of its words, in percent, that a reworded title keeps. "Acme oak table" is not "Acme oak chair".
const KEPT_WORDS_PERCENT: usize = 75;

/// Scripts from here on, such as Chinese, have no spaces. Each of their characters counts as a word.
const FIRST_IDEOGRAPH: char = '\u{2e80}';

/// The numbers, titles and pages of a product's variants.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Identity {
    gtins: BTreeSet<String>,
    skus: BTreeSet<String>,
    titles: BTreeSet<String>,
    pages: BTreeSet<String>,
}

impl Identity {
    /// Returns the identity of some variants.
    pub fn from_items<'a>(items: impl IntoIterator<Item = &'a Item>) -> Self {
        let mut identity = Self::default();
        for item in items.into_iter().take(NUMBERS_MAX) {
            identity.gtins.extend(gtin::from_item(item));
            identity.skus.extend(declared_sku(item));
            if identity.titles.len() < TITLES_MAX {
                identity.titles.insert(item.fields.get("name").and_then(Value::as_str).unwrap_or(&item.title).into());
                identity.pages.insert(item.url.clone());
            }
        }
        identity
    }

    /// Returns whether both are one product. Their numbers decide, and without those their titles.
    pub fn matches(&self, other: &Self) -> bool {
        if !self.gtins.is_disjoint(&other.gtins) {
            return true;
        }
        if !self.gtins.is_empty() && !other.gtins.is_empty() {
            // Shops correct a GTIN, but they also give the SKU of a model to its successor.
            return !self.skus.is_disjoint(&other.skus) && self.shares_title(other);
        }
        if !self.skus.is_empty() && !other.skus.is_empty() {
            return !self.skus.is_disjoint(&other.skus);
        }

        let has_moved = self.pages.is_disjoint(&other.pages);
        self.titles.iter().any(|old| other.titles.iter().any(|new| is_reworded(old, new, has_moved)))
    }

    pub(super) fn shares_title(&self, other: &Self) -> bool {
        !self.titles.is_disjoint(&other.titles)
    }

    /// Takes the identity of the latest check, and keeps the numbers of variants that may return.
    pub(super) fn follow(&mut self, latest: Self) {
        let earlier = std::mem::replace(self, latest);
        self.gtins.extend(earlier.gtins.into_iter().take(NUMBERS_MAX));
        self.skus.extend(earlier.skus.into_iter().take(NUMBERS_MAX));
    }
}

fn declared_sku(item: &Item) -> Option<String> {
    let is_guessed = item.source("sku").is_some_and(|source| source == Source::Url || source.is_guess());
    item.fields.get("sku").and_then(Value::as_str).filter(|_| !is_guessed).map(fold)
}

/// Returns whether two titles name one product. On the same page, words may come and go. A redirect often leads to a
/// relative, such as from "Camera" to "Camera case", so the title must stay nearly the same.
fn is_reworded(old: &str, new: &str, has_moved: bool) -> bool {
    let old = words(old);
    let new = words(new);
    let has_digit = |word: &String| word.contains(char::is_numeric);
    let lost_number = old.difference(&new).any(has_digit);
    let gained_number = new.difference(&old).any(has_digit);

    let is_other_model = if has_moved { lost_number || gained_number } else { lost_number && gained_number };
    let length = if has_moved { old.len().max(new.len()) } else { old.len().min(new.len()) };
    !is_other_model && old.intersection(&new).count() * 100 >= length * KEPT_WORDS_PERCENT
}

/// Returns the words and the numbers of a title. "1.7L" has those of "1,7 l".
fn words(title: &str) -> BTreeSet<String> {
    let chars: Vec<_> = fold(title).chars().collect();
    let is_one_word = |one: &char, next: &char| {
        let are_letters = one.is_alphabetic() && next.is_alphabetic() && *one.max(next) < FIRST_IDEOGRAPH;
        are_letters || (one.is_numeric() && next.is_numeric())
    };
    chars.chunk_by(is_one_word).map(String::from_iter).filter(|word| word.starts_with(char::is_alphanumeric)).collect()
}
