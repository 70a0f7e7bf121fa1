//! The columns beside key and price: left out, damaged, or just as likely to be the price.

use serde_json::json;
use symphony_model::table::Cell;

use crate::reading::{read, read_with};

#[test]
fn any_column_but_the_key_can_be_left_out() {
    let list = "SKU;Name;Your price;Price;Stock;Note;Note|A1;Axe;8.00;9.00;4;x;y|A2;Adze;6.00;7.00;0;x;y";
    let it = read_with(list, json!({"ignore": ["your price", "Stock", "F"]}));
    assert_eq!((&*it.prices(), it.ids(), &*it.doubts()), ("9.00 7.00", read(list).ids(), ""));
    assert!(it.items[0].fields.keys().eq(["name", "note_2", "price", "sku"]), "{it:?}");

    assert!(read_with(list, json!({"ignore": ["C"]})).doubts().contains("`ignore`"));
    assert!(read_with(list, json!({"ignore": ["SKU"], "key": ["SKU"]})).report.refusal.unwrap().contains("`ignore`"));
}

#[test]
fn a_damaged_number_beside_the_key_drops_no_price() {
    for (cells, key, field) in
        [("A1;4.00638E+12", "SKU", "gtin"), ("A1;#N/A", "SKU", "gtin"), ("1E+12;4006381333931", "EAN", "sku")]
    {
        let it = read_with(&format!("SKU;EAN;Price|{cells};9.00"), json!({"key": [key]}));
        assert_eq!((&*it.prices(), it.field(field)), ("9.00", json!([null])));
        assert!(!it.doubts().is_empty() && it.report.reading.unwrap().damaged_fields == [field]);
    }
}

#[test]
fn a_guessed_price_among_equals_causes_a_warning() {
    for list in [
        "SKU;Name;BR;AR;MX|A1;Axe;9.50;10.50;8.20|A2;Adze;7.50;8.50;6.20",
        "SKU;Name;CO;AR|A1;Axe;950;10|A2;Adze;750;8",
    ] {
        assert!(read(list).doubts().contains("`columns.price`"), "{list}");
        assert_eq!(read_with(list, json!({"columns": {"price": "AR"}})).doubts(), "");
    }
}

#[test]
fn a_serial_number_is_a_date_of_availability() {
    // 46461 is 15 March 2027, and 46023 is 1 January 2026.
    for (list, expected) in [
        ("Stock;Available from|a;1.50;yes;46461|b;2.50;yes;46023", ["preorder", "in_stock"]),
        ("availability;availability_date|a;1.50;in stock;46461.5|b;2.50;in stock;", ["preorder", "in_stock"]),
        ("Availability|a;1.50;46461|b;2.50;in stock", ["preorder", "in_stock"]),
        ("Stock;Availability|a;1.50;5;46461|b;2.50;7;", ["preorder", "in_stock"]),
        ("Available|a;1.50;46461|b;2.50;46470", ["preorder", "preorder"]),
        ("Available|a;1.50;46461|b;2.50;1200", ["in_stock", "in_stock"]),
    ] {
        assert_eq!(read(&format!("SKU;Price;{list}")).field("availability"), json!(expected), "{list}");
    }
}

#[test]
fn a_refusal_or_a_guess_offers_the_setting_for_a_plain_table() {
    let sensors = "id,name,temperature|S1,Cellar,-2.50|S2,Attic,0.00|S3,Hall,19.75";
    let stock = "SKU;Name;Stock|A1;Cup;4|A2;Bowl;0";
    let guessed = "id,name,xq|S1,Cellar,2.50|S2,Attic,7.10|S3,Hall,19.75";
    let two = "id,name,xq,yq|S1,Cellar,2.50,1.25|S2,Attic,7.10,4.30|S3,Hall,19.75,8.15";
    for list in [sensors, stock, guessed, two] {
        let report = read(list).report;
        assert!(report.refusal.iter().chain(&report.notes).any(|it| it.contains(r#"columns.price = """#)), "{list}");
    }
    assert_eq!(read(sensors).items, []);
}

#[test]
fn the_prices_decide_the_separator_only_for_a_column_that_leaves_it_open() {
    let list = read("sku;name;price;weight;length|A1;Cup;4,50;0.750;1.200|A2;Bowl;7,50;12.500;2.400");
    let numbers = |field| list.exported(field).into_iter().map(Cell::into_csv).collect::<Vec<_>>();
    assert_eq!([numbers("weight"), numbers("length")], [["0.750", "12.500"], ["1200", "2400"]]);
}

#[test]
fn a_table_without_prices_is_left_to_the_plain_reader() {
    let list = read_with("sku;name;price|A1;Cup;4,50|Total;All;4,50", json!({"columns": {"price": ""}}));
    assert_eq!((list.prices(), list.field("sku")), ("- -".to_owned(), json!(["A1", "Total"])));
}
