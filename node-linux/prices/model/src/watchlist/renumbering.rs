//! Finds a chosen variant after its shop has renumbered it. The id of a variant changes with its SKU.
//!
//! Among several variants, the successor is the only one with the same GTIN, or else the only one with the same title,
//! if its price has moved by at most 30 %. If all variants are new, the only one with the same title and the very same
//! price counts too. A variant with another GTIN never does.
//!
//! For example, "Shirt, M" at €20 had the id 17. The page now has "Shirt, M" at €22 with the id 31, and "Shirt, L" with
//! the id 32. The product follows id 31.

use symphony_model::{
    gtin,
    item::{Item, Money},
};

use super::offer::named_in;
use crate::identity::titles::{is_jump, is_same_title, words};

/// The chosen variant, as it was last seen.
pub(super) struct ChosenVariant<'a> {
    pub(super) id: &'a str,
    pub(super) title: &'a str,
    pub(super) price: Option<&'a Money>,
    pub(super) gtin: Option<&'a String>,
}

impl ChosenVariant<'_> {
    /// Returns the item with another id that is this variant now. The old id may have gone to another variant.
    /// `are_all_new` says that the latest check has brought all `items`.
    pub(super) fn successor<'i>(&self, items: &'i [Item], are_all_new: bool) -> Option<&'i Item> {
        let only = |test: &dyn Fn(&Item) -> bool| {
            let mut passing = items.iter().filter(|item| test(item));
            passing.next().filter(|_| passing.next().is_none())
        };
        let has_gtin = |item: &Item| self.gtin.zip(gtin::from_item(item)).map(|(old, new)| *old == new);
        let has_title = |item: &Item| is_same_title(self.title, &item.title);
        let price_change = |item: &Item| item.price()?.1.change_from(self.price?);
        let is_near = |item: &&Item| self.price.is_none() || price_change(item).is_some_and(|it| !is_jump(Some(it)));

        // All variants may have had the same title or GTIN, so neither says anything about the last that is left.
        let by_gtin = only(&|item| has_gtin(item) == Some(true));
        let by_name = by_gtin.or_else(|| only(&has_title).filter(is_near)).filter(|_| items.len() > 1);
        let by_price = || only(&|item| has_title(item) && price_change(item) == Some(0)).filter(|_| are_all_new);
        by_name.or_else(by_price).filter(|item| item.id != self.id && has_gtin(item) != Some(false))
    }

    /// Returns this variant on a page that the user has called that of the same product. Its price may be any.
    pub(super) fn on_confirmed_page<'i>(&self, items: &'i [Item]) -> Option<&'i Item> {
        match items {
            _ if items.iter().any(|item| item.id == self.id) => None,
            [only] => Some(only).filter(|item| words(self.title).is_subset(&words(&item.title))),
            _ => named_in(&words(self.title), items),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_variant_that_can_be_told_from_the_others_is_followed() {
        let item = |text: &str| {
            let parts: Vec<_> = text.split('|').collect();
            let fields = json!({"price": {"amount": parts[2], "currency": "EUR"}});
            let item =
                json!({"id": parts[0], "site": "", "url": "", "title": parts[1], "fields": fields, "scraped_at_ms": 1});
            serde_json::from_value(item).unwrap()
        };
        for (page, are_all_new, expected) in [
            ("3|S|100;4|Sale: L|110", false, Some("4")),
            ("2|S|100;3|L|120", false, Some("3")),
            ("3|L|100;4|L|120", true, Some("4")),
            ("3|S|100;4|L|60", true, None),
            ("1|L|100;3|L|120", false, None),
            ("1|L|120", false, None),
            ("1|S|100;2|L|120", false, None),
        ] {
            let items: Vec<Item> = page.split(';').map(item).collect();
            let price = "€120".parse().ok();
            let chosen = ChosenVariant { id: "2", title: "L", price: price.as_ref(), gtin: None };
            assert_eq!(chosen.successor(&items, are_all_new).map(|it| it.id.as_str()), expected, "{page}");
        }
    }
}
