//! The limits and events of a [`Rule`] that are about prices and tracked products.

use symphony_model::{
    alert::{Event, Limit, Rule, Scope},
    change::Change,
};

/// The events that the check of a product decides, in the order in which an alert names them. See [`decides_per_product`].
pub(crate) const PER_PRODUCT: [Event; 4] = [Event::Target, Event::AnyFall, Event::PriceRose, Event::BackInStock];

/// The events that the change of an item decides, and that a product reports only for its chosen variant, if it has one.
pub(crate) const PER_VARIANT: [Event; 3] = [Event::PriceBelow, Event::PriceFell, Event::OutOfStock];

/// Returns the limit below which a price reaches the target.
pub(super) fn target_limit(rule: &Rule) -> Option<Limit> {
    rule.money.target.as_ref().map(|target| limit_of_target(rule, target))
}

/// Returns the limit of [`Event::PriceBelow`]. For a tracked product, the watchlist shows this limit as the target, so it
/// is reached like one.
pub(super) fn crossing_limit(rule: &Rule) -> Option<Limit> {
    let limit = rule.money.below.as_ref()?;
    Some(match rule.scope {
        Scope::Items => limit.clone(),
        Scope::Watch => limit.inclusive(),
        Scope::OwnItems | Scope::WholeSite => limit_of_target(rule, limit),
    })
}

/// Returns the limit below which a price reaches `target`. For people, €200 reaches a target of €200. A webhook needs a
/// lower price.
fn limit_of_target(rule: &Rule, target: &Limit) -> Limit {
    if rule.is_for_people() { target.inclusive() } else { target.clone() }
}

/// Returns whether an event is decided after each check of a tracked product, and not for each change.
pub(crate) fn decides_per_product(rule: &Rule, event: Event) -> bool {
    let is_fall_for_people = event == Event::PriceFell && rule.is_for_people();
    rule.scope == Scope::WholeSite && (PER_PRODUCT.contains(&event) || is_fall_for_people)
}

/// Returns whether a change raises [`Event::Cheaper`]: another site has become cheaper than the rule's rival.
pub(super) fn is_rival_undercut(rule: &Rule, change: &Change) -> bool {
    let Some(rival) = &rule.money.compared_site else { return false };
    let undercuts_rival = change.values.undercuts.iter().any(|offer| offer.site == *rival);
    let has_rival_become_dearer = change.site == *rival && !change.values.undercut_by.is_empty();
    undercuts_rival || has_rival_become_dearer
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use symphony_model::{
        alert::{Examined, MoneyLimits},
        change::{ChangeKind, ChangedValues},
        item::{Item, Money},
    };

    use super::*;
    use crate::alerts::PriceObserver;

    /// Returns the events of a change from the `old` fields to the `new` ones.
    fn events(rule: &Rule, kind: ChangeKind, old: Value, new: Value) -> Vec<Event> {
        let item = |fields| -> Item {
            let item = json!({"id": "a", "site": "s", "url": "u", "title": "t", "fields": fields, "scraped_at_ms": 1});
            serde_json::from_value(item).unwrap()
        };
        let values = ChangedValues::between((kind != ChangeKind::New).then_some(&item(old)), &item(new));
        let change = Change { id: 1, kind, item_id: "a".into(), site: "s".into(), at_ms: 1, stored_at_ms: 1, values };
        rule.events(&Examined::new(&change, &PriceObserver::default())).collect()
    }

    fn priced(price: &str) -> Value {
        price.parse::<Money>().map_or(json!({}), |price| json!({"price": price}))
    }

    #[test]
    fn the_limit_of_a_tracked_product_is_reached_at_its_amount_except_for_a_webhook() {
        let price_below = Limit::from_price(&"200 EUR".parse().unwrap());
        for scope in [Scope::OwnItems, Scope::WholeSite] {
            let mut rule = Rule {
                scope,
                money: MoneyLimits { below: price_below.clone(), ..MoneyLimits::default() },
                ..Rule::default()
            };
            let fires = |rule: &Rule, new| !events(rule, ChangeKind::Changed, priced("€249"), priced(new)).is_empty();
            assert!(fires(&rule, "€200") && !fires(&rule, "€200.01"));

            rule.recipients.webhook = Some("https://hook.example/".into());
            assert!(!fires(&rule, "€200") && fires(&rule, "€199.99"));
        }
    }

    #[test]
    fn a_limit_fires_when_it_is_crossed_in_its_own_currency() {
        let rule = Rule {
            money: MoneyLimits { below: Limit::from_price(&"200 EUR".parse().unwrap()), ..MoneyLimits::default() },
            ..Rule::default()
        };
        let fires = |old, new| events(&rule, ChangeKind::Changed, priced(old), priced(new)) == [Event::PriceBelow];
        assert!(fires("€249", "€199.99") && fires("€200", "€199") && fires("", "€1") && fires("$100", "€100"));
        assert!(!fires("€249", "€200") && !fires("€199", "€150") && !fires("€249", "$100") && !fires("€249", ""));
        assert_eq!(events(&rule, ChangeKind::New, json!({}), priced("€5")), [Event::PriceBelow]);
        let elsewhere = Rule { site: Some("other".into()), ..rule.clone() };
        assert_eq!(events(&elsewhere, ChangeKind::New, json!({}), priced("€5")), []);
    }

    #[test]
    fn a_fall_is_measured_exactly() {
        let fires = |least, old, new| {
            let rule = Rule { money: MoneyLimits { fell: Some(least), ..MoneyLimits::default() }, ..Rule::default() };
            events(&rule, ChangeKind::Changed, priced(old), priced(new)) == [Event::PriceFell]
        };
        assert!(fires(1000, "€0.70", "€0.63") && fires(0, "€1000", "€999.99"));
        assert!(!fires(1000, "€100", "€90.01") && !fires(1000, "€100", "$1") && !fires(0, "€1000", "€1000.01"));
        assert!(!fires(1, "€1000", "€999.99"));
    }

    #[test]
    fn the_stock_fires_when_it_turns() {
        let rule = Rule { events: vec![Event::BackInStock, Event::OutOfStock], ..Rule::default() };
        let of = |kind, old: u8, new: u8| events(&rule, kind, json!({"stock": old}), json!({"stock": new}));
        assert_eq!(of(ChangeKind::Changed, 0, 3), [Event::BackInStock]);
        assert_eq!(of(ChangeKind::Changed, 3, 0), [Event::OutOfStock]);
        assert_eq!(of(ChangeKind::Back, 3, 3), [Event::BackInStock]);
        for (kind, old, new) in [(ChangeKind::Changed, 3, 2), (ChangeKind::Back, 0, 0), (ChangeKind::New, 0, 0)] {
            assert_eq!(of(kind, old, new), [], "{kind:?} {old} {new}");
        }
    }

    #[test]
    fn a_stock_that_vanishes_is_a_return_only_if_the_words_of_the_page_have_told_it() {
        let rule = Rule { events: vec![Event::BackInStock], ..Rule::default() };
        for (source, expected) in [("page", &[Event::BackInStock][..]), ("json-ld", &[]), ("selector", &[])] {
            let sold_out = json!({"availability": "out_of_stock", (Item::SOURCES): {"availability": source}});
            assert_eq!(events(&rule, ChangeKind::Changed, sold_out, priced("€5")), expected, "{source}");
        }
    }
}
