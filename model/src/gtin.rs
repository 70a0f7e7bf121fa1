//! The number by which offers of different sites are known to be the same product.

use serde_json::Value;

use crate::item::Item;

/// Returns the GTIN in an item's field `gtin` or `ean`, with 14 digits. A UPC and its EAN then are equal.
pub fn of(item: &Item) -> Option<String> {
    ["gtin", "ean"].iter().find_map(|name| {
        let digits = match item.fields.get(*name)? {
            Value::String(text) => text.replace([' ', '-'], ""),
            Value::Number(number) => number.to_string(),
            _ => return None,
        };
        let is_number = (8..=14).contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_digit());
        // Lists have numbers such as 0000000000000 for products without one.
        let is_filler = digits.bytes().all(|byte| digits.as_bytes().first() == Some(&byte));
        (is_number && !is_filler).then(|| format!("{digits:0>14}"))
    })
}
