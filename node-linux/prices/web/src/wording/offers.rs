//! The parts of a line that only an offer has: its price, its stock, and the offers of rivals.

use symphony_model::{
    change::{Change, ChangeKind, ChangedValues, Offer, ValueChange},
    item::{
        Money,
        kind::{CROSSED_OUT_PRICE, PRICE, price_field},
    },
    price::percent,
    stock::{self, Stock},
};
use symphony_notify::{Line, VALUE_LEN_MAX, format_money, short_line};

/// Returns the parts with which the description of an offer begins, such as "back in stock" and "€5".
pub(super) fn first_parts(line: &Line<'_>) -> Vec<String> {
    let Change { kind, values, .. } = line.change;
    let mut parts = Vec::new();
    match kind {
        ChangeKind::New => {
            parts.push("new".to_owned());
            parts.extend(describe_price(values).or_else(|| line.amounts()));
            parts.extend(new_stock(values).map(|stock| stock.words().to_owned()));
        }
        ChangeKind::Gone => {
            parts.push("gone".to_owned());
            parts.extend(describe_price(values).map(|price| format!("last at {price}")));
            return parts;
        }
        ChangeKind::Back => {
            parts.push("back on offer".to_owned());
            add_price_and_stock(&mut parts, values);
        }
        ChangeKind::Changed => add_price_and_stock(&mut parts, values),
    }

    parts.extend(describe_rivals(line.change, line.recipients.compared_site.as_deref()));
    parts
}

/// Returns whether [`first_parts`] cover the change of a field. For a record, they never do.
pub(super) fn mentions(values: &ChangedValues, path: &str, field: ValueChange<'_>) -> bool {
    let has_new_price = values.prices().is_some();
    let is_price = has_new_price && field.new.and_then(Money::of) == values.price;
    // The scraper's `old_price` is the crossed-out price, which appears and vanishes with a reduction.
    let is_crossed_out_price = has_new_price && path == CROSSED_OUT_PRICE;
    let is_stock = stock::FIELDS.contains(&path) && new_stock(values).is_some();

    is_price || is_crossed_out_price || is_stock
}

/// Returns the new stock of an offer if it differs from the last known one. An unknown stock counts as "in stock".
pub(crate) fn new_stock(values: &ChangedValues) -> Option<Stock> {
    let stock = values.implied_stock()?;
    let old_stock = values.old_stock.unwrap_or(Stock::InStock);
    (stock != old_stock && values.is_of_offer()).then_some(stock)
}

/// Adds the changes of the price and the stock of a known offer.
fn add_price_and_stock(parts: &mut Vec<String>, values: &ChangedValues) {
    let prices = values.prices();
    if let Some((old, new)) = prices {
        parts.push(format!("{}{}", price_prefix(values), describe_price_change(old, new)));
    }

    if let Some(stock) = new_stock(values) {
        let words = if stock == Stock::InStock { "back in stock" } else { stock.words() };
        parts.push(words.to_owned());
    }

    // An offer that can be ordered again is shown with its price, even if the price has stayed: "back in stock, €5".
    if !parts.is_empty() && prices.is_none() && values.stock != Some(Stock::OutOfStock) {
        parts.extend(describe_price(values));
    }
}

/// Returns the price after the change, such as "€5" or "refund €5".
fn describe_price(values: &ChangedValues) -> Option<String> {
    let price = values.price.as_ref()?;
    Some(format!("{}{}", price_prefix(values), format_money(price)))
}

/// Returns a text such as "€249 → €199, −20 %". Prices in different currencies have no percentage.
fn describe_price_change(old: &Money, new: &Money) -> String {
    let percentage = new.change_from(old).map(|change| format!(", {}", percent(change))).unwrap_or_default();
    format!("{} → {}{percentage}", format_money(old), format_money(new)).replace('\u{a0}', " ")
}

/// Returns the name of the price's field and a space, or an empty text if the price needs no name.
fn price_prefix(values: &ChangedValues) -> String {
    price_name(values).map(|name| short_line(name, VALUE_LEN_MAX) + " ").unwrap_or_default()
}

/// Returns the name of the field with the new price, unless that name is `price`. The only amount of an item counts as its
/// price, although it may be a fee or a refund.
fn price_name(values: &ChangedValues) -> Option<&str> {
    let price = values.price.as_ref()?;
    // While the price stays, a changed amount can only equal it by chance.
    if values.old_price.as_ref().is_some_and(|old| old.is_same(price)) {
        return None;
    }

    let fields_with_price =
        values.fields.iter().filter(|(_, field)| field.new.as_ref().and_then(Money::of).as_ref() == Some(price));
    let name = price_field(fields_with_price.map(|(name, _)| name.as_str()))?;
    (name != PRICE).then_some(name)
}

/// Returns the offers of other shops that the price has passed, such as "cheaper than other (€42)".
///
/// `rule_site` is the site in the rule's `cheaper_than`. If it is one of the two sites, both are named with their prices:
/// "shop (€39) is cheaper than mine (€46)".
fn describe_rivals(change: &Change, rule_site: Option<&str>) -> Vec<String> {
    let Change { site, values, .. } = change;
    let cheaper_than = |only_site| cheapest(&values.undercuts, only_site).map(|offer| format!("cheaper than {offer}"));
    let dearer_than = cheapest(&values.undercut_by, None).map(|offer| format!("dearer than {offer}"));

    let comparison_of_rule = match rule_site {
        // The item is on the rule's site, so the rule asks who has undercut it.
        Some(rule_site) if rule_site == site => dearer_than.clone(),
        Some(_) => cheaper_than(rule_site),
        None => None,
    };
    match comparison_of_rule.zip(values.price.as_ref()) {
        Some((comparison, price)) => vec![format!("{} is {comparison}", site_with_price(site, price))],
        None => cheaper_than(None).into_iter().chain(dearer_than).collect(),
    }
}

/// Returns the site and the price of the cheapest offer. With `only_site`, the offers of other sites do not count.
fn cheapest(offers: &[Offer], only_site: Option<&str>) -> Option<String> {
    let candidates = offers.iter().filter(|offer| only_site.is_none_or(|site| offer.site == site));
    let offer = candidates.min_by_key(|offer| offer.price.micros())?;
    Some(site_with_price(&offer.site, &offer.price))
}

fn site_with_price(site: &str, price: &Money) -> String {
    format!("{} ({})", short_line(site, VALUE_LEN_MAX), format_money(price))
}

#[cfg(test)]
mod tests {
    use symphony_model::alert::Recipients;

    use super::*;
    use crate::wording::tests::{change, offer};

    #[test]
    fn an_undercut_names_the_site_of_the_rule_and_both_prices() {
        let of =
            |site: &str, price: &str| Offer { site: site.into(), item_id: "b".into(), price: price.parse().unwrap() };
        let rival = |site: &str| Recipients { compared_site: Some(site.into()), ..Recipients::default() };
        let mut fall = change(ChangeKind::Back, "Mirror", offer("€54", 0), offer("€39", 1));
        fall.values.undercuts = vec![of("other", "€42"), of("mine", "€46")];
        assert!(
            Line::new(&fall, &rival("mine"), &crate::PricePhrasing::default())
                .description()
                .contains("shop (€39) is cheaper than mine (€46)")
        );
        let mut rise = change(ChangeKind::Changed, "Mirror", offer("€39", 1), offer("€54", 1));
        rise.values.undercut_by = fall.values.undercuts;
        assert!(
            Line::new(&rise, &rival("shop"), &crate::PricePhrasing::default())
                .description()
                .ends_with("shop (€54) is dearer than other (€42)")
        );
    }
}
