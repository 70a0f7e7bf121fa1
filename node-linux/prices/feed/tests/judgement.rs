//! The judgement of the choice of columns. `next_list.rs` tests the other differences with whole files.

use serde_json::{Value, json};
use symphony_model::{
    feed::ColumnRole,
    lists::{
        EmptyKeyCells, ItemComparison, ItemSummary, KeyColumn, LastList, ListJudgement, ListReading, ListSample,
        ReceivedList, SampledRow, judge,
    },
};

/// Returns a list with these headings, of which the first is the key and the second the price.
fn list(headings: &[&str], settings: &Value) -> ReceivedList {
    let fields = ["sku", "price"].into_iter().chain(std::iter::repeat("other"));
    let columns = headings.iter().zip(fields).map(|(it, field)| json!({"letter": "", "heading": it, "field": field}));
    let key = json!({"columns": [{"heading": headings[0], "role": "sku"}]});
    let reading = json!({"headings": {"sku": headings[0], "price": headings[1]}, "key": key, "decimal": ","});
    let mut settings = settings.clone();
    settings["name"] = json!("a");
    let list = json!({
        "id": 1, "settings": settings, "path": "", "sha256": "", "modified_at_ms": 0, "state": "waiting",
        "attempts": 0, "started_at_ms": 0, "stored_row": 0, "effect": {}, "doubts": [],
        "report": {"columns": columns.collect::<Vec<_>>(), "reading": reading},
    });
    serde_json::from_value(list).unwrap()
}

/// Returns the number of reasons to hold a list with these prices, whose items have cost 10 EUR.
fn holds(last: &LastList, list: &ReceivedList, prices: &[&str]) -> usize {
    let item = |id: usize, price: &str| ItemSummary {
        id: id.to_string(),
        price: price.parse().ok(),
        ..ItemSummary::default()
    };
    let rows = prices.iter().enumerate().map(|(id, price)| SampledRow {
        sheet: 0,
        row: 2,
        item: item(id, price),
        has_shared_name: false,
    });
    let sample = ListSample { rows: rows.collect(), unchanged_prices: vec![0], ..ListSample::default() };
    let stored = (0..prices.len()).map(|id| item(id, "10 EUR")).collect();
    let items = ItemComparison::new(sample, stored, Some(last));
    match judge(list, Some(last), &items, |pair, findings| crate::APPLICATION.compare(pair, findings)) {
        ListJudgement::Hold { grave, .. } => grave.len(),
        ListJudgement::Store | ListJudgement::Tell(_) => 0,
    }
}

#[test]
fn another_column_of_prices_is_a_doubt_unless_a_setting_or_the_prices_settle_it() {
    let last = LastList::new(&list(&["SKU", "Net 2025"], &json!({})), None);
    for (headings, settings, price, expected) in [
        (&["Item no.", "NET-2025", "Weight"][..], json!({}), "11 EUR", 0),
        (&["SKU", "Net 2026"], json!({}), "11 EUR", 0),
        (&["SKU", "Net 2026", "Net 2025"], json!({}), "10 EUR", 1),
        (&["SKU", "Gross"], json!({}), "12 EUR", 1),
        (&["SKU", "Cost"], json!({}), "10 EUR", 0),
        (&["SKU", "Gross"], json!({"columns": {"price": "Gross"}}), "12 EUR", 0),
        (&["SKU", "Gross"], json!({"columns": {"price": "B"}}), "12 EUR", 1),
    ] {
        assert_eq!(holds(&last, &list(headings, &settings), &[price]), expected, "{headings:?}");
    }
}

#[test]
fn another_separator_divisor_or_key_is_a_doubt() {
    let first = list(&["SKU", "Price"], &json!({}));
    let doubts = |edit: fn(&mut ListReading)| {
        let mut next = first.clone();
        edit(next.report.reading.as_mut().unwrap());
        holds(&LastList::new(&first, None), &next, &["11 EUR"])
    };
    assert_eq!(doubts(|reading| reading.decimal = None), 0);
    assert_eq!(doubts(|reading| reading.decimal = Some(".".into())), 1);
    assert_eq!(doubts(|reading| reading.divisor = Some(100)), 1);
    assert_eq!(doubts(|it| it.key.columns[0] = KeyColumn { heading: "EAN".into(), role: Some(ColumnRole::Gtin) }), 1);
}

#[test]
fn a_column_of_units_that_comes_or_goes_is_a_doubt_if_a_price_jumps() {
    let plain = list(&["SKU", "Price"], &json!({}));
    let mut with_unit = plain.clone();
    with_unit.report.reading.as_mut().unwrap().headings.insert("price_unit".into(), "Per".into());
    for (first, next) in [(&plain, &with_unit), (&with_unit, &plain)] {
        let doubts = |price| holds(&LastList::new(first, None), next, &["10 EUR", "10 EUR", price]);
        assert_eq!((doubts("11 EUR"), doubts("1000 EUR")), (0, 1));
    }
}

#[test]
fn most_prices_must_jump_for_a_doubt() {
    for (prices, expected) in [
        (&["1000 EUR", "0.10 EUR", "10 EUR"][..], true),
        (&["40 EUR", "2.50 EUR"], true),
        (&["", ""], true),
        (&["10 USD", "10 XXX"], true),
        (&["3 EUR", "3 EUR", "39 EUR"], false),
        (&["1000 EUR", "1000 EUR", "10 EUR", "11 EUR"], false),
        (&["1 EUR"], false),
    ] {
        let list = list(&["SKU", "Price"], &json!({}));
        assert_eq!(holds(&LastList::new(&list, None), &list, prices) > 0, expected, "{prices:?}");
    }
}

#[test]
fn the_columns_of_a_release_tell_its_key_and_its_price() {
    let mut stored = list(&["Art.", "Net", "Size"], &json!({}));
    let expected = ListReading { decimal: None, ..stored.report.reading.take().unwrap() };
    let reading = LastList::new(&stored, None).reading;
    assert_eq!(
        (&reading.key, reading.heading(ColumnRole::Price)),
        (&expected.key, expected.heading(ColumnRole::Price))
    );
    stored.settings.key = vec!["size".into(), "art".into()];
    let key = LastList::new(&stored, None).reading.key;
    assert_eq!(key.empty_cells, EmptyKeyCells::Empty);
    assert!(key.is_set && key.columns.iter().map(|column| column.role).eq([None, Some(ColumnRole::Sku)]));
}
