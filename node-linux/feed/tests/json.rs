//! Arrays of objects, and JSON Lines.

use serde_json::json;

use crate::reading::{read, read_with};

#[test]
fn both_forms_give_the_ids_and_prices_of_a_table() {
    let table = read("sku;name;price|A1;Cup;4.25|7;Bowl;1299");
    let first = r#"{"sku": "A1", "name": "Cup", "price": 4.25}"#;
    let second = r#"{"price": 1.299e3, "sku": 7, "name": "Bowl"}"#;
    for list in [format!("\u{feff} [|{first},|{second}]|"), format!("{first}\r||{second}")] {
        let list = read(&list);
        assert_eq!((list.ids(), list.prices(), list.bad_rows()), (table.ids(), table.prices(), vec![]));
    }
}

#[test]
fn the_point_of_a_number_is_decimal() {
    for price in ["1.299", r#"{"amount": 1.299, "currency": "USD"}"#, r#"{"amount": "1.299", "currency": "USD"}"#] {
        let list = read_with(&format!(r#"[{{"sku": "A1", "price": {price}}}]"#), json!({"decimal": ","}));
        let currency = if price.contains("USD") { "USD" } else { "EUR" };
        assert_eq!(list.field("price"), json!([{"amount": "1.299", "currency": currency}]));
    }
}

#[test]
fn values_without_a_role_stay_as_they_are() {
    let list = r#"[{"id": "Total"}, {"id": "S1", "level": 0.30000000000000004, "open": true, "note": " a\nb", "gone": null,
        "sim": 89490200001234567891, "place": {"floor": -1}, "tags": ["a\" b", 1]}]"#;
    let list = read_with(list, json!({"columns": {"price": ""}}));
    for (name, value) in [
        ("level", json!(0.1 + 0.2)),
        ("open", json!(true)),
        ("note", json!(" a\nb")),
        ("gone", json!(null)),
        ("sim", json!("89490200001234567891")),
        ("place_floor", json!(-1)),
        ("tags", json!(r#"["a\" b",1]"#)),
    ] {
        assert_eq!(list.field(name), json!([null, value]), "{name}");
    }
}

#[test]
fn a_bad_record_costs_no_neighbour() {
    let list = read(
        r#"{"sku": "A1", "price": 1}|{"sku": "A2", "pri|7|{"sku": "A3", "price": "1O"}|{"sku": "A4", "price": 4}"#,
    );
    assert_eq!((list.field("sku"), list.bad_rows()), (json!(["A1", "A4"]), vec![3, 4, 5]));
    assert!(list.has_damaged_key);
    assert_eq!(list.report.problems[2].column.as_deref(), Some(r#"B ("price")"#));
}

#[test]
fn an_array_that_is_cut_off_or_followed_by_more_is_refused() {
    for end in ["", ",", r#", {"sku": "A2", "price": 4"#, "] []"] {
        let list = read(&format!(r#"[{{"sku": "A1", "price": 1}}{end}"#));
        assert!(list.report.refusal.is_some() && list.items.is_empty(), "{end}");
    }
}

#[test]
fn an_object_around_the_array_is_no_item() {
    let list = read(r#"{"id": "C1", "price": 1, "products": [{"sku": "A1", "price": 2}]}"#);
    assert!(list.report.refusal.is_some());
}

#[test]
fn prices_that_seem_to_be_cents_need_a_setting() {
    let list = r#"[{"sku": "A1", "price": 1299, "currency_minor_unit": 2}]"#;
    assert!(read(list).report.refusal.unwrap().contains("price_per"));
    assert_eq!(read_with(list, json!({"price_per": 100})).prices(), "12.99");
}
