//! Arrays of objects, and JSON Lines.

use serde_json::json;

use crate::reading::{read, read_next, read_with};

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
fn the_array_with_prices_is_found_in_an_object() {
    let table = read("sku;price|A1;2 USD|A2;3 USD");
    let rows = r#"[{"sku": "A1", "price": 2},|{"sku": "A2", "price": 3}]"#;
    for list in [
        format!(r#"{{"id": "C1", "price": 1, "products": {}, "currency": "USD"}}"#, rows.replace('|', "")),
        format!(
            r#"{{|"meta": {{"currency": {{"code": "USD"}}}}, "data": {{"tags": [{{"id": 1}}], "items": {rows}}}|}}"#
        ),
        format!(r#"{{"currency": "USD", "shipping": [{{"name": "Post", "price": 5}}], "goods": {rows}}}"#),
    ] {
        let list = read(&list);
        assert_eq!((list.ids(), list.field("price")), (table.ids(), table.field("price")), "{:?}", list.report);
    }
}

#[test]
fn an_object_of_any_size_is_read_unless_it_is_cut_off() {
    let rows: Vec<_> =
        (0..300).map(|number| json!({"sku": format!("A{number}"), "price": 2, "note": "x".repeat(4000)})).collect();
    let list = json!({"products": rows}).to_string();
    assert_eq!(read(&list).items.len(), 300);
    assert!(read(&list[..list.len() - 1]).report.refusal.unwrap().contains("cut off"));
}

#[test]
fn several_arrays_with_prices_need_a_setting() {
    let list = r#"{"cups": [{"sku": "A1", "price": 2}], "bowls": [{"sku": "B1", "price": 3}]}"#;
    assert!(read(list).report.refusal.unwrap().contains("`sheet`"));
    assert!(read_with(list, json!({"sheet": "plates"})).report.refusal.unwrap().contains("\"bowls\""));
    assert_eq!(read_with(list, json!({"sheet": "Bowls"})).prices(), "3.00");
    assert_eq!(read_with(list, json!({"sheet": "*"})).prices(), "2.00 3.00");
}

#[test]
fn variants_are_rows_as_in_xml() {
    let xml = read(
        "<products><product><title>Cup</title><vendor>Acme</vendor><variant><sku>S</sku><price>2</price></variant>\
         <variant><sku>L</sku><price>3</price></variant></product></products>",
    );
    let variants = json!([{"sku": "S", "price": 2}, {"sku": "L", "price": 3}]);
    let product = json!({"title": "Cup", "vendor": "Acme", "variants": variants});
    for list in [json!([product]), json!({"products": [product]}), json!([{"name": "Kitchen", "products": [product]}])]
    {
        assert_eq!(read(&list.to_string()).items, xml.items, "{list}");
    }
}

#[test]
fn the_name_of_a_variant_has_that_of_its_product() {
    let variants =
        ["Large", "Default Title", "Cup, red"].map(|title| json!({"sku": title, "title": title, "price": 2}));
    let list = read(&json!([{"title": "Cup", "variants": variants}]).to_string());
    assert_eq!(list.field("name"), json!(["Cup - Large", "Cup", "Cup, red"]));
}

#[test]
fn a_single_line_with_a_product_is_no_envelope() {
    let list = read(r#"{"sku": "A1", "name": "Lamp", "price": 25.5, "accessories": [{"sku": "B9", "price": 2}]}"#);
    assert_eq!(list.field("sku"), json!(["A1"]));
}

#[test]
fn a_feed_keeps_its_choice_between_products_and_variants() {
    let list = |price: &str| {
        let variants = r#"[{"sku": "B1", "price": 3}], "accessories": [{"sku": "C", "price": 9}]"#;
        format!(r#"[{{"sku": "A", "price": 1}}, {{"sku": "B", "price": {price}, "variants": {variants}}}]"#)
    };
    let products = read(&list("2"));
    let variants = read(&list("null"));
    assert_eq!((products.field("sku"), variants.field("sku")), (json!(["A", "B"]), json!(["A", "B1"])));
    assert_eq!(read_next(&list("null"), json!({}), &products.memory()).ids(), products.ids());
    assert_eq!(read_next(&list("2"), json!({}), &variants.memory()).ids(), variants.ids());
    assert_eq!(read_with(&list("2"), json!({"sheet": "variants"})).ids(), variants.ids());
}

#[test]
fn whole_amounts_in_a_small_unit_need_a_setting() {
    for (list, divisor) in [
        (r#"[{"sku": "A1", "price": {"amountMicros": "12990000", "currencyCode": "EUR"}}]"#, 1_000_000),
        ("sku;price_micros|A1;12990000", 1_000_000),
        (r#"[{"sku": "A1", "price_minor": 1299}]"#, 100),
        (r#"[{"sku": "A1", "price_minor": "1299.00"}]"#, 100),
        (r#"[{"sku": "A1", "priceMoney": {"amount": 1299, "currency": "EUR"}}]"#, 100),
        (r#"[{"sku": "A1", "price_in_smallest_unit": 1299}]"#, 100),
        (r#"[{"sku": "A1", "price_paise": 1299}]"#, 100),
        (r#"[{"sku": "A1", "price": {"amount": 1299, "offset": 100}}]"#, 100),
        (r#"[{"sku": "A1", "price": {"amount": 1299, "currency": "EUR", "formatted": "€12.99"}}]"#, 100),
        (r#"[{"sku": "A1", "price_x100": 1299}]"#, 100),
        (r#"[{"sku": "A1", "price": {"amount": 1299, "scale": 2}}]"#, 100),
        (r#"[{"sku": "A1", "price": {"amount": 1299, "unit": "cents"}}]"#, 100),
        (r#"{"currency": {"code": "EUR", "decimals": 2}, "items": [{"sku": "A1", "price": 1299}]}"#, 100),
        (r#"[{"sku": "A1", "price_e6": 12990000}]"#, 1_000_000),
        (r#"[{"sku": "A1", "price": {"cents": 1299, "currency_iso": "EUR"}}]"#, 100),
        (r#"{"prices_in_cents": true, "items": [{"sku": "A1", "price": 1299}]}"#, 100),
        (r#"{"prices_in": "cents", "items": [{"sku": "A1", "price": 1299}]}"#, 100),
    ] {
        let report = read(list).report;
        assert!(
            report.refusal.as_ref().is_some_and(|it| it.contains(&format!("price_per = {divisor}`"))),
            "{list}: {report:?}"
        );
        assert_eq!(read_with(list, json!({"price_per": divisor})).prices(), "12.99", "{list}");
    }
    assert_eq!(read(r#"[{"sku": "A1", "price": 12.99, "currency_decimals": 2}]"#).prices(), "12.99");
    assert_eq!(read(r#"[{"sku": "A1", "price": 12, "scale": 87}]"#).prices(), "12.00");
    assert_eq!(read(r#"[{"sku": "A1", "price": {"amount": 12, "formatted": "€12.00"}}]"#).prices(), "12.00");
}

#[test]
fn an_amount_in_two_parts_is_one_price() {
    let list = read(r#"[{"sku": "A1", "price": {"currencyCode": "USD", "units": "12", "nanos": 990000000}}]"#);
    assert_eq!(list.field("price"), json!([{"amount": "12.99", "currency": "USD"}]));
}

#[test]
fn prices_that_seem_to_be_cents_need_a_setting() {
    let list = r#"[{"sku": "A1", "price": 1299, "currency_minor_unit": 2}]"#;
    assert!(read(list).report.refusal.unwrap().contains("price_per"));
    assert_eq!(read_with(list, json!({"price_per": 100})).prices(), "12.99");
}

#[test]
fn an_amount_of_stripe_needs_a_setting_and_a_similar_one_does_not() {
    for (heading, amount, is_asked) in [
        ("unitAmount", "1200", true),
        ("unit_amount_decimal", "1200", true),
        ("unit_amount", "12.00", false),
        ("UnitAmount", "12", false),
        ("Price per smallest unit", "12.00", false),
    ] {
        let list = read_with(&format!("sku;{heading}|A1;{amount}"), json!({"columns": {"price": heading}}));
        assert_eq!(list.report.refusal.is_some(), is_asked, "{heading}");
    }
}

#[test]
fn each_array_has_its_own_currency() {
    let list = r#"{"us": {"currency": "USD", "products": [{"sku": "A1", "price": 2}]},
        "uk": {"currency": "GBP", "products": [{"sku": "B1", "price": 2}]}, "eu": [{"sku": "C1", "price": 2}]}"#;
    let [us, uk, eu] = ["USD", "GBP", "EUR"].map(|code| json!({"amount": "2.00", "currency": code}));
    for (sheet, prices) in [("uk/products", json!([uk])), ("eu", json!([eu])), ("*", json!([us, uk, eu]))] {
        assert_eq!(read_with(list, json!({"sheet": sheet})).field("price"), prices, "{sheet}");
    }
}

#[test]
fn the_currency_nearest_to_the_price_counts() {
    for list in [
        r#"{"shop": {"currency": "USD"}, "currency": "GBP", "products": [{"sku": "A1", "price": 2}]}"#,
        r#"{"currency": "USD", "products": [{"sku": "A1", "price": {"amount": 2, "currencyCode": "GBP"}}]}"#,
        r#"{"currency": "USD", "products": [{"sku": "A1", "price": {"amount": 2, "currency": "GBP"}}]}"#,
        r#"[{"currency": "USD", "variants": [{"sku": "A1", "price": {"amount": 2, "currencyCode": "GBP"}}]}]"#,
        "<l><shop currency='USD'/><currency>GBP</currency><product><sku>A1</sku><price>2</price></product></l>",
    ] {
        assert_eq!(read(list).field("price"), json!([{"amount": "2.00", "currency": "GBP"}]), "{list}");
    }
}

#[test]
fn currencies_that_are_equally_near_need_a_setting() {
    for list in [
        r#"{"shop": {"currency": "USD"}, "user": {"currency": "GBP"}, "items": [{"sku": "A1", "price": 2}]}"#,
        "<l><shop currency='USD'/><user currency='GBP'/><item><sku>A1</sku><price>2</price></item></l>",
    ] {
        assert!(read_with(list, json!({"currency": null})).report.refusal.unwrap().contains("`currency`"), "{list}");
        let prices = read_with(list, json!({"currency": "GBP"})).field("price");
        assert_eq!(prices, json!([{"amount": "2.00", "currency": "GBP"}]), "{list}");
    }
}

#[test]
fn each_section_of_xml_has_its_own_currency() {
    let section = |name, code| {
        format!("<{name}><currency>{code}</currency><item><sku>{name}</sku><price>2</price></item></{name}>")
    };
    let list = read(&format!("<l>{}{}</l>", section("us", "USD"), section("uk", "GBP")));
    assert_eq!(list.field("price"), json!(["USD", "GBP"].map(|code| json!({"amount": "2.00", "currency": code}))));
}

#[test]
fn the_stock_of_a_variant_overrules_that_of_its_product() {
    for (name, value) in [("available", json!(false)), ("inventory_quantity", json!(0))] {
        let variants = json!([{"sku": "A1", "price": 2, name: value}, {"sku": "A2", "price": 3}]);
        let list = read(&json!([{"name": "Cup", "in_stock": true, "variants": variants}]).to_string());
        assert_eq!(list.field("availability"), json!(["out_of_stock", "in_stock"]), "{name}");

        let xml = read(&format!(
            "<l><product><name>Cup</name><in_stock>true</in_stock><variant><sku>A1</sku><price>2</price>\
             <{name}>{value}</{name}></variant><variant><sku>A2</sku><price>3</price></variant></product></l>"
        ));
        assert_eq!(xml.field("availability"), list.field("availability"), "{name}");
    }
}

#[test]
fn a_note_names_the_setting_for_variants_that_are_not_read() {
    let list = r#"[{"sku": "A", "price": 2, "variants": [{"sku": "A1", "price": 3}]}]"#;
    let has_note = |settings| read_with(list, settings).report.notes.concat().contains(r#"`sheet = "variants"`"#);
    assert!(has_note(json!({})));
    assert!(!has_note(json!({"sheet": "variants"})));
}
