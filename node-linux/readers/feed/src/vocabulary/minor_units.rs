//! The signs that amounts count cents or millionths, as in the APIs of shops.
//!
//! They never divide a price, because the divisor depends on the currency or on another cell. They cause a question.

use super::{compact, is_in, words::words};
use crate::refusal::{Refusal, excerpt};

/// Members of JSON that exist only beside such amounts.
const MARKERS: &str = "centamount divisor currencyminorunit minorunit minorunits fractiondigits";

/// Words for the place of the decimal point, beside one of [`MONEY`].
const SCALES: &str = "scale precision exponent decimals digits places multiplier divisor";
const MONEY: &str = "price prices currency amount money";

/// Whole names for the same.
const BARE_SCALES: &str = "exponent decimals decimalplaces";

/// Texts for the unit, in a member whose name ends with one of [`UNIT_NAMES`].
const UNIT_TEXTS: [&str; 7] = ["cent", "cents", "micros", "minor", "minor_unit", "minor_units", "pence"];
const UNIT_NAMES: [&str; 5] = ["unit", "units", "in", "format", "scale"];

/// Returns whether a member of JSON exists only beside amounts in minor units.
pub(crate) fn is_marker(heading: &str) -> bool {
    heading.split('/').any(|name| is_in(MARKERS, &compact(name)))
}

/// Returns whether a member of JSON names such a unit, as `"price_unit": "cents"` does.
pub(crate) fn is_stated_in(heading: &str, text: &str) -> bool {
    // As `"prices_in_cents": true` does.
    if text == "true" && compact(heading).ends_with("incents") {
        return true;
    }
    UNIT_TEXTS.iter().any(|unit| unit.eq_ignore_ascii_case(text))
        && words(heading).last().is_some_and(|name| UNIT_NAMES.contains(&name.as_str()))
}

/// Returns whether a column may say where the decimal point of the prices is, as `currency/exponent` does.
pub fn names_scale(heading: &str) -> bool {
    let words = words(heading);
    let has = |list| words.iter().any(|word| is_in(list, word));
    let last_name = heading.rsplit('/').next().unwrap_or_default();
    // Within a price, `offset` is its divisor. Elsewhere it is the place of a page, or a surcharge.
    let is_divisor = heading.ends_with("price/offset");
    (has(SCALES) && has(MONEY)) || is_in(BARE_SCALES, &compact(last_name)) || is_divisor
}

/// Returns the refusal that asks for the unit. `heading` is the sign.
pub fn question(heading: &str) -> Refusal {
    let is_in_millionths = ["micro", "millionth", "e6"].iter().any(|word| compact(heading).contains(word));
    let (unit, divisor) =
        if is_in_millionths { ("millionths", 1_000_000) } else { ("cents or another small unit", 100) };
    let heading = excerpt(heading);
    Refusal(format!(
        "{heading:?} suggests prices in {unit}: set their divisor, such as `price_per = {divisor}`, or `1` to keep them"
    ))
}
