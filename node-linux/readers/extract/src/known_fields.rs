//! The fields that need no selector, for the settings of a site, and the check of a GTIN, for the cells of a table.

use crate::text::prefix;

/// The automatic fields. A site without selectors may name them as its `key` or `title`.
pub const FIELDS: [&str; 9] = ["name", "price", "old_price", "availability", "sku", "gtin", "brand", "image", "mpn"];

/// Returns the digits of a GTIN whose check digit is right (GS1 General Specifications, 7.9.1).
pub fn gtin(text: &str) -> Option<String> {
    let digits: String = prefix(text, 40).chars().filter(|char| !matches!(char, ' ' | '-')).collect();
    let weighted = digits.chars().rev().zip([1, 3].into_iter().cycle());
    let sum = weighted.map(|(digit, weight)| Some(digit.to_digit(10)? * weight)).sum::<Option<u32>>()?;
    (matches!(digits.len(), 8 | 12..=14) && sum > 0 && sum.is_multiple_of(10)).then_some(digits)
}
