//! The part of a [`Rule`] that is about prices and tracked products.

use super::{Event, Rule};
use crate::{change::Change, item::Money};

/// A person notices a difference between two prices from this share on, in hundredths of a percent. Restless shops move
/// their prices by up to 4 % without any sale.
pub const CLEAR_DIFFERENCE: i64 = 500;

/// Whose offers a rule follows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Scope {
    /// Each item that the rule chooses.
    #[default]
    Items,
    /// Each variant of the tracked product that owns the rule.
    Variants,
    /// The one variant that counts for the tracked product that owns the rule. The setting is `per_product`.
    Product,
}

/// A price that others are compared with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limit {
    pub(super) currency: String,
    pub(super) micros: i64,
}

impl Event {
    /// The events that the check of a product decides, in the order in which an alert names them. See [`Scope::Product`].
    pub const PER_PRODUCT: [Self; 4] = [Self::Target, Self::AnyFall, Self::PriceRose, Self::BackInStock];

    /// The events that the change of an item decides, and that a product reports only for its chosen variant, if it has one.
    pub const PER_VARIANT: [Self; 3] = [Self::PriceBelow, Self::PriceFell, Self::OutOfStock];
}

impl Limit {
    /// Returns a price as a limit; none if its amount is no number.
    pub fn from_price(price: &Money) -> Option<Self> {
        Some(Self { currency: price.currency.clone(), micros: price.micros()? })
    }

    /// Returns the limit as a price.
    pub fn price(&self) -> Money {
        Money::of_micros(self.micros, self.currency.clone())
    }

    /// Returns the next higher limit, so that a price at this limit counts as below it.
    pub(crate) fn inclusive(&self) -> Self {
        Self { currency: self.currency.clone(), micros: self.micros.saturating_add(1) }
    }
}

impl Rule {
    /// Returns the limit below which a price reaches the target.
    pub fn target_limit(&self) -> Option<Limit> {
        self.target.as_ref().map(|target| self.limit_of_target(target))
    }

    /// Returns the limit of [`Event::PriceBelow`]. For a tracked product, the watchlist shows this limit as the target, so it
    /// is reached like one.
    pub(super) fn crossing_limit(&self) -> Option<Limit> {
        let limit = self.price_below.as_ref()?;
        Some(if self.is_product_alert() { self.limit_of_target(limit) } else { limit.clone() })
    }

    /// Returns the limit below which a price reaches `target`. For people, €200 reaches a target of €200. A webhook needs a
    /// lower price.
    fn limit_of_target(&self, target: &Limit) -> Limit {
        if self.is_for_people() { target.inclusive() } else { target.clone() }
    }

    /// Returns whether an event is decided after each check of a tracked product, and not for each change.
    pub fn decides_per_product(&self, event: Event) -> bool {
        let is_fall_for_people = event == Event::PriceFell && self.is_for_people();
        self.scope == Scope::Product && (Event::PER_PRODUCT.contains(&event) || is_fall_for_people)
    }

    /// Returns whether a tracked product owns the rule.
    pub(crate) fn is_product_alert(&self) -> bool {
        self.scope != Scope::Items
    }

    /// Returns whether a change raises [`Event::Cheaper`]: another site has become cheaper than the rule's rival.
    pub(super) fn is_rival_undercut(&self, change: &Change) -> bool {
        let Some(rival) = &self.cheaper_than else { return false };
        let undercuts_rival = change.values.undercuts.iter().any(|offer| offer.site == *rival);
        let has_rival_become_dearer = change.site == *rival && !change.values.undercut_by.is_empty();
        undercuts_rival || has_rival_become_dearer
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{alert::tests::events, change::ChangeKind, item::Item};

    fn priced(price: &str) -> Value {
        price.parse::<Money>().map_or(json!({}), |price| json!({"price": price}))
    }

    #[test]
    fn the_limit_of_a_tracked_product_is_reached_at_its_amount_except_for_a_webhook() {
        let price_below = Limit::from_price(&"200 EUR".parse().unwrap());
        for scope in [Scope::Variants, Scope::Product] {
            let mut rule = Rule { price_below: price_below.clone(), scope, ..Rule::default() };
            let fires = |rule: &Rule, new| !events(rule, ChangeKind::Changed, priced("€249"), priced(new)).is_empty();
            assert!(fires(&rule, "€200") && !fires(&rule, "€200.01"));

            rule.recipients.webhook = Some("https://hook.example/".into());
            assert!(!fires(&rule, "€200") && fires(&rule, "€199.99"));
        }
    }

    #[test]
    fn a_limit_fires_when_it_is_crossed_in_its_own_currency() {
        let rule = Rule { price_below: Limit::from_price(&"200 EUR".parse().unwrap()), ..Rule::default() };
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
            let rule = Rule { price_fell: Some(least), ..Rule::default() };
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
