//! Each format gives the prices that its reader sees, and a format that is not read is named.

// Helpers of tests may panic.

use symphony_feed::{Scope, is_list};
use symphony_model::{feed::FeedSettings, item::Item};

use crate::samples::{compound, excel_xml, ods, read, read_with, records, sheet, texts, xls, xlsx, zipped};

const GOOGLE: &str = include_str!("../../../readers/feed/tests/files/google.xml");
const BMECAT: &str = include_str!("../../../readers/feed/tests/files/bmecat.xml");

/// Returns the article number and the price of each item.
fn prices(items: &[Item]) -> String {
    let price = |item: &Item| item.price().map_or("-".into(), |(_, it)| format!("{} {}", it.amount, it.currency));
    let all = items.iter().map(|item| format!("{} {}", item.fields["sku"].as_str().unwrap(), price(item)));
    all.collect::<Vec<_>>().join(", ")
}

/// Returns the prices of a list that has no fault.
fn clean(content: impl Into<Vec<u8>>) -> String {
    let (report, items) = read(content);
    assert!(report.refusal.is_none() && report.bad_rows == 0 && report.warnings.is_empty(), "{report:#?}");
    prices(&items)
}

fn refusal(content: impl Into<Vec<u8>>) -> String {
    let (report, _) = read(content);
    report.refusal.clone().unwrap_or_else(|| panic!("{report:#?}"))
}

#[test]
fn every_kind_of_workbook_gives_the_prices_that_it_shows() {
    let files: [(&str, &[u8]); 5] = [
        ("XLSX", include_bytes!("../../../readers/feed/tests/files/styled.xlsx")),
        ("XLS", include_bytes!("../../../readers/feed/tests/files/styled.xls")),
        ("ODS", include_bytes!("../../../readers/feed/tests/files/styled.ods")),
        ("XML", include_bytes!("../../../readers/feed/tests/files/excel.xml")),
        ("HTML", include_bytes!("../../../readers/feed/tests/files/styled.html")),
    ];
    for (name, content) in files {
        let (report, items) = read(content);
        // S1 is rounded, S2 has a struck-out part, S3 is struck out, S5 is merged, S6 is hidden, and S7 is computed.
        let shown = "S1 16.59 EUR, S2 150.00 EUR, S4 7.50 EUR, S5 7.50 EUR, S6 3.00 EUR, S7 15.00 EUR";
        assert_eq!((prices(&items).as_str(), report.bad_rows), (shown, 1), "{name}: {report:#?}");
    }
}

#[test]
fn workbooks_agree_on_dates_long_texts_and_computed_texts() {
    let xlsx = read(include_bytes!("../../../readers/feed/tests/files/styled.xlsx")).1;
    assert_eq!(xlsx[0].fields["since"], "2026-05-12");
    assert_eq!(xlsx[0].fields["note"], "ж".repeat(4500) + "z");
    assert_eq!((&xlsx[5].fields["note"], &*xlsx[5].title), (&"ab".into(), "Flask"));
    // LibreOffice has saved 0 for the computed text of the last item.
    assert_eq!(read(include_bytes!("../../../readers/feed/tests/files/styled.xls")).1[..5], xlsx[..5]);
    assert_eq!(read(include_bytes!("../../../readers/feed/tests/files/styled.ods")).1, xlsx);
}

#[test]
fn a_formula_without_a_result_makes_a_bad_row() {
    let in_xlsx = |cell: &str| {
        xlsx(&sheet(&format!("<row><c><v>1</v></c><c><v>2</v></c></row><row><c><v>3</v></c>{cell}</row>")), b"", b"")
    };
    let number = |number: u8| format!(r#"<table-cell value-type="float" value="{number}"/>"#);
    let [one, two, three] = [1, 2, 3].map(number);
    let files = [
        in_xlsx("<c><f>B2*2</f></c>"),
        in_xlsx("<c><f>B2*2</f><v/></c>"),
        in_xlsx("<c><f>B2*2</f><v>0</v></c>"),
        ods(&format!(r#"<table-row>{one}{two}</table-row><table-row>{three}<table-cell formula="B2"/></table-row>"#)),
    ];
    for content in files {
        let (report, items) = read(content);
        assert_eq!(prices(&items), "1 2.00 EUR");
        assert!(report.problems[0].text.contains("formula"), "{report:?}");
    }
}

#[test]
fn a_number_format_decides_the_places_of_a_price() {
    for (code, value, price) in [
        ("0.00", "1.005", "1.01"),
        ("#,##0.000;-#,##0.0", "1.23456", "1.235"),
        ("0.0#", "9.999", "10.00"),
        ("General", "1.23456", "1.23456"),
        ("0.00", "0.004", "0.004"),
        ("Standard", "12.5", "12.50"),
        ("s 0.00", "12.499", "12.50"),
        ("0.0,", "1234.56", "1234.56"),
        ("[Red]0.00&quot; each&quot;", "2.499", "2.50"),
    ] {
        let styles = format!(r#"<numFmts><numFmt numFmtId="200" formatCode="{code}"/></numFmts>"#)
            + r#"<cellXfs><xf/><xf numFmtId="200"/></cellXfs>"#;
        let rows = sheet(&format!(r#"<row><c><v>7</v></c><c s="1"><v>{value}</v></c></row>"#));
        assert_eq!(prices(&read(xlsx(&rows, b"", styles.as_bytes())).1), format!("7 {price} EUR"), "{code}");
    }
}

#[test]
fn raised_digits_do_not_continue_a_price() {
    let table = "<table><tr><td>SKU<td>Price EUR<tr><td>a<td>12<sup>99</sup><tr><td>m<sup>2</sup><td>5</table>";
    let (report, items) = read(table);
    assert_eq!((prices(&items).as_str(), report.bad_rows), ("m2 5.00 EUR", 1));
}

#[test]
fn a_workbook_of_excel_95_has_a_code_page_and_cells_in_any_order() {
    let label = |row: u8, column: u8, text: &[u8]| {
        [&[row, 0, column, 0, 0, 0, u8::try_from(text.len()).unwrap(), 0], text].concat()
    };
    let cells = [label(0, 0, b"SKU"), label(0, 1, b"Price EUR")];
    let mut cells: Vec<_> = cells.iter().map(|cell| (0x204, &cell[..])).collect();
    // A formula in A2, and the text that it gives.
    cells.extend([(0x06, &[1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff][..]), (0x207, b"\x03\x00\xc6-1")]);
    // 1250, to be divided by 100.
    cells.push((0x27e, &[1, 0, 1, 0, 0, 0, 0x8b, 0x13, 0, 0]));
    assert_eq!(clean(xls(&records(0x500, &[(0x42, &1251_u16.to_le_bytes())], &cells))), "Ж-1 12.50 EUR");
}

#[test]
fn feeds_for_google_give_the_price_of_the_product() {
    let atom = GOOGLE
        .replace("rss", "feed")
        .replace("<channel>", "")
        .replace("</channel>", "")
        .replace("<item>", r#"<entry><id>urn:1</id><link href="https://acme.example/a"/>"#)
        .replace("</item>", "</entry>");
    let declared = GOOGLE.replace("UTF-8", "macintosh");
    let forms: [Vec<u8>; 5] = [
        GOOGLE.into(),
        atom.clone().into(),
        encoding_rs::MACINTOSH.encode(&declared).0.into(),
        declared.clone().into(),
        GOOGLE.replace("&amp;", "&").replace('ä', "&auml;").replace('ü', "&#252;").into(),
    ];
    for content in forms {
        assert_eq!(read(content.clone()).1[0].title, "Säge & Bügel");
        assert_eq!(clean(content), "A1 12.50 EUR, A2 1299.00 EUR");
    }
    assert_eq!(read(atom).1[0].url, "https://acme.example/a");
}

#[test]
fn a_feed_for_yandex_gives_its_offers() {
    let yandex = include_str!("../../../readers/feed/tests/files/yandex.xml");
    assert_eq!(clean(yandex), "A1 1.125 RUB, A2 990.00 RUB");
    assert_eq!(read(yandex).1[1].fields["availability"], "out_of_stock");
}

#[test]
fn bmecat_gives_the_customers_price_for_the_smallest_order() {
    for content in [BMECAT.to_owned(), BMECAT.replace("ARTICLE", "PRODUCT").replace("_AID", "_PID")] {
        assert_eq!(prices(&read(content).1), "A1 0.125 EUR, A2 8.00 CHF");
    }
    let (report, items) = read(BMECAT.replace(">1000<", ">100<"));
    assert_eq!((prices(&items).as_str(), report.bad_rows), ("A2 8.00 CHF", 1));
}

#[test]
fn the_products_of_any_xml_are_found() {
    let shapes = [
        "<product><sku>$K</sku><price>$P EUR</price></product>",
        r#"<p sku="$K" price="$P" currency="EUR"/>"#,
        r#"<x><sku>$K</sku><price currency="EUR">$P</price></x>"#,
        "<x><price><amount>$P</amount><currency>EUR</currency></price><details><sku>$K</sku></details></x>",
        r#"<row><field name="sku">$K</field><field name="price">$P EUR</field><field name="x">1</field></row>"#,
        r#"<group name="G" id="1"><x sku="$K" price="$P EUR">Name</x></group>"#,
        "<x><sku>$K</sku><price>$P EUR</price></x><shipping><name>Parcel</name><price>5 EUR</price></shipping>",
        "<x><head><sku>$K</sku></head><offer><price>$P</price><currency>EUR</currency></offer></x>",
        r#"<x><sku>$K</sku><price type="decimal">$P EUR</price></x>"#,
        "<price><sku>$K</sku><netPrice>$P EUR</netPrice></price>",
        "<group><name>G</name><x><sku>$K</sku><price>$P EUR</price><maker><name>M</name><id>1</id></maker></x></group>",
        "<product><name>N</name><price>9 EUR</price><variants><v><sku>$K</sku><price>$P EUR</price></v></variants></product>",
        "<x><sku>$K</sku><price>$P EUR</price><parts><x><sku>Z</sku><price>9</price></x><x><sku>Y</sku></x></parts></x>",
        "<x><sku>$K</sku><price>$P EUR</price><tag>a</tag><tag>b</tag><description><p>A</p><p>B</p></description></x>",
    ];
    for shape in shapes {
        let product = |key, price| shape.replace("$K", key).replace("$P", price);
        let list = format!("<list>{}{}</list>", product("a", "1.50"), product("b", "2.50"));
        assert_eq!(clean(list), "a 1.50 EUR, b 2.50 EUR", "{shape}");
    }
    let single =
        "<shop><name>S</name><currency>EUR</currency><product><sku>a</sku><price>1.50</price></product></shop>";
    assert_eq!(clean(single), "a 1.50 EUR");
}

#[test]
fn products_with_and_without_variants_are_all_read() {
    let list = "<list><product><sku>a</sku><price>1 EUR</price></product>\
                <product><name>Shirt</name><price>2.50 EUR</price><sale_price>2 EUR</sale_price>\
                <variant><sku>s</sku></variant><variant><sku>l</sku><price>3 EUR</price></variant></product></list>";
    assert_eq!(clean(list), "a 1.00 EUR, s 2.00 EUR, l 3.00 EUR");
    assert_eq!(read(list).1[2].title, "Shirt");
}

#[test]
fn several_prices_of_a_product_are_columns_to_choose_from() {
    let list = r#"<l><x><sku>a</sku><price type="a">1 EUR</price><price type="b">2 EUR</price></x></l>"#;
    let settings = serde_json::json!({"name": "acme", "path": "*", "columns": {"price": "price b"}});
    let (_, items) = read_with(list.into(), &serde_json::from_value(settings).unwrap(), Scope::Whole);
    assert_eq!(prices(&items), "a 2.00 EUR");
}

#[test]
fn the_setting_sheet_names_the_element_of_a_product() {
    let list = "<l><new><sku>a</sku><price>1 EUR</price></new><used><sku>b</sku><price>2 EUR</price></used></l>";
    let with = |name: &str| {
        read_with(list.into(), &FeedSettings { sheet: Some(name.into()), ..FeedSettings::default() }, Scope::Whole)
    };
    assert_eq!(clean(list), "a 1.00 EUR, b 2.00 EUR");
    assert_eq!(prices(&with("used").1), "b 2.00 EUR");
    assert!(with("old").0.refusal.unwrap().contains("\"used\""));
}

#[test]
fn no_entity_of_a_document_type_is_resolved() {
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../readers/feed/tests/files/google.xml");
    let list = format!(
        r#"<!DOCTYPE l [<!ENTITY outer SYSTEM "file://{file}"><!ENTITY inner "text">]>
           <l><x><sku>a</sku><name>&outer; &inner;</name><price>1 EUR</price></x></l>"#
    );
    assert_eq!(read(list).1[0].title, "&outer; &inner;");
}

#[test]
fn a_file_that_is_cut_off_is_refused() {
    let html = include_str!("../../../readers/feed/tests/files/styled.html");
    for (content, end) in [(GOOGLE, "99.00"), (GOOGLE, "</channel>"), (BMECAT, "0.8"), (html, "5,00")] {
        assert!(refusal(content.split(end).next().unwrap()).contains("cut off"), "{end}");
    }
}

#[test]
fn a_format_that_is_not_read_is_named() {
    let office = |part| zipped(&[("[Content_Types].xml", b""), (part, b"")]);
    let files: [(Vec<u8>, &str); 10] = [
        ("%PDF-1.7\n".into(), "PDF"),
        ("{\n \"a\": {\"price\": 1}\n}".into(), "JSON"),
        (b"7z\xbc\xaf\x27\x1c".into(), "7-Zip"),
        (office("xl/workbook.bin"), "XLSB"),
        (office("word/document.xml"), "Word"),
        (zipped(&[("mimetype", b""), ("content.xml", b"<text/>")]), "OpenDocument text"),
        (zipped(&[("a.zip", &zipped(&[("a.csv", b"")]))]), "archive within"),
        (compound("EncryptedPackage", b""), "password"),
        (xls(&records(0x600, &[(0x2f, b"")], &[])), "password"),
        ("<!DOCTYPE html><html><form>Log in</form></html>".into(), "web page without a table"),
    ];
    for (content, name) in files {
        assert!(refusal(content).contains(name), "{name}");
    }
}

#[test]
fn text_under_any_ending_is_a_list_but_a_saved_page_is_not() {
    let (text, page) = (&b"sku;price\na;1\n"[..], &b"<!DOCTYPE html><html><table>"[..]);
    assert!(is_list("a.dat", text) && is_list("prices", text) && is_list("a.php", GOOGLE.as_bytes()));
    assert!(is_list("a.xls", page) && !is_list("a.txt", page) && !is_list("a.php", b"<div>1</div>"));
    assert!(!is_list("part", b"<article><span>1</span></article>") && is_list("a.txt", b"<list><x/></list>"));
    assert!(!is_list("a.html", text) && !is_list("answer", b"{\"price\": 1}"));
}

#[test]
fn a_stray_quotation_mark_makes_only_its_own_row_bad() {
    for (stray, next) in
        [("\"Hose", "Tap"), ("\"Hose", "Nipple 3/4\" brass"), ("\"Hose", "\"Tap\""), ("\"Hose 1/2\"\"", "\"Tap; red\"")]
    {
        let (report, items) = read(format!("sku;name;price EUR\na;{stray};20,00\nb;{next};3,00\nc;Cap;4,00\n"));
        assert_eq!(prices(&items), "b 3.00 EUR, c 4.00 EUR", "{stray} {next}");
        let [problem] = &report.problems[..] else { panic!("{report:?}") };
        assert!(problem.row == 2 && problem.text.contains("quotation mark"), "{problem:?}");
    }
}

#[test]
fn a_row_does_not_get_the_price_of_a_later_row_with_an_inch_mark() {
    for rows in [
        "a;\"Hose;20.00\nb;Nipple 3/4\";3.00",
        "a;\"Hose;200\nb;Pipe 2\";300",
        "a;\"Hose;on request\nb;Nipple 3/4\";3.00",
        "Garden\na;\"Hose;\nb;Tap;2.00\nc;Nipple 3/4\";3.00",
        "a;\";20.00\nb;\";3.00",
    ] {
        for separator in [";", ","] {
            let (report, items) = read(format!("sku;name;price EUR\n{rows}\nz;Cap;4.00\n").replace(';', separator));
            assert_eq!((prices(&items).as_str(), report.bad_rows), ("z 4.00 EUR", 1), "{rows}");
        }
    }
}

#[test]
fn a_cell_whose_lines_look_like_rows_stays_one_cell() {
    for name in [
        "Hose; green\n25 m; with reel",
        "Set;12.50\r\n102;reel",
        "Hose; red\n25; size 3",
        "38;39\n40;41",
        "Hose;2.50\ngreen;",
    ] {
        for separator in [";", ",", "\t"] {
            let list = format!("sku;name;price EUR\n101;\"{name}\";19.50\n103;Mug;2.50\n").replace(';', separator);
            assert_eq!(clean(list), "101 19.50 EUR, 103 2.50 EUR");
        }
    }
}

#[test]
fn of_a_cell_that_is_written_twice_the_last_value_counts() {
    let sheet = br#"<sheetData><row r="1"><c r="A1"><v>1</v></c><c r="C1"><v>2</v></c></row>
        <row r="1"><c r="A1"><v>3</v></c><c r="C1"/></row></sheetData><mergeCell ref="A1:B1"/>"#;
    assert_eq!(texts(&xlsx(sheet, b"", b"")), "3");

    let rows = r#"<Row><Cell><Data>1</Data></Cell><Cell><Data>2</Data></Cell></Row>
        <Row Index="1"><Cell><Data>3</Data></Cell><Cell/></Row>"#;
    assert_eq!(texts(&excel_xml("", rows)), "3");
}

#[test]
fn quotation_marks_within_a_cell_are_kept() {
    for (cell, name) in [
        (r#""Screen 24"" black""#, r#"Screen 24" black"#),
        (r#""Screen 24\" black""#, r#"Screen 24" black"#),
        (r#""Screen 24\", black""#, r#"Screen 24", black"#),
        (r#""Screen 24\"""#, r#"Screen 24""#),
        (r#""Screen 24" black""#, r#"Screen 24" black"#),
        (r#""Disk C:\""#, r"Disk C:\"),
        ("\"Lamp, big\nwhite, 40 W\"", "Lamp, big white, 40 W"),
    ] {
        let (report, items) = read(format!("sku,name,price EUR\n\"a\",{cell},\"1.50\"\n\"b\",\"Cable\",\"4.00\"\n"));
        assert_eq!((prices(&items).as_str(), &*items[0].title), ("a 1.50 EUR, b 4.00 EUR", name), "{report:?}");
    }
}

#[test]
fn rows_may_be_counted_from_zero() {
    let sheet = br#"<sheetData><row r="0"><c><v>1</v></c><c><v>2</v></c></row></sheetData>"#;
    assert_eq!(read(xlsx(sheet, b"", b"")).0.first_rows[0].cells, ["1", "2"]);
}
