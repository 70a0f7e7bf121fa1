//! Decides whether an item is an offer, and which field is its price.

use serde_json::Value;

use super::{Item, Money};
use crate::stock::{self, Stock};

/// The field that is the price whatever other amounts an item has.
pub const PRICE: &str = "price";

/// The price that a shop shows crossed out. It is never the price.
pub const CROSSED_OUT_PRICE: &str = "old_price";

/// What an item is, judged by its fields.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ItemKind<'a> {
    /// An offer with a price.
    Offer {
        /// Name of the field with the price.
        field: &'a str,
        /// The price.
        price: Money,
    },
    /// A shop's product that shows no price at present, for example because it is sold out.
    Unpriced,
    /// A record with several amounts, of which none is named as the price. An order with a total and a discount is one.
    SeveralAmounts,
    /// Any other record, such as that of a sensor.
    Record,
}

impl<'a> ItemKind<'a> {
    /// Judges an item.
    pub fn from_item(item: &'a Item) -> Self {
        match Self::from_fields(item.values()) {
            // Only the automatic reader of product pages names the source of a name.
            Self::Record if item.source("name").is_some() => Self::Unpriced,
            kind => kind,
        }
    }

    /// Judges the fields of an item.
    pub fn from_fields(fields: impl Iterator<Item = (&'a str, &'a Value)>) -> Self {
        let mut amounts = Vec::new();
        let mut has_stock = false;
        let mut lacks_price = false;
        for (name, value) in fields {
            match Money::of(value) {
                Some(price) if name == PRICE => return Self::Offer { field: name, price },
                Some(amount) => amounts.push((name, amount)),
                // Another amount, such as that for shipping, does not take the place of a price that is missing.
                None if name == PRICE && value.is_null() => lacks_price = true,
                None => has_stock |= is_stock_of_shop(name, value),
            }
        }

        if lacks_price && !amounts.is_empty() {
            return Self::Unpriced;
        }

        let field = price_field(amounts.iter().map(|(name, _)| *name));
        let are_several = amounts.len() > 1;
        match amounts.into_iter().find(|(name, _)| Some(*name) == field) {
            Some((field, price)) => Self::Offer { field, price },
            None if are_several => Self::SeveralAmounts,
            None if has_stock => Self::Unpriced,
            None => Self::Record,
        }
    }

    /// Returns whether pages and mails describe the item in a shop's words.
    pub fn is_offer(&self) -> bool {
        matches!(self, Self::Offer { .. } | Self::Unpriced)
    }
}

/// Returns the price among the names of the fields that are money: `price`, or else the only one.
pub fn price_field<'a>(amounts: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let amounts: Vec<_> = amounts.filter(|name| *name != CROSSED_OUT_PRICE).collect();
    match amounts.as_slice() {
        [only] => Some(only),
        several => several.iter().copied().find(|name| *name == PRICE),
    }
}

/// Returns whether a field can only be about stock. A room may be `available` too, and a server has an `availability`.
fn is_stock_of_shop(name: &str, value: &Value) -> bool {
    let is_code = || value.as_str().and_then(Stock::from_name).is_some();
    stock::FIELDS.contains(&name) && (name.ends_with("stock") || is_code())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn euros(amount: u32) -> Value {
        json!({"amount": amount.to_string(), "currency": "EUR"})
    }

    fn assert_kind(fields: &Value, expected: &ItemKind<'_>) {
        let item = json!({"id": "a", "site": "s", "url": "", "title": "t", "fields": fields, "scraped_at_ms": 1});
        assert_eq!(ItemKind::from_item(&serde_json::from_value(item).unwrap()), *expected, "{fields}");
    }

    #[test]
    fn the_price_is_the_field_of_that_name_or_the_only_amount() {
        for (fields, field) in [
            (json!({"discount": euros(5), "price": euros(120), "tax": euros(19)}), "price"),
            (json!({"price": "on request", "rent": euros(120)}), "rent"),
            (json!({"old_price": euros(150), "sale": euros(120)}), "sale"),
        ] {
            assert_kind(&fields, &ItemKind::Offer { field, price: Money::of(&euros(120)).unwrap() });
        }
    }

    #[test]
    fn neither_the_alphabet_nor_the_spelling_of_an_amount_chooses_among_several() {
        for other in ["discount", "vat"] {
            assert_kind(&json!({"total": euros(120), other: euros(5)}), &ItemKind::SeveralAmounts);
            let number = json!({"amount": 120, "currency": "EUR"});
            assert_kind(&json!({"total": number, other: euros(5)}), &ItemKind::SeveralAmounts);
        }
    }

    #[test]
    fn an_item_without_a_price_is_a_product_only_if_it_says_so() {
        for fields in
            [json!({"availability": "out_of_stock"}), json!({"stock": 0}), json!({"_sources": {"name": "page"}})]
        {
            assert_kind(&fields, &ItemKind::Unpriced);
        }
        assert_kind(&json!({"price": null, "shipping": euros(5)}), &ItemKind::Unpriced);
        for fields in [json!({}), json!({"available": true}), json!({"availability": 99.9}), json!({"price": 3})] {
            assert_kind(&fields, &ItemKind::Record);
        }
    }
}
