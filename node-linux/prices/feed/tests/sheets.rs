//! No sheet, merged cell or hidden column of a workbook loses or changes a price without a word.

// Helpers of tests may panic.

use symphony_model::item::Item;

use crate::samples::{read, zipped};

const GOODS: &str = "SKU;Name;Price EUR|A1;Axe;31.00|A2;Adze;44.00";

/// Returns a workbook. Each sheet has a name, rows that `|` separates, and XML before and after them.
fn workbook(sheets: &[(&str, &str, [&str; 2])]) -> Vec<u8> {
    let (mut entries, mut links, mut parts) = (String::new(), String::new(), Vec::new());
    for (number, (name, rows, [before, after])) in sheets.iter().enumerate() {
        let row = |row: &str| {
            let cells: Vec<_> = row.split(';').map(|text| format!(r#"<c t="str"><v>{text}</v></c>"#)).collect();
            format!("<row>{}</row>", cells.concat())
        };
        let rows: String = rows.split('|').map(row).collect();
        entries += &format!(r#"<sheet name="{name}" r:id="r{number}"/>"#);
        links += &format!(r#"<Relationship Id="r{number}" Type="/worksheet" Target="{number}.xml"/>"#);
        let sheet = format!("<worksheet>{before}<sheetData>{rows}</sheetData>{after}</worksheet>");
        parts.push((format!("xl/{number}.xml"), sheet));
    }
    parts.push(("[Content_Types].xml".into(), "<Types/>".into()));
    parts.push(("xl/workbook.xml".into(), format!("<workbook>{entries}</workbook>")));
    parts.push(("xl/_rels/workbook.xml.rels".into(), format!("<Relationships>{links}</Relationships>")));
    zipped(&parts.iter().map(|(name, text)| (name.as_str(), text.as_bytes())).collect::<Vec<_>>())
}

fn prices(items: &[Item]) -> Vec<String> {
    items.iter().filter_map(|item| Some(item.price()?.1.amount)).collect()
}

#[test]
fn a_small_sheet_beside_the_goods_is_left_out_by_name() {
    for (name, rows) in
        [("Versand", "Code;Preis|DE;6,90"), ("More", "Name;Price|Parcel;6.90"), ("Z", "Zone;Kosten|DE;6")]
    {
        let (report, items) = read(workbook(&[(name, rows, [""; 2]), ("Goods", GOODS, [""; 2])]));
        assert_eq!(prices(&items), ["31.00", "44.00"], "{report:?}");
        assert!(report.warnings[0].contains(name) && report.reading.unwrap().other_sheets == [name]);
    }
}

#[test]
fn a_cover_causes_no_warning() {
    let (report, items) = read(workbook(&[("Cover", "Price list|Customer;123", [""; 2]), ("Goods", GOODS, [""; 2])]));
    assert_eq!((items.len(), report.warnings), (2, vec![]));
}

#[test]
fn a_workbook_whose_goods_may_be_on_another_sheet_is_refused() {
    for (first, second) in [(GOODS, GOODS), ("Koodi;Hinta|A1;31.00|A2;44.00", "Name;Price|Parcel;6.90")] {
        let refusal = read(workbook(&[("One", first, [""; 2]), ("Two", second, [""; 2])])).0.refusal.unwrap();
        assert!(refusal.contains(r#"`sheet` to one of "One", "Two""#), "{refusal}");
    }
}

#[test]
fn merged_cells_hold_for_each_of_their_rows() {
    let rows = "SKU;Name;Length;Price EUR|H1;Hose;10 m;14.00|;;20 m;25.00|T1;Tap;;3.00|;chrome;;";
    let merged = ["A2:A3", "B2:B3", "A4:A5", "D4:D5"].map(|cells| format!(r#"<mergeCell ref="{cells}"/>"#)).concat();
    let (report, items) = read(workbook(&[("A", rows, ["", &format!("<mergeCells>{merged}</mergeCells>")])]));
    assert_eq!((prices(&items).join(" "), report.bad_rows), ("14.00 25.00 3.00".into(), 0), "{report:?}");
}

#[test]
fn a_hidden_column_gives_way_and_is_named() {
    let hidden = r#"<cols><col min="2" max="2" hidden="1"/></cols>"#;
    for (rows, price) in
        [("SKU;Your price;List price|a;8.00 €;10.00 €", "10.00"), ("SKU;Price;Name|a;8.00 €;Axe", "8.00")]
    {
        let (report, items) = read(workbook(&[("A", rows, [hidden, ""])]));
        assert!(prices(&items) == [price] && report.warnings[0].contains("hidden"), "{report:?}");
    }
}

#[test]
fn another_sheet_tells_the_separator_of_a_sheet_that_shows_none() {
    let sheets = [("Oils", "SKU;Name;Weight|A1;Oil;1.250", [""; 2]), ("Ropes", "SKU;Name;Length|B1;Rope;4,5", [""; 2])];
    let settings = serde_json::json!({"name": "acme", "sheet": "*", "columns": {"price": ""}});
    let settings = serde_json::from_value(settings).unwrap();
    let (report, _) =
        symphony_feed::check(crate::APPLICATION, workbook(&sheets).into(), &settings, symphony_feed::Scope::Whole);
    assert_eq!(report.reading.unwrap().numbers.unwrap().number("weight", &"1.250".into()), Some(1250.0));
}
