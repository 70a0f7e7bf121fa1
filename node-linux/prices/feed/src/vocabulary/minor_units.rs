//! The signs in the heading of a price that its amounts count cents or millionths.
//!
//! Like those of [`symphony_feed::vocabulary::minor_units`], they never divide a price, but cause a question.

use symphony_feed::vocabulary::{compact, is_in, words::words};

/// Words for the unit, in the heading of a price.
const UNITS: &str =
    "micro micros microunits millionths milli millis millicents mills nanos minor subunit subunits fractional cents";

/// Parts of a heading that leave no doubt about the unit.
const CLEAR_UNITS: &str = "priceminor amountminor minorunit subunit smallestunit smallestcurrencyunit \
                           smallestdenomination lowestdenomination";

/// Words that leave no doubt either.
const CLEAR_WORDS: &str = "micros millionths paise paisa kopecks kopeks satang halalas pennies";

/// Ends of a heading that name the factor.
const FACTORS: &str = "_x100 X100 _x1000 X1000 _x10000 _times_100 _e2 _e4 _e5 _e6";

/// The members of Stripe and Square, whose amounts are in minor units. The spelling counts: Xero's `UnitAmount` is not.
const API_HEADINGS: &str = "unit_amount unitAmount unit_amount_decimal unitAmountDecimal price_money priceMoney \
                            PriceMoney amount_money amountMoney";

/// Words for a copy of the price that is written for people.
const FORMATTED: &str = "formatted display displayed pretty text label string";

/// Returns whether the heading of a price names such a unit, as `amountMicros` does.
pub(crate) fn names_unit(heading: &str) -> bool {
    words(heading).iter().any(|word| is_in(UNITS, word) || word.ends_with("micros"))
        || names_unit_clearly(heading)
        || FACTORS.split(' ').any(|factor| heading.ends_with(factor) && !heading.contains(' '))
        || API_HEADINGS.split(' ').any(|known| heading.trim_end_matches("/amount").ends_with(known))
}

/// Returns whether even an amount such as `2550.00` counts a small unit under this heading.
pub(crate) fn names_unit_clearly(heading: &str) -> bool {
    let compact = compact(heading);
    // "Price per smallest unit" is for one piece of a pack.
    let words = words(heading);
    let has = |list| words.iter().any(|word| is_in(list, word));
    has(CLEAR_WORDS) || (!has("per") && CLEAR_UNITS.split(' ').any(|unit| compact.contains(unit)))
}

/// Returns whether a column may repeat the price for people, as `price/formatted` does.
pub(crate) fn names_formatted_price(heading: &str) -> bool {
    words(heading).iter().any(|word| is_in(FORMATTED, word))
}
