//! The numbers in columns other than the price.

use serde_json::json;
use symphony_model::lists::{FeedMemory, LastList, ListReading};
use symphony_model::{feed::ExportCells, number::JudgedUnit, table::Cell};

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

/// Returns a field of each item as a workbook has it. A text is in quotes.
fn exported(read: &Read, field: &str) -> String {
    let show = |cell| match cell {
        Cell::Text(text) => format!("{text:?}"),
        number => number.into_csv(),
    };
    read.exported(field).into_iter().map(show).collect::<Vec<_>>().join(" ")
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
fn a_column_remembers_its_separator_over_a_list_of_whole_numbers() {
    let first = column("level", &["0.750", "12.500"], None).memory();
    let whole = column_after("level", &["1", "12"], None, &first).memory();
    assert_eq!(exported(&column_after("level", &["1.750", "12.500"], None, &whole), "level"), "1.750 12.500");
    assert_eq!(column_after("level", &["1,750", "12,500"], None, &whole).report.warnings.len(), 1);
}

#[test]
fn the_stock_is_read_by_its_own_column() {
    let kilograms = column("stock", &["0.750", "12.500", "1250.000", "5.000", "2.500 kg"], None);
    assert_eq!(kilograms.field("stock"), json!(["0.750", "12.500", 1250, "5.000", "2.500 kg"]));
    assert_eq!(exported(&kilograms, "stock"), r#"0.750 12.500 1250 5.000 "2.500 kg""#);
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
        (&["05.5", "-12.5"], "5.5 -12.5"),
        (&["100-", "(3)", "4,5"], "-100 -3 4.5"),
        (&["100-", "(3)", "4"], r#""100-" "(3)" 4"#),
        (&["+49 170", "170 123"], r#""+49 170" "170 123""#),
        (&["1.10", "1.1", "2.3"], "1.10 1.1 2.3"),
        (&["1.1", "1.251"], "1.1 1.251"),
        (&["<0.5", "1.20"], r#""<0.5" 1.20"#),
    ] {
        assert_eq!(exported(&column("level", cells, None), "level"), expected);
    }
}

#[test]
fn a_contradicted_column_keeps_its_separator_unless_it_is_written_anew() {
    for (before, after, numbers, warnings) in [
        (["8.400", "212,5"], ["8.400", "210,5"], "8400 210.5", 0),
        (["8.400", "212,5"], ["8.400", "210.5"], "8400 210.5", 1),
        (["840", "212,5"], ["840", "210.5"], "840 210.5", 0),
        (["840", "212,5"], ["8.400", "210.5"], "8400 210.5", 1),
        (["840", "212,5"], ["8.400", "210"], "8400 210", 1),
        (["8.400", "212,5"], ["8,400", "212.5"], "8400 212.5", 1),
        (["1.250", "2,5"], ["950", "2,125"], "950 2.125", 1),
        (["1,250", "0,750"], ["1.100", "2"], "1100 2", 1),
    ] {
        for heading in ["level", "stock"] {
            let next = column_after(heading, &after, None, &column(heading, &before, None).memory());
            assert_eq!(
                (exported(&next, heading).as_str(), next.report.warnings.len()),
                (numbers, warnings),
                "{after:?}"
            );
        }
    }
}

#[test]
fn a_list_of_changes_leaves_the_separator_of_the_earlier_rows() {
    let settings = || json!({"columns": {"price": ""}, "changes_only": true});
    let first = read_next("sku;name;level|A;Oil;1.250|B;Gas;0,5", settings(), &FeedMemory::New);
    let next = read_next("sku;name;level|C;Tar;0.75|D;Wax;2,500", settings(), &first.memory());
    assert_eq!(exported(&Read { items: first.items, ..next }, "level"), "1250 0.5");
}

#[test]
fn no_guess_changes_a_stock_that_was_counted_without_a_separator() {
    let first = column("stock", &["8.400", "212"], None).memory();
    for (cell, warnings) in [("210.5", 1), ("210,5", 0)] {
        let next = column_after("stock", &["8.400", cell], None, &first);
        assert_eq!((&next.field("stock")[0], next.report.warnings.len()), (&json!(8400), warnings));
    }
}

#[test]
fn other_columns_decide_if_they_agree_and_are_no_codes() {
    for (list, weight) in [
        ("sku;name;weight;a|A;Oil;1.250;4,5", "1250"),
        ("sku;name;weight;a|A;Oil;1.250;-4.5", "1.250"),
        ("sku,name,weight,a|A,Oil,1.250,20.5", "1.250"),
        ("sku,name,weight,a|A,Oil,1.250,20.0", "1.250"),
        ("sku;name;weight;a;b|A;Oil;1.250;4,5;28.10", r#""1.250""#),
        ("sku;name;weight;a;version|A;Oil;1.250;4,5;28.10", "1250"),
        ("sku;name;weight;a|A;Oil;1.250;28.11", r#""1.250""#),
        ("sku;name;weight;a|A;Oil;1.250;192.168.178.101", r#""1.250""#),
        ("sku;name;weight;a;b|A;Oil;1.250;4,5;20.5", r#""1.250""#),
    ] {
        let table = read_next(list, json!({"columns": {"price": ""}}), &FeedMemory::New);
        assert_eq!(exported(&table, "weight"), weight, "{list}");
        assert_eq!(table.report.warnings.len(), usize::from(weight.contains('"')), "{list}");
    }

    let stock = read_next("sku,name,stock,a|A,Oil,1.250,1.9", json!({"columns": {"price": ""}}), &FeedMemory::New);
    assert_eq!((stock.field("stock"), stock.report.warnings.len()), (json!([1250]), 1));
}

#[test]
fn other_columns_end_no_problem_and_split_no_pieces() {
    let next = |list, memory: &FeedMemory| read_next(list, json!({"columns": {"price": ""}}), memory);
    let first = next("sku;name;weight;a|A;Oil;3.301;1", &FeedMemory::New).memory();
    let second = next("sku;name;weight;a|A;Oil;3.301;1,2", &first);
    assert_eq!((exported(&second, "weight").as_str(), second.report.warnings.len()), (r#""3.301""#, 1));

    for (list, warnings) in [("sku;name;stock;weight|A;Oil;8.400;1.5", 1), ("sku;name;stock;weight|A;Oil;8.400;1,5", 0)]
    {
        let table = next(list, &FeedMemory::New);
        assert_eq!((table.field("stock"), table.report.warnings.len()), (json!([8400]), warnings));
    }
}

#[test]
fn a_later_cell_changes_the_type_of_no_other() {
    for (before, after, cells) in
        [(["0815", "4711"], ["4711", "4,5"], r#""4711" "4,5""#), (["815", "4711"], ["0815", "4711"], r#""0815" 4711"#)]
    {
        let first = column("mark", &before, Some(",")).memory();
        assert_eq!(exported(&column_after("mark", &after, Some(","), &first), "mark"), cells);
    }
}

#[test]
fn the_heading_of_a_code_counts_more_than_its_cells() {
    for (heading, field, cells, expected) in [
        ("Firmware version", "firmware_version", ["1,10", "1,9"], r#""1,10" "1,9""#),
        ("Firmware version", "firmware_version", ["0.100", "1.20"], r#""0.100" "1.20""#),
        ("Firmware version", "firmware_version", ["1.8", "1.9"], r#""1.8" "1.9""#),
        ("Zeichnungsnummer", "zeichnungsnummer", ["692.760", "815"], r#""692.760" "815""#),
        ("Code client", "code_client", ["692.760", "815"], r#""692.760" "815""#),
        ("Drawing number", "drawing_number", ["15", "150"], r#""15" "150""#),
    ] {
        assert_eq!(exported(&column(heading, &cells, Some(",")), field), expected);
    }
}

#[test]
fn plain_numbers_are_numbers_under_any_other_heading() {
    for (heading, field) in [
        ("Humidity", "humidity"),
        ("Weight class", "weight_class"),
        ("Reference value", "reference_value"),
        ("No. of items", "no_of_items"),
        ("Current (mA)", "current_ma"),
    ] {
        for (cells, decimal, expected) in [
            (["45.20", "48.00"], None, "45.20 48.00"),
            (["1,10", "1,9"], None, "1.10 1.9"),
            (["+3", "15"], None, "3 15"),
            (["1 250", "2 500"], None, "1250 2500"),
            (["1.250", "2.500"], Some(","), "1250 2500"),
            (["692.760", "815"], Some("."), "692.760 815"),
            (["1095120074123", "7"], None, "1095120074123 7"),
        ] {
            assert_eq!(exported(&column(heading, &cells, decimal), field), expected, "{heading}");
        }
    }
}

#[test]
fn a_column_keeps_the_export_of_release_0_2_5() {
    for (heading, field, cells, stored, expected) in [
        ("Lead", "lead", ["<0,010", "<0,010", "0,6"], json!({}), r#""<0,010" "<0,010" "0,6""#),
        ("No. of items", "no_of_items", ["1.250", "980", "3"], json!({"no_of_items": {"decimal": ","}}), "1250 980 3"),
        ("Reference value", "reference_value", ["1.5", "2.50", "3"], json!({"reference_value": {}}), "1.5 2.50 3"),
        ("Drift", "drift", ["<1", "<1", "-0.6"], json!({}), r#""<1" "<1" "-0.6""#),
    ] {
        let today = column(heading, &cells, Some(",")).report.reading.unwrap();
        let released = ListReading { export_cells: None, numbers: serde_json::from_value(stored).unwrap(), ..today };
        assert_eq!(
            exported(&column_after(heading, &cells, Some(","), &FeedMemory::Reading(released)), field),
            expected
        );
    }
}

#[test]
fn a_billion_beside_millions_makes_no_codes_of_them() {
    assert_eq!(exported(&column("weight", &["234.689.600", "1.095.120.074"], None), "weight"), "234689600 1095120074");
    assert_eq!(exported(&column("weight", &["0", "10.100.100.101"], None), "weight"), r#""0" "10.100.100.101""#);
}

#[test]
fn named_columns_are_numbers_until_the_setting_is_removed() {
    let list = "sku;name;Humidity;MPN;Version|A1;Hill;45.20;1.10;1.10|A2;Lake;<1;0815;1.9";
    let fields = |read: &Read| ["mpn", "version"].map(|field| exported(read, field));
    let settings =
        |named: &[&str], cells| json!({"columns": {"price": ""}, "number_columns": named, "export_cells": cells});

    for cells in ["numbers", "texts"] {
        let guessed = read_next(list, settings(&[], cells), &FeedMemory::New);
        assert_eq!(fields(&guessed), [r#""1.10" "0815""#, r#""1.10" "1.9""#]);

        let named = read_next(list, settings(&["humidity", "MPN", "E"], cells), &guessed.memory());
        assert_eq!(fields(&named), [r#"1.10 "0815""#, "1.10 1.9"]);
        assert_eq!(exported(&named, "humidity"), r#"45.20 "<1""#);
        assert_eq!(named.items, guessed.items);

        assert_eq!(fields(&read_next(list, settings(&[], cells), &named.memory())), fields(&guessed));
    }
}

#[test]
fn a_named_column_that_cannot_be_numbers_is_reported() {
    let remarks = |named: &str| {
        let settings = json!({"columns": {"price": ""}, "number_columns": [named]});
        let report = read_next("sku;name;stock;Version|1;Hill;4;1.250", settings, &FeedMemory::New).report;
        (report.notes.iter().filter(|note| note.contains("`number_columns`")).count(), report.warnings.len())
    };
    assert_eq!(["stock", "Rain", "sku", "Version"].map(remarks), [(0, 0), (1, 0), (1, 0), (0, 1)]);
}

#[test]
fn a_feed_keeps_its_export_until_the_setting_switches_it() {
    use ExportCells::{Numbers, Texts};

    let list = "sku;name;price;weight|A1;Cup;4,50;1,5";
    let today = read(list).report.reading.unwrap();
    let of_0_2_5 = ListReading { export_cells: None, ..today.clone() };
    let of_0_2_4 = ListReading { numbers: None, ..of_0_2_5.clone() };
    let mut read_again = LastList { reading: of_0_2_4.clone(), ..LastList::default() };
    read_again.complete(today);

    for (mut memory, kept, other) in [
        (FeedMemory::New, Numbers, Texts),
        (FeedMemory::Items, Texts, Numbers),
        (FeedMemory::Reading(of_0_2_4), Texts, Numbers),
        (FeedMemory::Reading(read_again.reading), Texts, Numbers),
        (FeedMemory::Reading(of_0_2_5), Numbers, Texts),
    ] {
        for (setting, expected) in [(None, kept), (None, kept), (Some(other), other), (None, other)] {
            memory = read_next(list, json!({"export_cells": setting}), &memory).memory();
            assert_eq!(memory.export_cells(), expected);
        }
    }
}

#[test]
fn limits_judge_the_unit_of_the_last_list_or_else_the_commonest() {
    let one = |unit: &str| JudgedUnit::One(unit.to_owned());
    for (heading, before, cells, expected) in [
        ("load", &[][..], &["2 kg", "0", "3kg", "500 g"][..], one("kg")),
        ("load", &[], &["2 kg", "500 g"], JudgedUnit::Undecided),
        ("load", &[], &["900", "800", "1.2k"], one("")),
        ("load", &["2 kg"], &["2 kg", "500 g", "600 g"], one("kg")),
        ("load", &["2 kg"], &["500 g", "600 g"], one("g")),
        ("stock", &[], &["12 pcs", "3", "2 kg", "3 weeks", "4 weeks", "5 weeks"], one("")),
    ] {
        let memory = if before.is_empty() { FeedMemory::New } else { column(heading, before, None).memory() };
        let numbers = column_after(heading, cells, None, &memory).report.reading.unwrap().numbers.unwrap();
        assert_eq!(numbers.0[heading].unit, expected, "{cells:?}");
    }
}

#[test]
fn a_number_before_a_unit_has_the_separator_of_its_column() {
    let read = column("load", &["1.250 kg", "2,5 kg"], None);
    let numbers = read.report.reading.unwrap().numbers.unwrap();
    assert_eq!(numbers.written_number("load", &read.items[0].fields["load"]), Some(1250.0));
}
