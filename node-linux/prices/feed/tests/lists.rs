//! Lists as people save them give the items of a clean list, or a message. They never give a wrong price.

// Helpers of tests may panic.

use std::io::Write as _;

use serde_json::{Value, json};
use symphony_feed::{Scope, check};
use symphony_model::item::Item;

use crate::{
    acme::{GERMAN, read, read_with},
    samples::zipped,
};

const CLEAN: &str = "sku,ean,name,price,currency,stock,warengruppe\n\
                     00123,4006381333931,Bürostuhl „Linus“,1299.50,EUR,12,Möbel\n\
                     00456,4012345678901,Tischlampe; weiß,19.90,EUR,0,Licht\n\
                     07890,,\"Regal 24\"\"\",249.00,EUR,1200,Möbel\n";

/// Returns the prices of a list with these cells, `-` for none, and `bad` for a bad row.
fn prices(cells: &[&str], settings: Value) -> Vec<String> {
    let rows: String = cells.iter().enumerate().map(|(row, cell)| format!("{row};Lamp;{cell}\n")).collect();
    let (_, items) = read_with(format!("sku;name;price\n{rows}"), settings);
    let price = |item: &Item| item.price().map_or("-".into(), |(_, it)| format!("{} {}", it.amount, it.currency));
    let of_row = |row: usize| items.iter().find(|item| item.fields["sku"] == row.to_string().as_str());
    (0..cells.len()).map(|row| of_row(row).map_or("bad".into(), price)).collect()
}

fn gzipped(content: &[u8]) -> Vec<u8> {
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(content).unwrap();
    gzip.finish().unwrap()
}

#[test]
fn columns_become_the_fields_of_an_automatically_read_site() {
    let (report, items) = read(CLEAN);
    assert_eq!((report.bad_rows, report.warnings), (0, vec![]));
    let fields = json!({
        "sku": "00123", "gtin": "4006381333931", "name": "Bürostuhl „Linus“", "availability": "in_stock", "stock": 12,
        "price": {"amount": "1299.50", "currency": "EUR"}, "warengruppe": "Möbel",
    });
    assert_eq!((json!(items[0].fields), &*items[0].title, &*items[0].site), (fields, "Bürostuhl „Linus“", "acme"));
    assert_eq!(items[1].fields["availability"], "out_of_stock");
    // Stored items would be new if this changed.
    assert_eq!(items[0].id, "fcb1dea5ada1201c0ff3bb3bf8d8e171");
}

#[test]
fn every_ordinary_variant_gives_the_items_of_the_clean_list() {
    let xlsx = include_bytes!("../../../readers/feed/tests/files/acme.xlsx");
    let utf16 =
        |mark: &str, bytes: fn(u16) -> [u8; 2]| format!("{mark}{GERMAN}").encode_utf16().flat_map(bytes).collect();
    let (headings, rows) = GERMAN.split_once('\n').unwrap();
    let with_headings = |headings: &str| format!("{headings};Warengruppe\n{rows}").into_bytes();
    let variants: Vec<(&str, Vec<u8>)> = vec![
        ("German", GERMAN.into()),
        ("tabs", GERMAN.replace(';', "\t").replace("\t weiß", "; weiß").into()),
        ("byte order mark", format!("\u{feff}{GERMAN}").into()),
        ("UTF-16", utf16("\u{feff}", u16::to_le_bytes)),
        ("UTF-16 with the high byte first", utf16("\u{feff}", u16::to_be_bytes)),
        ("Windows", encoding_rs::WINDOWS_1252.encode(&GERMAN.replace('\n', "\r\n")).0.into()),
        ("Mac", GERMAN.replace('\n', "\r").trim_end().into()),
        ("sep=", format!("sep=;\n{GERMAN}").into()),
        ("titles", format!("Price list, spring;;;;;\nPreis;netto\n\n{GERMAN}").into()),
        (
            "empty rows and columns",
            GERMAN.lines().flat_map(|line| [";", line, ";;\n\n;;;\n"]).collect::<String>().into(),
        ),
        ("separators at the end", format!("{headings}\n{}", rows.replace('\n', ";\n")).into()),
        ("totals", format!("{GERMAN};;Summe;1.568,40 €;1212;\nTotal;;;1.568,40;;\n;;;1.568,40;;\nStand: Mai\n").into()),
        ("repetitions", format!("{GERMAN}{GERMAN}").into()),
        (
            "line breaks",
            GERMAN.replace("; weiß", ";\r\nweiß").replace("Bezeichnung", "\"Artikel-\nBezeichnung\"").into(),
        ),
        ("spaces", GERMAN.replace(';', " ; ").replace(" ;  weiß", "; weiß").replace(" €", "\u{a0}€").into()),
        ("text as formula", GERMAN.replace("00123", "=\"00123\"").replace("00456", "'00456").into()),
        (
            "wide characters",
            GERMAN.replace("1.299,50 €", "１．２９９，５０ ＥＵＲ").replace("400638", "４００６３８").into(),
        ),
        ("pieces with decimals", GERMAN.replace(";12;", ";12,000;").replace(";0;", ";0,000;").into()),
        ("capitals", with_headings(" ARTIKEL NR ;Ean-Code;NAME;preis (netto);LAGERBESTAND")),
        ("French", with_headings("Référence;Code-barres;Désignation;Prix unitaire HT;Disponibilité")),
        ("Spanish", with_headings("Nº de artículo;Código de barras;Descripción;Precio;Existencias")),
        ("currency in the heading", GERMAN.replace(" €", "").replace("Preis", "Preis in €").into()),
        ("gzip", gzipped(GERMAN.as_bytes())),
        ("ZIP", zipped(&[("readme.txt", b"Hello"), ("__MACOSX/._a.csv", b"x"), ("in/a.CSV", GERMAN.as_bytes())])),
        ("XLSX", xlsx.into()),
        ("XLSX in ZIP", zipped(&[("a.xlsx", xlsx)])),
        ("XLS in gzip", gzipped(include_bytes!("../../../readers/feed/tests/files/acme.xls"))),
    ];
    let clean = read(CLEAN).1;
    for (name, content) in variants {
        let (report, items) = read(content);
        assert_eq!((&items, report.bad_rows, &report.warnings), (&clean, 0, &vec![]), "{name}: {report:#?}");
    }
}

#[test]
fn a_number_that_its_comma_may_have_split_is_not_stored() {
    for (rows, items) in [
        ("a,Lathe,1,150.00,7,|b,Drill,945.00,3,new|c,Press,2,990.00,2,", 1),
        ("a,Lathe,1,150.00,7,|c,Press,2,990.00,2,|b,Drill,945.00,3,new", 1),
        ("a,Lathe,1,150.00,7,|c,Press,2,990.00,2,", 0),
        ("a,Lathe,$1,150,7,|c,Press,$2,990,2,", 0),
        ("a,Saw,11,50,7,|b,Axe,4,90,2,", 0),
        ("a,Saw,11.50,70,new,|b,Axe,4.90,200,used,", 2),
        ("a,Saw,11,5,7,|b,Axe,4,95,2,", 0),
        ("a,Saw,11,150,new,|b,Axe,4,sold,used,", 2),
        // Rows may end early, so the length of a row shows nothing.
        ("a,Saw,12.50,3|b,Axe,13.50,4|c,Lathe,1,150.00,7", 2),
        ("a,Saw,12.50,3,|b,Axe,13.50,4,new|c,Rope,1,150.00,", 3),
    ] {
        let (report, _) = read(format!("sku,name,price,stock,note|{rows}").replace('|', "\n"));
        assert_eq!(report.items, items, "{rows}: {:?}", report.problems);
    }
}

#[test]
fn the_setting_tells_a_trailing_separator_from_a_split_number() {
    let list = "sku,name,price,stock\na,Saw,12,40,\nb,Axe,9,100,\nc,Lathe,1,150.00,7,\n";
    let read = |is_set: bool| read_with(list, json!({"trailing_separator": is_set})).0;
    let in_doubt = read(false);
    assert!(in_doubt.items == 0 && format!("{:?}", in_doubt.problems).contains("`trailing_separator = true`"));
    assert_eq!((read(true).items, read(true).problems.len()), (2, 1));
}

#[test]
fn only_a_last_row_with_a_gap_may_lack_the_separator_that_ends_many_others() {
    for (count, rest, items) in [(10, "all;;9.50;70", 11), (9, "all;;9.50;70", 1), (10, "z;Awl;9.50;70", 1)] {
        let rows = String::from_iter((0..count).map(|number| format!("a{number};Saw;1.50;7;\n")));
        assert_eq!(read(format!("sku;name;price;stock\n{rows}{rest}")).0.items, items, "{count} rows above {rest}");
        let (report, _) = read(format!("sku;name;price;stock\n{rows}{rest}\nb;Axe;2.50;3;"));
        assert_eq!(report.items, 1, "{count} rows around {rest}");
    }
}

#[test]
fn a_majority_of_rows_with_a_separator_in_the_price_is_not_taken_for_the_rule() {
    let rows =
        |count, rest: &str| String::from_iter((0..count).map(|number| format!("A{}{number},Saw,{rest}\n", rest.len())));
    for (wide, narrow, items) in [(8, "45,2", 2), (40, "45,", 2), (40, "45,2", 2)] {
        let (report, _) = read(format!("sku,name,price,stock\n{}{}", rows(wide, "11,50,"), rows(2, narrow)));
        assert_eq!(report.items, items, "{wide} rows beside {narrow}: {:?}", report.problems);
    }
}

#[test]
fn a_row_may_end_with_a_separator_only_if_all_rows_do() {
    for (rows, items, bad_rows) in [
        ("a;Saw;1.50;7;|b;Axe;2.50;3;|c;Awl;3.50;4;", 3, 0),
        ("a;Saw;1.50;7;|b;Axe;2.50;3;|c;Awl;3.50;4", 1, 2),
        ("a;Saw;1.50;7|b;Axe;2.50;3;|c;Awl;3.50;4;|d;Vice;4.50;5;", 1, 3),
        ("a;Saw;1.50;7|b;Axe;2.50;3|c;Awl;3;3.50;", 2, 1),
    ] {
        let (report, _) = read(format!("sku;name;price;stock|{rows}").replace('|', "\n"));
        assert_eq!((report.items, report.bad_rows), (items, bad_rows), "{rows}: {:?}", report.problems);
    }
}

#[test]
fn pieces_have_the_separators_of_the_prices_or_stay_text() {
    for (price, cell, stock) in [
        ("1,50", "12.000", json!(12_000)),
        ("1.50", "12.000", json!(12)),
        ("1,50", "12,500", json!("12,500")),
        ("1.50", "12,0", json!(12)),
        ("1", "12,500", json!(12_500)),
        ("1", "12,000", json!("12,000")),
    ] {
        let (_, items) = read(format!("sku;price;stock\n1;{price};{cell}\n"));
        assert_eq!(
            (&items[0].fields["stock"], &items[0].fields["availability"]),
            (&stock, &json!("in_stock")),
            "{cell}"
        );
    }
}

#[test]
fn the_column_decides_its_decimal_separator() {
    let euros = |cells| prices(cells, json!({"currency": "EUR"}));
    assert_eq!(euros(&["1,234", "5,50"]), ["1.234 EUR", "5.50 EUR"]);
    assert_eq!(
        euros(&["1,234", "5.50", "1'000.5", "1,00,000"]),
        ["1234.00 EUR", "5.50 EUR", "1000.50 EUR", "100000.00 EUR"]
    );
    assert_eq!(euros(&["1,234", "17"]), ["bad", "17.00 EUR"]);
    assert_eq!(euros(&["1,234", "5,50", "6,50", "7.50"]), ["bad", "5.50 EUR", "6.50 EUR", "7.50 EUR"]);
    assert_eq!(euros(&["5,50", "7.50"]), ["5.50 EUR", "7.50 EUR"]);
    assert_eq!(prices(&["1,234", "5,50"], json!({"decimal": "."})), ["1234.00 XXX", "bad"]);
    let refusal = read("sku;price\na;1,234\n").0.refusal.unwrap();
    assert!(["row 2", "column B", "`decimal`"].iter().all(|part| refusal.contains(part)), "{refusal}");
}

#[test]
fn only_a_plain_amount_is_a_price() {
    for cell in [
        "-5",
        "(5)",
        "5-",
        "ab 5",
        "5-7",
        "5 %",
        "2 for 5",
        "1.2.3",
        "12. Mai",
        "2026-05-12",
        "1E3",
        "1.23E+03",
        "#N/A",
        "###",
        "1 2",
    ] {
        assert_eq!(prices(&["1", cell], json!({}))[1], "bad", "{cell}");
    }
    assert_eq!(prices(&["", "0,00", "auf Anfrage", "-", "n/a"], json!({})), ["-"; 5]);
    assert_eq!(prices(&["1.29950E+03", "1,99e1", "1,990e1"], json!({})), ["1299.50 XXX", "bad", "19.90 XXX"]);
}

#[test]
fn a_currency_comes_from_the_cell_before_the_settings() {
    let cells = ["$5", "5 CHF", "EUR5", "US$ 5", "5"];
    assert_eq!(
        prices(&cells, json!({"currency": "CAD"})),
        ["5.00 CAD", "5.00 CHF", "5.00 EUR", "5.00 USD", "5.00 CAD"]
    );
    let (report, items) = read("sku;price;currency\na;5 €;USD\nb;5;pieces\nc;5;\nd;$5;\n");
    assert_eq!((report.bad_rows, items[0].fields["price"]["currency"].as_str()), (2, Some("XXX")));
    assert!(report.warnings[0].contains("`currency` (2 rows, first row 4)"), "{report:?}");
}

#[test]
fn a_bad_row_is_named_and_the_others_are_kept() {
    let list = "Spring\n\nsku,ean,name,price\na,,\"Lamp,\nwhite\",1\n\n4.00638E+12,,Desk,2\nc,,Desk 1,5,2\n,,Chair,3\n\
                d,,Shelf,4\nd,,Shelf,5\n";
    let (report, items) = read(list);
    let problems: Vec<_> = report.problems.iter().map(ToString::to_string).collect();
    let starts = [
        "row 6, column A (\"sku\"): \"4.00638E+12\" has lost",
        "row 7: it has 5 cells",
        "row 8, column A",
        "row 9",
        "row 10",
    ];
    assert!(
        problems.len() == 5 && problems.iter().zip(starts).all(|(it, start)| it.starts_with(start)),
        "{problems:#?}"
    );
    assert_eq!(items.iter().map(|item| &item.title).collect::<Vec<_>>(), ["Lamp, white"]);
    assert_eq!(read_with(list, json!({"key": ["sku", "price"]})).0.items, 4);
}

#[test]
fn an_item_in_a_bad_row_is_not_missing() {
    let checked = |list: &str| {
        let settings = serde_json::from_value(json!({"name": "acme", "path": "*"})).unwrap();
        check(crate::APPLICATION, list.to_owned().into(), &settings, Scope::Whole).1.unwrap()
    };
    let id = &read(CLEAN).1[0].id;
    assert!(checked(&CLEAN.replace("1299.50", "soon")).mentions(id));
    let mut damaged = checked(&CLEAN.replace("00123", "1.23E+11"));
    assert!(!damaged.mentions(id) && !damaged.take_sample().keyless.is_empty());
    assert!(checked(CLEAN).take_sample().keyless.is_empty());
}

#[test]
fn a_list_that_is_not_understood_is_refused_with_the_remedy() {
    let xlsx = include_bytes!("../../../readers/feed/tests/files/acme.xlsx");
    let two = zipped(&[("a.csv", CLEAN.as_bytes()), ("b.csv", b"")]);
    let cases: [(Vec<u8>, &str, Value); 8] = [
        ("sku;netto;brutto\na;1;2\n".into(), "`columns.price`", json!({"columns": {"price": "Netto"}})),
        ("Kode;Bei\na;1\n".into(), "\"Kode\", \"Bei\"", json!({"columns": {"price": "bei", "sku": "kode"}})),
        (two, "`file`", json!({"file": "a.csv"})),
        (format!("sku;price{}\n", ";x".repeat(300)).into(), "256 columns", Value::Null),
        (format!("sku;price\na;1\n{}", "x".repeat(2 << 20)).into(), "1 MiB", Value::Null),
        (xlsx[..xlsx.len() / 2].into(), "damaged", Value::Null),
        (gzipped(CLEAN.as_bytes()).split_last_chunk::<6>().unwrap().0.into(), "damaged", Value::Null),
        (Vec::new(), "empty", Value::Null),
    ];
    for (content, remedy, settings) in cases {
        let report = read(content.clone()).0;
        assert!(report.refusal.as_ref().is_some_and(|refusal| refusal.contains(remedy)), "{remedy}: {report:?}");
        assert!(settings.is_null() || read_with(content, settings).0.items > 0, "{remedy}");
    }
    assert!(read_with(xlsx, json!({"sheet": "Prices"})).0.refusal.unwrap().contains("\"Preise\""));
}

#[test]
fn a_list_that_unpacks_beyond_the_limit_is_refused() {
    let bomb = gzipped(&vec![b'\n'; 1 << 20]).repeat(17);
    let (report, _) =
        check(crate::APPLICATION, bomb.into(), &symphony_model::feed::FeedSettings::default(), Scope::Glance);
    assert!(report.refusal.unwrap().contains("16 MiB"));
}
