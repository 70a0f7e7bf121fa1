//! The numbers in columns other than the price.

use serde_json::{Value, json};
use symphony_model::feed::FeedMemory;

use crate::reading::{Read, read, read_next};

/// Reads a table without prices that has these cells under one heading.
fn column_after(heading: &str, cells: &[&str], decimal: Option<&str>, memory: &FeedMemory) -> Read {
    let rows: Vec<_> = cells.iter().enumerate().map(|(row, cell)| format!("A{row};Thing {row};{cell}")).collect();
    let list = format!("sku;name;{heading}|{}", rows.join("|"));
    read_next(&list, json!({"columns": {"price": ""}, "decimal": decimal}), memory)
}

fn column(heading: &str, cells: &[&str], decimal: Option<&str>) -> Read {
    column_after(heading, cells, decimal, &FeedMemory::New)
}

/// Returns a field of each item as an export has it. A text is in quotes.
fn exported(read: &Read, field: &str) -> String {
    let columns = read.report.reading.as_ref().unwrap().numbers.as_ref().unwrap();
    let cell = |value: &Value| {
        value.as_str().and_then(|text| columns.exported(field, text)).unwrap_or_else(|| value.to_string())
    };
    read.items.iter().map(|item| cell(&item.fields[field])).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_column_decides_its_separator_and_its_cells_keep_their_texts() {
    for (cells, decimal, numbers) in [
        (&["-4,5", "1.250", "1,250"][..], None, "-4.5 1250 1.250"),
        (&["0.750", "12.500", "1,250"], None, "0.750 12.500 1250"),
        (&["1.250", "3", "n/a"], Some(","), r#"1250 3 "n/a""#),
        (&["4,5", "7.5", "1.250"], Some("."), "4.5 7.5 1.250"),
        (&["4.5", "-7.25"], Some(","), "4.5 -7.25"),
    ] {
        let table = column("level", cells, decimal);
        assert_eq!((table.field("level"), exported(&table, "level")), (json!(cells), numbers.to_owned()));
        assert_eq!(table.report.warnings, [""; 0], "{cells:?}");
    }
}

#[test]
fn the_prices_decide_only_for_a_column_that_leaves_it_open() {
    let list = read("sku;name;price;weight;length|A1;Cup;4,50;0.750;1.200|A2;Bowl;7,50;12.500;2.400");
    assert_eq!([exported(&list, "weight"), exported(&list, "length")], ["0.750 12.500", "1200 2400"]);
}

#[test]
fn an_ambiguous_column_is_named_with_the_setting() {
    for (heading, cells, decimal) in [
        ("Level", &["1.250", "3"][..], None),
        ("Level", &["4,5", "7.5", "1,250"], None),
        ("Level", &["0.750", "12.500"], Some(",")),
        ("Stock", &["12.500", "3"], None),
    ] {
        let table = column(heading, cells, decimal);
        let [warning] = table.report.warnings.as_slice() else { panic!("{cells:?}: {:?}", table.report.warnings) };
        assert!(warning.contains(heading) && warning.contains("`decimal`"), "{warning}");
    }
}

#[test]
fn a_column_remembers_its_separator_unless_that_makes_thousands() {
    let first = column("level", &["0.750", "12.500"], None).memory();
    let whole = column_after("level", &["1", "12"], None, &first).memory();
    assert_eq!(exported(&column_after("level", &["1.750", "12.500"], None, &whole), "level"), "1.750 12.500");
    assert_eq!(column_after("level", &["1,750", "12,500"], None, &whole).report.warnings.len(), 1);
}

#[test]
fn the_stock_is_read_by_its_own_column() {
    let kilograms = column("stock", &["0.750", "12.500", "1250.000", "5.000", "2.500 kg"], None);
    assert_eq!(kilograms.field("stock"), json!(["0.750", "12.500", 1250, "5.000", "2.500 kg"]));
    assert_eq!(exported(&kilograms, "stock"), "0.750 12.500 1250 5.000 2.500");
    assert_eq!(column("stock", &["1.234.567", "12.500"], None).field("stock"), json!([1_234_567, 12_500]));
}

#[test]
fn codes_and_formulas_stay_texts() {
    for (heading, cells) in [
        ("bin", ["0815", "4711"]),
        ("mpn", ["1.10", "1.250"]),
        ("ip", ["192.168.100.200", "192.168.100.201"]),
        ("remark", ["-1+2", "=3"]),
    ] {
        let table = column(heading, &cells, None);
        assert_eq!(exported(&table, heading), format!("{:?} {:?}", cells[0], cells[1]));
        assert_eq!(table.report.warnings, [""; 0], "{heading}");
    }
}

#[test]
fn a_column_that_has_had_thousands_keeps_its_separator() {
    let mut memory = column("litres", &["1.250", "980,5"], None).memory();
    for (cells, numbers) in
        [(["1.240", "980"], "1240 980"), (["990", "970"], "990 970"), (["1.220", "970"], "1220 970")]
    {
        let next = column_after("litres", &cells, None, &memory);
        assert_eq!((exported(&next, "litres").as_str(), next.report.warnings.len()), (numbers, 0));
        memory = next.memory();
    }
}

#[test]
fn padded_numbers_are_exported_as_numbers_and_references_as_texts() {
    for (cells, expected) in [
        (&["04,5", "05,5", "12,5"][..], "4.5 5.5 12.5"),
        (&["05.5", "12.5"], "5.5 12.5"),
        (&["100-", "(3)", "4,5"], "-100 -3 4.5"),
        (&["100-", "(3)", "4"], r#""100-" "(3)" 4"#),
        (&["+49 170", "170 123"], r#""+49 170" "170 123""#),
        (&["1.10", "1.1", "2.3"], r#""1.10" "1.1" "2.3""#),
        (&["1.10", "1.25"], "1.10 1.25"),
    ] {
        assert_eq!(exported(&column("level", cells, None), "level"), expected);
    }
}
