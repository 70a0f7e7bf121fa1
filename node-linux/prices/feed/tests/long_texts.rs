//! Rows that are larger than an item may be.

use serde_json::json;

use crate::reading::{read, read_with};

#[test]
fn a_long_text_costs_no_other_cell() {
    let link = format!("https://shop.example/{}", "a".repeat(500));
    for size in [70_000, 900_000] {
        let long = "x".repeat(size);
        for list in [
            format!("note;sku;name;link;price|{long};A1;Cup;{link};2"),
            format!(r#"[{{"note": "{long}", "sku": "A1", "name": "Cup", "link": "{link}", "price": 2}}]"#),
            format!(
                "<l><item><note>{long}</note><sku>A1</sku><name>Cup</name><link>{link}</link><price>2</price></item></l>"
            ),
        ] {
            let list = read(&list);
            assert_eq!((list.prices(), list.field("note")), ("2.00".to_owned(), json!([null])));
            assert_eq!((list.items[0].url.as_str(), list.report.warnings.len()), (link.as_str(), 1));
        }
    }
}

#[test]
fn only_as_many_texts_as_needed_are_left_out() {
    let list = read(&format!("sku;price;note;care|A1;2;{};{}", "x".repeat(40_000), "y".repeat(30_000)));
    assert_eq!((list.field("note"), list.field("care")), (json!([null]), json!(["y".repeat(30_000)])));
}

#[test]
fn an_ignored_column_does_not_count() {
    let list = format!("sku;picture;note;price|A1;{};{};2", "x".repeat(500_000), "y".repeat(20_000));
    let list = read_with(&list, json!({"ignore": ["picture"]}));
    assert_eq!((list.prices(), list.field("note")), ("2.00".to_owned(), json!(["y".repeat(20_000)])));
    assert_eq!(list.report.warnings, [""; 0]);
}

#[test]
fn a_long_name_is_shortened_and_a_long_key_is_bad() {
    let long = "x".repeat(80_000);
    let list = read(&format!("sku;description;price|A1;{long};2|A2;Cup;3|{long};Bowl;4"));
    assert_eq!((list.prices(), list.bad_rows()), ("2.00 3.00".to_owned(), vec![4]));
    assert!(long.starts_with(&list.items[0].title) && list.items[0].title.len() < 1000);
}
