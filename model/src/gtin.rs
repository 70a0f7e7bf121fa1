//! The Global Trade Item Number: an EAN, a UPC or an ISBN-13.

use serde_json::Value;

use crate::item::Item;

/// The fields that can have an item's GTIN.
pub const FIELDS: [&str; 2] = ["gtin", "ean"];

/// Returns the GTIN in an item's field `gtin` or `ean`, with 14 digits. A UPC and its EAN then are equal.
pub fn from_item(item: &Item) -> Option<String> {
    FIELDS.iter().find_map(|name| {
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

/// Returns whether a result of [`from_item`] names one product in all the world.
pub fn is_global(gtin: &str) -> bool {
    let weighted = gtin.chars().zip([3, 1].into_iter().cycle());
    let sum: Option<u32> = weighted.map(|(digit, weight)| Some(digit.to_digit(10)? * weight)).sum();
    let (Some(number), Some(0)) = (gtin.get(..13).filter(|_| gtin.len() == 14), sum.map(|sum| sum % 10)) else {
        return false;
    };
    // GS1 General Specifications, section 1.4: numbers that a firm or a region gives out by itself, and coupons.
    let is_restricted = match number.strip_prefix("000000") {
        Some(short) => short.starts_with(['0', '2']),
        None => ["02", "04", "05", "2", "98", "99"]
            .iter()
            .any(|prefix| number.get(1..).is_some_and(|it| it.starts_with(prefix))),
    };
    let digits = number.trim_start_matches('0');
    let is_filler = "1234567890123".starts_with(digits)
        || digits.trim_end_matches('0').len() <= 3
        || digits.bytes().all(|digit| digits.as_bytes().first() == Some(&digit));
    !is_restricted && !is_filler
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_valid_number_of_gs1_is_global() {
        let is = |digits: &str| is_global(&format!("{digits:0>14}"));
        for global in ["4006381333931", "036000291452", "96385074", "14006381333938", "9780306406157", "9521000000018"]
        {
            assert!(is(global), "{global}");
        }
        let own = [
            "2000000000015",
            "2912345678906",
            "212345678909",
            "412345678903",
            "22012345678900",
            "20123451",
            "01234565",
        ];
        let fillers = ["1234567890128", "123456789012", "12345670", "1111111111116", "4000000000006", "0000000000017"];
        for other in own.into_iter().chain(fillers).chain(["4006381333932", "9912345678909"]) {
            assert!(!is(other), "{other}");
        }
    }
}
