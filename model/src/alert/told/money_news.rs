//! Decides whether an alert about an offer only repeats the price or the return to stock that a person knows.
//!
//! A price is *told* once an alert has named it. A later alert repeats it, and is left out, if the new price is no
//! lower, and the price has stayed less than 5 % above the told one since. After €98 was told, €100 → €98 is left out.
//! €100 → €97 is sent, and so is €103 → €98.
//!
//! A return to stock repeats only a return that was told within the last 24 hours, and only under the same condition on
//! the price.
//!
//! For example, a person has the target €200 for a table, and its price changes six times:
//!
//! | change | price | alert |
//! |---|---|---|
//! | 1 | €249 → €199 | told, and stored as [`News`] |
//! | 2 | €199 → €205 | none |
//! | 3 | €205 → €199 | left out: since change 1, the price has stayed less than 5 % above €199 |
//! | 4 | €199 → €249 | none |
//! | 5 | €249 → €205 | none |
//! | 6 | €205 → €199 | told: the price has been €249 since change 1 |
//!
//! The changes 3 and 6 look the same. Only the item's history tells them apart.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{News, PendingNews};
use crate::{
    alert::Event,
    change::{Change, ChangeKind, ChangedValues},
    item::Money,
    price::CLEAR_DIFFERENCE,
    stock::Stock,
};

/// A return to stock is told once in this time. A last piece goes into baskets and out again several times a day.
const RETURN_TOLD_FOR_MS: i64 = 24 * 3_600_000;

/// The events that say "you can buy it for this price". Only they can repeat other news about an offer.
const OFFER_EVENTS: [Event; 5] =
    [Event::Target, Event::AnyFall, Event::PriceFell, Event::PriceBelow, Event::BackInStock];

/// How an item can be bought after a change. An item that names no stock counts as in stock.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct MoneyNews {
    price: Option<Money>,
    stock: Stock,
    /// Whether the change has brought this stock.
    is_return: bool,
    /// Whether the change was reported as a reached target.
    is_target: bool,
}

/// A price that an item has had before its news.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct EarlierPrice {
    price: Money,
    /// Id of the change that has replaced this price.
    until_id: i64,
}

impl MoneyNews {
    /// Returns the offer after a change; none if the item cannot be bought.
    pub(super) fn new(change: &Change, events: &[Event]) -> Option<Self> {
        let Change { kind, values, .. } = change;
        let stock = stock_after(values);
        if *kind == ChangeKind::Gone || stock == Stock::OutOfStock {
            return None;
        }
        Some(Self {
            price: values.price.clone(),
            stock,
            is_return: *kind == ChangeKind::Back || has_stock_moved(values),
            is_target: events.contains(&Event::Target) || events.contains(&Event::PriceBelow),
        })
    }
}

impl PendingNews {
    /// Adds the item's own change to the news of a tracked product. If the cheapest variant has come back, the product's
    /// price falls, but the news is a return to stock.
    pub(super) fn add_cause(&mut self, cause: &Change) {
        let is_same_item = self.news.item_id.as_ref() == Some(&cause.item_id);
        // Some shops mark a variant that is sold out, and others take it off the page.
        let was_unavailable = cause.values.old_stock == Some(Stock::OutOfStock) || cause.kind == ChangeKind::Back;
        let has_returned = is_same_item && was_unavailable;

        if let Some(offer) = self.news.offer.as_mut().filter(|offer| has_returned && !offer.is_return) {
            offer.is_return = true;
            // The price before belonged to another variant.
            self.earlier_prices.clear();
        }
    }

    /// Returns whether this news only repeats `told`: the price is no lower, and has not been clearly higher since. The
    /// result may turn false during a [`HistorySearch`](super::HistorySearch).
    ///
    /// After €54.99 was told, €56 → €54.99 repeats that, but €70 → €54.99 and €56 → €54 do not.
    pub(super) fn repeats_offer(&self, told: &News) -> bool {
        let news = &self.news;
        let Some((offer, told_offer)) = news.offer.as_ref().zip(told.offer.as_ref()) else { return false };
        let is_later_news = news.is_about_same_thing(told) && news.change_id > told.change_id;
        if !self.may_repeat_offer || !is_later_news || offer.stock != told_offer.stock {
            return false;
        }

        // A target that is reached for the first time is news at any price. If the user changes the target, the store
        // forgets the earlier news.
        if offer.is_target && !told_offer.is_target {
            return false;
        }

        // A return to stock repeats only another recent return.
        let is_recent = (0..RETURN_TOLD_FOR_MS).contains(&news.at_ms.saturating_sub(told.at_ms));
        if offer.is_return && !(told_offer.is_return && is_recent) {
            return false;
        }

        let Some((price, told_price)) = offer.price.as_ref().zip(told_offer.price.as_ref()) else {
            // A price that has come or gone is news.
            return offer.price == told_offer.price;
        };
        let is_lower = price.micros() < told_price.micros();
        let is_near = |price: &Money| price.change_from(told_price).is_some_and(|rise| rise < CLEAR_DIFFERENCE);
        let mut since_told = self.earlier_prices.iter().filter(|earlier| earlier.until_id > told.change_id);
        !is_lower && is_near(price) && since_told.all(|earlier| is_near(&earlier.price))
    }
}

impl EarlierPrice {
    pub(super) fn before(change: &Change) -> Option<Self> {
        // A page may show the list price while the product is sold out.
        if change.values.old_stock == Some(Stock::OutOfStock) {
            return None;
        }
        Some(Self { price: change.values.old_price.clone()?, until_id: change.id })
    }
}

/// Returns whether an alert with these events may be left out because it repeats other news.
pub fn may_repeat(events: &[Event]) -> bool {
    events.iter().all(|event| OFFER_EVENTS.contains(event))
}

/// Returns the offer after a change, as the outcome of its [`News`]. Returns none if the item is gone, or if its price
/// and its stock have stayed the same.
pub(super) fn outcome(change: &Change) -> Option<Value> {
    let values = &change.values;
    let price = values.price.as_ref().map(|price| (price.micros(), &price.currency));
    let has_moved = values.prices().is_some() || has_stock_moved(values);
    match change.kind {
        ChangeKind::Gone => None,
        ChangeKind::Changed if !has_moved => None,
        ChangeKind::New => Some(json!({"new": price})),
        ChangeKind::Changed | ChangeKind::Back => Some(json!({"offer": price, "stock": stock_after(values)})),
    }
}

fn stock_after(values: &ChangedValues) -> Stock {
    values.implied_stock().unwrap_or(Stock::InStock)
}

fn has_stock_moved(values: &ChangedValues) -> bool {
    stock_after(values) != values.old_stock.unwrap_or(Stock::InStock)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::alert::told::{
        share,
        tests::{falling_change, push_searched},
    };

    /// Returns the indexes, from 0, of the readings that a person gets an alert about.
    ///
    /// `pages` has the price in euros at each reading, and `!` marks one that is sold out. The readings are `hours`
    /// apart. Each fall and each return raises `event`.
    fn heard(pages: &str, hours: i64, event: Event) -> Vec<i64> {
        let stock = |page: &str| Some(if page.starts_with('!') { Stock::OutOfStock } else { Stock::InStock });
        let price = |page: &str| format!("€{}", page.trim_start_matches('!')).parse().ok();

        let mut history = Vec::new();
        let mut all = Vec::new();
        for (id, (old, new)) in (1..).zip(pages.split(' ').zip(pages.split(' ').skip(1))) {
            let values = ChangedValues {
                old_price: price(old),
                price: price(new),
                old_stock: stock(old),
                stock: stock(new),
                ..ChangedValues::default()
            };
            let at_ms = id * hours * 3_600_000;
            let kind = ChangeKind::Changed;
            let change = Change { id, kind, item_id: "a".into(), site: "s".into(), at_ms, stored_at_ms: 0, values };
            if change.rank() < 0 {
                push_searched(&mut all, PendingNews::new(&change, &[event], &[], None), &history);
            }
            history.insert(0, change);
        }
        told_ids(&all)
    }

    /// Returns the ids of the changes whose news reach a person who has been told nothing before.
    fn told_ids(news: &[PendingNews]) -> Vec<i64> {
        share(news, &[vec![]])[0].news.iter().map(|index| news[*index].news().change_id).collect()
    }

    #[test]
    fn a_price_is_told_again_only_after_it_was_5_percent_higher() {
        // 98 is told (1). 102.80 is only 4.9 % above it, so the falls to 99 and 98 are left out. 97 is lower (7).
        // 101.85 is 5 % above that, so 97 is told again (9).
        assert_eq!(heard("100 98 100 98 102.80 99 98 97 101.85 97", 1, Event::AnyFall), [1, 7, 9]);
        // 89 is told (1). 91 is higher, but follows 120 (3). 89.50 is lower than 91 (4).
        assert_eq!(heard("100 89 120 91 89.50", 1, Event::Target), [1, 3, 4]);
    }

    #[test]
    fn a_return_to_stock_is_told_once_a_day_unless_it_is_cheaper() {
        // The item returns at the readings 1, 3, 5 and 7, the last time for a euro less. The returns are first 2 hours
        // apart, and then 24.
        let flapping = "!79 79 !79 79 !79 79 !79 78";
        assert_eq!(heard(flapping, 1, Event::BackInStock), [1, 7]);
        assert_eq!(heard(flapping, 12, Event::BackInStock), [1, 3, 5, 7]);
    }

    #[test]
    fn a_cheap_variant_that_comes_and_goes_is_told_once_a_day() {
        // A product costs €249, and €199 while its cheap variant can be bought. The variant returns at the hours 1, 3,
        // 5 and 26. Only the first return is told, and the one that comes more than a day later.
        let returns_at = |hour: i64, kind: ChangeKind| {
            let at_ms = hour * 3_600_000;
            let change = falling_change(hour, "product", "€199", [at_ms - 1, at_ms]);
            let mut cause = Change { kind, ..change.clone() };
            cause.values.old_stock = (kind == ChangeKind::Changed).then_some(Stock::OutOfStock);
            PendingNews::new(&change, &[Event::AnyFall], &[], Some(&cause))
        };
        for kind in [ChangeKind::Changed, ChangeKind::Back] {
            let news = [1, 3, 5, 26].map(|hour| returns_at(hour, kind));
            assert_eq!(told_ids(&news), [1, 26], "{kind:?}");
        }
    }

    #[test]
    fn a_variant_that_was_only_dearer_in_between_has_not_returned() {
        // A product falls from €249 to €199, rises again, and falls once more. Its variant is never sold out.
        let first_fall = 1;
        let second_fall = 3;
        let news = [first_fall, second_fall].map(|id| {
            let change = falling_change(id, "product", "€199", [id - 1, id]);
            PendingNews::new(&change, &[Event::AnyFall], &[], Some(&change))
        });

        // A second return within a day would be left out. A second fall from a clearly higher price is told.
        assert_eq!(told_ids(&news), [first_fall, second_fall]);
    }

    #[test]
    fn a_change_that_is_reported_for_another_reason_repeats_nothing() {
        // A rule that reports every change gets both falls to 98.
        assert_eq!(heard("100 98 100 98", 1, Event::Changed), [1, 3]);
    }
}
