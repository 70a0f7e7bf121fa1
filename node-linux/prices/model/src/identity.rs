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

pub(crate) mod titles;

use std::collections::BTreeSet;

use serde_json::Value;
use symphony_model::{
    gtin,
    item::{Item, Money, Source},
    run::check::Identity,
    text::fold,
};

use self::titles::{has_gained_words, is_jump, is_reworded, is_same_title, resembles};
use crate::matching;

/// Most variants whose numbers are kept.
const NUMBERS_MAX: usize = 250;
/// Most titles that are kept, and most prices.
const TITLES_MAX: usize = 10;

/// Returns the identity of some variants.
pub fn from_items<'a>(items: impl IntoIterator<Item = &'a Item>) -> Identity {
    let mut identity = Identity::default();
    let mut prices = Vec::new();
    let mut crossed_out = Vec::new();
    for item in items.into_iter().take(NUMBERS_MAX) {
        crossed_out.extend(item.fields.get("old_price").and_then(Money::of));
        identity.gtins.extend(gtin::from_item(item));
        identity.mpns.extend(matching::mpn(item));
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
    Identity { price: prices.next(), other_prices: prices.collect(), ..identity }
}

/// Returns the identity of a product of which only a title and a page are known.
pub(crate) fn from_title(title: &str, url: &str) -> Identity {
    Identity { titles: [title.to_owned()].into(), pages: [url.to_owned()].into(), ..Identity::default() }
}

/// Returns whether both are one product. Their GTINs decide first, then an unchanged page, then their other numbers,
/// and at last their titles.
pub fn matches(known: &Identity, other: &Identity) -> bool {
    if !known.gtins.is_disjoint(&other.gtins) {
        return true;
    }
    if !known.gtins.is_empty() && !other.gtins.is_empty() {
        // Shops correct a GTIN, but they also give the SKU of a model to its successor.
        return !known.skus.is_disjoint(&other.skus) && shares_title(known, other);
    }

    let change = price_change(known, other);
    let keeps_a_price = prices(known).any(|old| prices(other).any(|new| old.is_same(new)));
    // Shops renumber their articles.
    if has_same_page_and_title(known, other) && (keeps_a_price || !is_jump(change)) {
        return true;
    }

    if !known.skus.is_empty() && !other.skus.is_empty() {
        return !known.skus.is_disjoint(&other.skus);
    }

    if !known.mpns.is_empty() && !other.mpns.is_empty() && known.mpns.is_disjoint(&other.mpns) {
        return false;
    }

    let has_moved = known.pages.is_disjoint(&other.pages);
    // The page itself says that the last known price has been cut.
    let is_sale = !has_moved && is_crossed_out_by(known, other);
    any_titles(known, other, |old, new| {
        is_reworded(old, new, has_moved, change) || (is_sale && has_gained_words(old, new))
    })
}

/// Returns the price of another identity if that may be the known product in a sale, under a title with a campaign.
pub(crate) fn possible_sale<'a>(known: &Identity, other: &'a Identity) -> Option<&'a Money> {
    let is_cheaper = price_change(known, other).is_some_and(i64::is_negative);
    other.price.as_ref().filter(|_| is_cheaper && any_titles(known, other, resembles))
}

/// Returns whether a present or former title of the known product and a title of the other pass a test.
fn any_titles(known: &Identity, other: &Identity, test: impl Fn(&str, &str) -> bool) -> bool {
    known.titles.iter().chain(&known.former_titles).any(|old| other.titles.iter().any(|new| test(old, new)))
}

fn is_crossed_out_by(known: &Identity, later: &Identity) -> bool {
    let mut earlier = known.price.iter().chain(&known.crossed_out);
    later.crossed_out.as_ref().is_some_and(|crossed_out| earlier.any(|price| price.is_same(crossed_out)))
}

/// Returns whether both have had the same title.
pub(crate) fn shares_title(known: &Identity, other: &Identity) -> bool {
    !known.titles.is_disjoint(&other.titles)
}

fn has_same_page_and_title(known: &Identity, other: &Identity) -> bool {
    let has_moved = known.pages.is_disjoint(&other.pages)
        && pages_without_numbers(known).is_disjoint(&pages_without_numbers(other));
    !has_moved && any_titles(known, other, is_same_title)
}

/// Returns the parts of each URL, without the parameters that number a variant, as in `?sku=7025`.
fn pages_without_numbers(known: &Identity) -> BTreeSet<Vec<&str>> {
    let is_number = |(name, value): (&str, &str)| name.starts_with("varia") || known.skus.contains(&fold(value));
    let stays = |part: &&str| !part.split_once('=').is_some_and(is_number);
    let urls = known.pages.iter().filter_map(|url| url.split('#').next());
    urls.map(|url| url.split(['?', '&']).filter(stays).collect()).collect()
}

fn prices(known: &Identity) -> impl Iterator<Item = &Money> {
    known.price.iter().chain(&known.other_prices)
}

fn price_change(known: &Identity, later: &Identity) -> Option<i64> {
    later.price.as_ref()?.change_from(known.price.as_ref()?)
}

/// Takes the identity of the latest check, and keeps the numbers and titles that may return. A new SKU counts only
/// when a price has confirmed it, because a successor may first appear without one.
pub(crate) fn follow(known: &mut Identity, latest: Identity) {
    let is_renumbered = !known.skus.is_empty() && !latest.skus.is_empty() && known.skus.is_disjoint(&latest.skus);
    let is_unconfirmed = known.price.is_some() && price_change(known, &latest).is_none();
    if is_renumbered && is_unconfirmed && known.gtins.is_disjoint(&latest.gtins) && matches(known, &latest) {
        return;
    }

    let earlier = std::mem::replace(known, latest);
    known.price = known.price.take().or(earlier.price);
    let titles = earlier.titles.into_iter().chain(earlier.former_titles);
    known.former_titles = titles.filter(|title| !known.titles.contains(title)).take(TITLES_MAX).collect();
    known.gtins.extend(earlier.gtins.into_iter().take(NUMBERS_MAX));
    known.skus.extend(earlier.skus.into_iter().take(NUMBERS_MAX));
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
        Identity { skus, price: prices.next(), other_prices: prices.collect(), ..from_title("Camera", "/a") }
    }

    #[test]
    fn a_new_sku_without_a_comparable_price_hides_no_later_jump() {
        for between in [&[][..], &["$100"]] {
            let mut known = camera("a", &["€100"]);
            follow(&mut known, camera("b", between));
            assert!(matches(&known, &camera("b", &["€90"])) && !matches(&known, &camera("b", &["€5"])));
        }
    }

    #[test]
    fn the_end_of_the_cheapest_variant_is_no_jump() {
        assert!(matches(&camera("a", &["€50", "€120"]), &camera("b", &["€120"])));
    }
}
