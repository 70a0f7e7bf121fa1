//! Finds the rules that cannot fire, because their items lack what they name. `muted` does that for limits.

use super::{Event, Rule};
use crate::{
    item::{Item, kind::ItemKind, nested},
    stock::Stock,
};

/// What some item must have so that a rule can fire.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Need {
    /// A field at this path.
    Field(String),
    /// A price.
    Price,
    /// A price in this currency.
    PriceIn(String),
    /// A field that tells the stock.
    Stock,
}

impl Need {
    /// Returns whether an item has it, or may well have it after its next change.
    pub fn is_met_by(&self, item: &Item) -> bool {
        match self {
            Self::Field(path) => nested::get(item, path).is_some(),
            Self::Price => ItemKind::from_item(item).is_offer(),
            Self::PriceIn(currency) => match ItemKind::from_item(item) {
                ItemKind::Offer { price, .. } => price.currency == *currency,
                kind => kind.is_offer(),
            },
            // Many shops name the stock only when it has run out.
            Self::Stock => Stock::from_item(item).is_some() || ItemKind::from_item(item).is_offer(),
        }
    }
}

impl Rule {
    /// Returns groups of needs. If no need of a group is met, the rule or its other events cannot fire.
    pub fn needs(&self) -> Vec<Vec<Need>> {
        // The lack of a field with a limit is already the problem of that limit.
        let choice = self.field.iter().filter(|path| self.limits.iter().all(|limit| limit.field != **path));
        choice.map(|path| vec![Need::Field(path.clone())]).chain(self.needs_of_events()).collect()
    }

    /// Returns whether one of its events is about a price.
    pub fn follows_prices(&self) -> bool {
        self.money.below.is_some() || self.money.target.is_some() || self.follows_any_price()
    }

    fn follows_any_price(&self) -> bool {
        self.money.fell.is_some()
            || self.money.rose.is_some()
            || self.money.compared_site.is_some()
            || self.events.contains(&Event::AnyFall)
    }

    /// Returns a need for each event. Returns none if the rule has an event that can happen to every item.
    fn needs_of_events(&self) -> Option<Vec<Need>> {
        let is_general = |event: &Event| matches!(event, Event::New | Event::Gone | Event::BackInStock);
        let names_all_items = self.changed.iter().any(|name| matches!(name.as_str(), "*" | "title" | "url"));
        if names_all_items || self.events.iter().any(is_general) {
            return None;
        }

        let mut needs: Vec<_> = self.changed.iter().cloned().map(Need::Field).collect();
        needs.extend(self.follows_any_price().then_some(Need::Price));
        needs.extend(
            self.money.below.iter().chain(&self.money.target).map(|limit| Need::PriceIn(limit.currency.clone())),
        );
        needs.extend(self.events.contains(&Event::OutOfStock).then_some(Need::Stock));
        Some(needs).filter(|needs| !needs.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::alert::{Limit, MoneyLimits};

    fn can_fire(rule: &Rule, fields: &Value) -> bool {
        let item = json!({"id": "a", "site": "s", "url": "", "title": "t", "fields": fields, "scraped_at_ms": 1});
        let item = serde_json::from_value(item).unwrap();
        rule.needs().iter().all(|group| group.iter().any(|need| need.is_met_by(&item)))
    }

    #[test]
    fn a_rule_needs_its_choice_and_one_of_its_other_events() {
        let sensor = json!({"air": {"heat": "21.5", "mode": "auto", "wind": null}});
        let changed = |names: &[&str]| Rule { changed: names.iter().map(|&it| it.into()).collect(), ..Rule::default() };
        let limit = |text: &str| Rule { limits: vec![text.parse().unwrap()], ..changed(&["*"]) };
        for (rule, expected) in [
            (changed(&["air.mode", "other"]), true),
            (changed(&["title"]), true),
            (changed(&["air.mood"]), false),
            (Rule { events: vec![Event::New], ..changed(&["air.mood"]) }, true),
            (Rule { field: Some("water".into()), ..changed(&["*"]) }, false),
            (Rule { field: Some("heat".into()), ..limit("heat above 30") }, true),
            (Rule { changed: vec!["air.mood".into()], ..limit("air.heat above 30") }, false),
            (Rule { money: MoneyLimits { fell: Some(0), ..MoneyLimits::default() }, ..Rule::default() }, false),
            (Rule { events: vec![Event::OutOfStock], ..Rule::default() }, false),
        ] {
            assert_eq!(can_fire(&rule, &sensor), expected, "{rule:?}");
        }
    }

    #[test]
    fn a_limit_for_prices_needs_an_offer_that_may_have_its_currency() {
        let rule = Rule {
            money: MoneyLimits { below: Limit::from_price(&"9 EUR".parse().unwrap()), ..MoneyLimits::default() },
            ..Rule::default()
        };
        let money = |currency: &str| json!({"amount": "1", "currency": currency});
        assert!(can_fire(&rule, &json!({"price": money("EUR")})));
        assert!(can_fire(&rule, &json!({"availability": "out_of_stock"})));
        assert!(!can_fire(&rule, &json!({"price": money("USD")})));
        assert!(!can_fire(&rule, &json!({"total": money("EUR"), "discount": money("EUR")})));
    }
}
