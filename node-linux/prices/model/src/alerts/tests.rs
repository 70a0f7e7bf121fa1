//! The alerts of watches, and those after an upgrade has read price and stock anew.

use serde_json::{Value, json};
use symphony_model::{
    alert::{Event, Limit, MoneyLimits, Rule, Rules, Watch},
    change::{
        ItemState, MessageKind,
        reading::{Cause, ItemReading},
    },
    item::Item,
    update::{Arrival, Update},
};

use super::PriceObserver;

const NOW_MS: i64 = 1_000_000;

fn state(item: Item, now_ms: i64) -> ItemState {
    let no_rules = Rules::default();
    let mut update = Update::new(Vec::new(), &[], &no_rules, 0, now_ms);
    update.apply(item, MessageKind::New);
    update.states.into_values().next().unwrap()
}

fn stored<'a>(item: Option<Item>, rules: &'a Rules, watches: &[Watch], now_ms: i64) -> Update<'a> {
    let mut update = Update::new(Vec::from_iter(item.map(|item| state(item, now_ms))), watches, rules, 0, now_ms);
    update.observer = Box::new(PriceObserver::default());
    update
}

fn priced(price: Option<&str>, scraped_at_ms: i64) -> Item {
    Item { scraped_at_ms, ..lamp(price.map_or(json!({}), |amount| json!({"price": euros(amount)}))) }
}

fn apply(update: &mut Update<'_>, states: &[(Option<&str>, i64)]) {
    for (price, at_ms) in states {
        update.apply(priced(*price, *at_ms), MessageKind::New);
    }
}

#[derive(Debug, PartialEq)]
enum Judged {
    Nothing,
    Correction,
    ReadingChanged(Vec<Event>),
    Plain(Vec<Event>),
}

fn lamp(fields: Value) -> Item {
    let item = json!({"id": "a", "site": "s", "url": "u", "title": "Lamp", "fields": fields, "scraped_at_ms": 1});
    serde_json::from_value(item).unwrap()
}

fn euros(amount: &str) -> Value {
    json!({"amount": amount, "currency": "EUR"})
}

/// Applies a state under a rule that reports everything, and prices below 9 EUR.
fn judged(old: Option<Item>, new: Item, reading: ItemReading) -> Judged {
    let rule = Rule {
        changed: vec!["*".into()],
        events: vec![Event::New, Event::OutOfStock, Event::BackInStock],
        money: MoneyLimits {
            below: Limit::from_price(&"9 EUR".parse().unwrap()),
            fell: Some(0),
            ..MoneyLimits::default()
        },
        ..Rule::default()
    };
    let rules = Rules::from_iter([rule]);
    let mut update = stored(old, &rules, &[], 10);
    update.receive(Arrival { item: Item { scraped_at_ms: 2, ..new.clone() }, kind: MessageKind::New, reading });
    assert_eq!(update.states["a"].item.fields, new.fields);

    let events: Vec<_> = update.alerts.into_iter().flat_map(|alert| alert.events).collect();
    match update.changes.first().map(|change| &change.values) {
        None => Judged::Nothing,
        Some(values) if values.correction => {
            assert_eq!(events, []);
            assert_eq!(update.states["a"].notes.money.price_change, None);
            Judged::Correction
        }
        Some(values) if values.reading_changed => Judged::ReadingChanged(events),
        Some(_) => Judged::Plain(events),
    }
}

fn reread(old: Value, new: Value, cause: Cause) -> Judged {
    let old = old.is_object().then(|| lamp(old));
    judged(old, lamp(new), ItemReading { cause: Some(cause), ..ItemReading::default() })
}

#[test]
fn a_difference_is_a_correction_only_if_the_source_is_known_to_be_the_same() {
    for (old, new, events) in [
        (json!({"price": euros("20")}), json!({"price": euros("10")}), vec![Event::PriceFell, Event::Changed]),
        (json!({"stock": 1}), json!({"availability": "out_of_stock"}), vec![Event::Changed, Event::OutOfStock]),
        (Value::Null, json!({}), vec![Event::New]),
    ] {
        assert_eq!(reread(old.clone(), new.clone(), Cause::Reader), Judged::Correction);
        assert_eq!(reread(old, new, Cause::Unknown), Judged::ReadingChanged(events));
    }
}

#[test]
fn newly_recognised_fields_raise_no_alert_even_beside_a_change() {
    let new = json!({"price": euros("5"), "availability": "out_of_stock", "mpn": "A100", "rating": 4});
    assert_eq!(reread(json!({"stock": "?", "rating": 4}), new.clone(), Cause::Unknown), Judged::Correction);
    assert_eq!(reread(json!({"rating": 3}), new, Cause::Unknown), Judged::ReadingChanged(vec![Event::Changed]));
}

#[test]
fn a_newly_recognised_stock_is_no_return_of_an_item_that_was_once_sold_out() {
    let rules = Rules::from_iter([Rule { events: vec![Event::BackInStock], ..Rule::default() }]);
    for (cause, alerts) in [(Some(Cause::Unknown), 0), (None, 1)] {
        let sold_out = lamp(json!({"availability": "out_of_stock"}));
        let mut update = stored(Some(sold_out), &rules, &[], 10);
        let in_stock = json!({"price": euros("5"), "availability": "in_stock"});
        for (scraped_at_ms, fields, cause) in [(2, json!({"price": euros("6")}), None), (3, in_stock, cause)] {
            let reading = ItemReading { cause, ..ItemReading::default() };
            update.receive(Arrival { item: Item { scraped_at_ms, ..lamp(fields) }, kind: MessageKind::New, reading });
        }
        assert_eq!(update.alerts.len(), alerts, "{cause:?}");
    }
}

#[test]
fn a_stock_that_was_read_as_thousands_raises_no_alert_beside_a_change() {
    let stock = |old: i64, new: Value| reread(json!({"stock": old}), json!({"stock": new}), Cause::Unknown);
    for (old, new) in [(12500, json!("12.500")), (-12500, json!("12.500-")), (12000, json!(12)), (12, json!(12000))] {
        assert_eq!(stock(old, new), Judged::Correction, "{old}");
    }
    for (old, new) in [(12500, json!("11.500")), (12000, json!(11))] {
        assert_eq!(stock(old, new), Judged::ReadingChanged(vec![Event::Changed]), "{old}");
    }
}

#[test]
fn a_cell_that_has_gained_its_unit_raises_no_alert_beside_a_change() {
    for (name, old, same, other) in [
        ("stock", json!(12), "12 kg", "11 kg"),
        ("fill", json!("0.954"), "95%", "95.1%"),
        ("t", json!("4.5"), "4.5 °C", "450 °C"),
    ] {
        let judge = |new: &str| reread(json!({name: old}), json!({name: new}), Cause::Unknown);
        assert_eq!([judge(same), judge(other)], [Judged::Correction, Judged::ReadingChanged(vec![Event::Changed])]);
    }
}

#[test]
fn a_price_that_comes_with_the_stock_is_news() {
    let outcome = reread(json!({"stock": 0}), json!({"stock": 3, "price": euros("5")}), Cause::Unknown);
    assert_eq!(outcome, Judged::ReadingChanged(vec![Event::PriceBelow, Event::Changed, Event::BackInStock]));
}

#[test]
fn another_page_of_a_list_is_no_change() {
    let moved = |fields, may_move| {
        let reading = ItemReading { may_move, ..ItemReading::default() };
        judged(Some(lamp(json!({}))), Item { url: "2".into(), ..lamp(fields) }, reading)
    };
    assert_eq!(moved(json!({}), true), Judged::Nothing);
    assert_eq!(moved(json!({}), false), Judged::Plain(vec![Event::Changed]));
    assert_eq!(moved(json!({"rating": 4}), true), Judged::Plain(vec![Event::Changed]));
}

#[test]
fn a_watch_fires_at_its_limit_only_for_a_tracked_product() {
    let price_below = "9 EUR".parse().ok();
    let watches = [Watch { item_id: "a".into(), recipient: String::new(), price_below, back_in_stock: false }];
    for (product, alerts) in [("s", 1), ("other", 0)] {
        let rules = Rules::default().with_managed_sites([product.to_owned()]);
        let mut update = stored(Some(priced(Some("10"), 100)), &rules, &watches, NOW_MS);
        apply(&mut update, &[(Some("9"), 200)]);
        assert_eq!(update.alerts.len(), alerts, "{product}");
    }
}

#[test]
fn a_watch_fires_once_although_the_price_vanishes_in_between() {
    let rules = Rules::default();
    let price_below = "9 EUR".parse().ok();
    let watch = Watch { item_id: "a".into(), recipient: String::new(), price_below, back_in_stock: false };
    let mut update = stored(Some(priced(Some("10"), 100)), &rules, &[watch], NOW_MS);
    apply(&mut update, &[(Some("8"), 200), (None, 300), (Some("7"), 400)]);
    let alerts: Vec<_> = update.alerts.iter().map(|alert| (alert.change_id, alert.events.as_slice())).collect();
    assert_eq!(alerts, [(1, &[Event::PriceBelow][..])]);
}
