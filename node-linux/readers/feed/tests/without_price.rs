//! Tables with `columns.price = ""`.

use serde_json::json;

use crate::reading::{Read, read_next, read_with};

const SENSORS: &str = "id,name,temperature|S1,Cellar,-2.50|S2,Attic,0.00|S3,Hall,19.75";
const STOCK: &str = "SKU;Name;Stock|A1;Cup;4|A2;Bowl;0";

fn without_price(list: &str) -> Read {
    read_with(list, json!({"columns": {"price": ""}}))
}

#[test]
fn each_row_is_an_item_without_a_price() {
    let sensors = without_price(&format!("{SENSORS}|S4,,"));
    assert_eq!(sensors.field("temperature"), json!(["-2.50", "0.00", "19.75", null]));
    assert_eq!((sensors.prices(), sensors.report.warnings), ("- - - -".to_owned(), vec![]));
    assert_eq!(without_price(STOCK).field("availability"), json!(["in_stock", "out_of_stock"]));
}

#[test]
fn the_quantity_in_the_lines_of_orders_is_no_stock() {
    for (list, key) in [
        ("order,line,sku,name,quantity|7001,1,A1,Cup,4|7001,2,A2,Bowl,0", json!(["order", "line"])),
        ("InvoiceNo,StockCode,Description,Quantity|9,A1,Cup,4|9,A2,Bowl,0", json!(["InvoiceNo", "StockCode"])),
        ("Order no,Pos,Name,Quantity|7001,1,Cup,4|7001,2,Bowl,0", json!(["Order no", "Pos"])),
        ("id,customer,name,quantity|1,Ada,Cup,4|2,Ben,Bowl,0", json!([])),
    ] {
        let lines = read_with(list, json!({"columns": {"price": ""}, "key": key}));
        assert_eq!(
            (lines.field("quantity"), lines.field("availability")),
            (json!(["4", "0"]), json!([null, null])),
            "{list}"
        );
    }
}

#[test]
fn a_quantity_stays_the_stock_in_a_stock_list_and_in_a_feed_that_has_stored_it() {
    assert_eq!(without_price("Bestellnummer;Name;Menge|A1;Cup;4|A2;Bowl;0").field("stock"), json!([4, 0]));

    let lines = "id,customer,name,quantity|1,Ada,Cup,4|2,Ben,Bowl,0";
    let stored = read_with(lines, json!({"columns": {"price": "", "availability": "quantity"}}));
    assert_eq!(read_next(lines, json!({"columns": {"price": ""}}), &stored.memory()).field("stock"), json!([4, 0]));
}

#[test]
fn a_table_needs_no_number() {
    let list = "room;keeper|Great hall of the west;day shift|Attic;night shift";
    let rooms = read_with(list, json!({"columns": {"price": ""}, "key": ["room"]}));
    assert_eq!(rooms.field("keeper"), json!(["day shift", "night shift"]));
}

#[test]
fn a_row_without_its_key_or_a_cell_is_bad() {
    let sensors = without_price(&format!("{SENSORS}|S5,4.50|,,3.25"));
    assert_eq!((sensors.items.len(), sensors.bad_rows()), (3, vec![5, 6]));
}

#[test]
fn no_item_is_taken_for_headings_or_a_title() {
    for (list, key, count) in [
        ("Item,Status|Product A,In stock|Product B,Sold out", json!([]), 2),
        ("Rooms|room,state|Atrium,Available|Attic,closed", json!(["room"]), 2),
        ("A1,Hammer,3|A2,Saw,4|A3,File,5", json!(["A"]), 3),
        (",name,level|0,Cellar,3|1,Attic,4", json!([]), 2),
        ("name,level|Cellar,|Room 12,|Attic,4", json!([]), 3),
        ("SKU;Name;Stock|Dishes|A1;Cup;4|A2;Bowl;0|A3;Plate;1|;Total;5", json!([]), 3),
        ("Sensor,Level|T1,3|T2,4|Main cold store,14|C:,2|Total,9|Attic,|T3,5", json!(["Sensor"]), 7),
    ] {
        let read = read_with(list, json!({"columns": {"price": ""}, "key": key}));
        assert_eq!((read.items.len(), read.bad_rows()), (count, vec![]), "{list}: {:?}", read.report.refusal);
    }
}

#[test]
fn a_list_of_changes_without_prices_has_no_notes_either() {
    let list = "SKU;Stock;Currency|A1;4;EUR|A2;5;EUR|Main cold store;6;USD|Total;7;EUR";
    let read = read_with(list, json!({"columns": {"price": ""}, "changes_only": true}));
    assert_eq!(read.field("currency"), json!(["EUR", "EUR", "USD", "EUR"]));
}

#[test]
fn only_the_setting_names_a_time_of_export() {
    let list = "SKU;Stock;Checked|A1;2;2026-05-04|A2;5;2026-05-04|A3;1;2026-05-04";
    for (columns, times) in [(json!({"price": ""}), 0), (json!({"price": "", "export_time": "Checked"}), 1)] {
        assert_eq!(read_with(list, json!({"columns": columns})).report.reading.unwrap().export_times.len(), times);
    }
}
