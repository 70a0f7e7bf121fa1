//! Decides how a column relates to the price, from the evidence on both.
//!
//! The first line that fits gives the standing of a column that is neither read nor taken. The price is under "Price May".
//!
//! | heading | example | cells | standing |
//! |---|---|---|---|
//! | a discount | "Discount" | any | unclear, or empty without values |
//! | that of the price, with another date | "Price June" | any | rival |
//! | a known one of money | "RRP", "Dealer price" | any | by its meaning: minor, rival or unclear |
//! | has a word for a price | "Hinta" | any | unclear |
//! | names a sale | "Promo" | large amounts | unclear |
//! | unknown | "Zone 2" | resemble prices | unclear |
//!
//! Apart from a discount, such a column is *empty* if it has no amounts. A rival or unclear one is a *copy* if its amounts
//! equal the prices.

use symphony_feed::vocabulary::money_heading::{HeadingNumber, MoneyHeading, kind::MoneyKind, tax::Tax};
use symphony_model::lists::outline::Standing;

use super::evidence::Evidence;

/// Returns none for a column that is not about prices.
pub(super) fn decide(other: &Evidence, price: &Evidence) -> Option<Standing> {
    if other.is_read {
        return Some(Standing::Read);
    }
    if other.is_taken {
        return None;
    }
    if other.heading.names_discount {
        return Some(if other.cells.has_values { Standing::Unclear } else { Standing::Empty });
    }

    Some(match if_filled(other, price)? {
        _ if !other.cells.has_amounts => Standing::Empty,
        Standing::Alternative | Standing::Unclear if other.cells.are_copy => Standing::Copy,
        standing => standing,
    })
}

/// Returns whether the price is a guess, and a column that the choice has not considered would be as good a guess.
pub(super) fn is_equally_likely(other: &Evidence, price: &Evidence) -> bool {
    if other.is_candidate || !other.heading.is_unknown {
        return false;
    }

    // There are two reasons to doubt the price: no known heading names it, or it stands among codes, as "EK" beside "DE".
    let are_codes = price.heading.is_code && other.heading.is_code;
    match (price.is_inferred, are_codes) {
        (true, true) => other.cells.has_amounts,
        (true, false) | (false, true) => other.cells.resemble_prices,
        (false, false) => false,
    }
}

/// Returns the standing that a column has if it is neither empty nor a copy.
fn if_filled(Evidence { heading, cells, .. }: &Evidence, price: &Evidence) -> Option<Standing> {
    if heading.stem.as_deref() == Some(price.heading.stem.as_deref().unwrap_or_default()) {
        return Some(Standing::Alternative);
    }
    if let Some(meaning) = &heading.meaning {
        return Some(by_meaning(meaning, price.heading.meaning));
    }

    let may_have_prices = heading.has_price_word
        || (heading.names_sale && cells.has_large_amounts)
        || (heading.is_unknown && cells.resemble_prices);
    may_have_prices.then_some(Standing::Unclear)
}

/// Returns how a column with a known heading relates to the chosen one.
fn by_meaning(other: &MoneyHeading, chosen: Option<MoneyHeading>) -> Standing {
    let chosen = chosen.unwrap_or(MoneyHeading::UNKNOWN);
    let is_for_others =
        matches!(other.kind, MoneyKind::Selling | MoneyKind::List | MoneyKind::Measure | MoneyKind::Recommended)
            && other.kind > chosen.kind;
    let adds_tax = other.kind >= chosen.kind && other.tax == Tax::Gross && chosen.tax != Tax::Gross;
    let has_number = other.number != HeadingNumber::Absent;

    if other.kind == MoneyKind::Sale || (other.is_new && !is_for_others) {
        Standing::Alternative
    } else if other.kind == MoneyKind::List && is_for_others && (other.is_new || has_number) {
        // "List price 2027" may follow "Price".
        Standing::Unclear
    } else if is_for_others || adds_tax {
        Standing::Minor
    } else if other.is_vague || other.kind > chosen.kind || (other.sign.is_some() && other.sign != chosen.sign) {
        Standing::Unclear
    } else {
        Standing::Alternative
    }
}
