//! The words of a verdict on a price. The pages, mails and messages all take them from here.

use std::collections::HashMap;

use symphony_model::{
    change::{Change, ChangeKind},
    price::percent,
    stock::Stock,
};
use symphony_notify::{Line, format_money, many};
use symphony_prices_model::watchlist::{PriceVerdict, Rating};

use super::offers::new_stock;

/// The units of the time that was seen, each with its length in milliseconds.
const UNITS: [(&str, i64); 3] = [("day", 86_400_000), ("hour", 3_600_000), ("minute", 60_000)];

/// The verdicts on the prices of tracked products, by the ids of their changes.
pub(crate) type VerdictsById = HashMap<i64, PriceVerdict>;

/// Returns the verdict in two or three words, such as "Good price".
pub(crate) fn verdict_label(verdict: &PriceVerdict) -> &'static str {
    match verdict.rating {
        Rating::TargetReached => "Target reached",
        Rating::Good => "Good price",
        Rating::Usual if verdict.above_usual().is_none_or(|share| share == 0) => "Usual price",
        Rating::Usual => "Near the usual price",
        Rating::High => "High price",
    }
}

/// Returns the reasons, such as "Below your target of €280. 18 % below the usual €329. The lowest price in 35 days."
pub(crate) fn verdict_reasons(verdict: &PriceVerdict) -> String {
    let mut sentences = Vec::new();
    if let Some(target) = verdict.target.as_ref().filter(|_| verdict.rating == Rating::TargetReached) {
        let side = if verdict.price.is_same(target) { "At" } else { "Below" };
        sentences.push(format!("{side} your target of {}.", format_money(target)));
    }
    let Some(recent) = &verdict.recent else { return sentences.join(" ") };

    if let Some(share) = verdict.above_usual().filter(|share| *share != 0) {
        let size = percent(share).trim_start_matches(['+', '−']).replace('\u{a0}', " ");
        let side = if share < 0 { "below" } else { "above" };
        sentences.push(format!("{size} {side} the usual {}.", format_money(&recent.usual)));
    }

    let time = seen_time(verdict.seen_ms);
    let is_only_price = recent.lowest.is_same(&recent.highest);
    sentences.push(if verdict.is_lowest() {
        format!("The lowest price {time}.")
    } else if is_only_price && verdict.price.is_same(&recent.lowest) {
        format!("No other price was seen {time}.")
    } else {
        format!("The lowest price {time} was {}.", format_money(&recent.lowest))
    });
    sentences.join(" ")
}

/// Returns the subject of a mail that begins with this line, such as "Target reached: Headphones €269, usually €329".
/// Returns none unless the change has a verdict and a [`headline`].
pub(crate) fn subject(line: &Line<'_>, verdicts: &VerdictsById) -> Option<String> {
    let verdict = verdicts.get(&line.change.id)?;
    let headline = headline(line.change, verdict)?;
    let doubt = if line.change.values.doubts.contains_key("price") { " (in doubt)" } else { "" };
    Some(format!("{headline}: {} {}{doubt}", line.title(), price_in_context(verdict)))
}

/// Returns the verdict on a change with its reasons, as the product's page has them. Returns none unless the change has a
/// verdict and a [`headline`].
pub(crate) fn explanation(change: &Change, verdicts: &VerdictsById) -> Option<String> {
    let verdict = verdicts.get(&change.id).filter(|verdict| headline(change, verdict).is_some())?;
    let present_price =
        if is_outdated(change, verdict) { format!("Now {}. ", format_money(&verdict.price)) } else { String::new() };
    Some(format!("{present_price}{}. {}", verdict_label(verdict), verdict_reasons(verdict)))
}

/// Returns why a change is worth reading; none if it is not about a price at which the product can be bought.
fn headline(change: &Change, verdict: &PriceVerdict) -> Option<&'static str> {
    let step = change.values.price_change().unwrap_or_default();
    let is_back = change.kind == ChangeKind::Back || new_stock(&change.values) == Some(Stock::InStock);
    let opens_for_orders =
        change.values.old_stock == Some(Stock::OutOfStock) && change.values.stock == Some(Stock::Preorder);
    let is_new = change.kind == ChangeKind::New;
    match verdict.rating {
        Rating::TargetReached | Rating::Good if step < 0 || is_new => Some(verdict_label(verdict)),
        _ if is_outdated(change, verdict) => Some("Up again"),
        _ if opens_for_orders => Some("Open for pre-order"),
        _ if is_back => Some("Back in stock"),
        Rating::High if step < 0 => Some("Still high"),
        _ if step < 0 => Some("Cheaper"),
        _ if step > 0 => Some("Dearer"),
        // A change of the currency may reach the target.
        Rating::TargetReached if change.values.prices().is_some() => Some(verdict_label(verdict)),
        _ => None,
    }
}

/// Returns whether the price has moved on since the change, so that the verdict is about another price.
pub(crate) fn is_outdated(change: &Change, verdict: &PriceVerdict) -> bool {
    change.values.price.as_ref().is_some_and(|price| !price.is_same(&verdict.price))
}

/// Returns a price with what it is compared to, such as "€269, usually €329".
fn price_in_context(verdict: &PriceVerdict) -> String {
    let price = format_money(&verdict.price);
    match verdict.recent.as_ref().filter(|recent| !recent.usual.is_same(&verdict.price)) {
        Some(recent) => format!("{price}, usually {}", format_money(&recent.usual)),
        None => price,
    }
}

/// Returns a time such as "in 35 days". It is rounded down, so that it claims no more than was seen.
fn seen_time(seen_ms: i64) -> String {
    let in_unit = |(unit, unit_ms): &(&str, i64)| {
        let count = u64::try_from(seen_ms / unit_ms).ok().filter(|count| *count >= 2)?;
        Some(format!("in {}", many(count, unit)))
    };
    UNITS.iter().find_map(in_unit).unwrap_or_else(|| "so far".to_owned())
}

#[cfg(test)]
pub(crate) mod tests {
    use symphony_prices_model::watchlist::PriceRange;

    use super::*;

    const DAY_MS: i64 = 86_400_000;

    /// Judges a price of headphones that usually cost €329, and once €299. The target is €280.
    pub(crate) fn verdict(price: &str, seen_ms: i64) -> PriceVerdict {
        let [price, target, lowest, usual] = [price, "€280.00", "€299", "€329"].map(|text| text.parse().unwrap());
        let recent = PriceRange { lowest, highest: "€449".parse().unwrap(), usual };
        PriceVerdict::new(&price, Some(&target), Some(&recent), seen_ms)
    }

    #[test]
    fn the_reasons_name_only_the_time_that_was_seen() {
        for (price, seen_ms, reasons) in [
            (
                "€269",
                35 * DAY_MS + 5,
                "Below your target of €280. 18 % below the usual €329. The lowest price in 35 days.",
            ),
            ("€379", 2 * DAY_MS - 1, "15 % above the usual €329. The lowest price in 47 hours was €299."),
            ("€280", 0, "At your target of €280. 15 % below the usual €329. The lowest price so far."),
            ("€329", 10_000, "The lowest price so far was €299."),
        ] {
            assert_eq!(verdict_reasons(&verdict(price, seen_ms)), reasons);
        }
    }
}
