//! Generated tables have the same cells for our readers as for the crates `csv` and `calamine`.
//!
//! `csv` and `rust_xlsxwriter` write the files of their formats. XLS and OpenDocument are written here, by their
//! specifications. `PROPTEST_CASES=10000` tries more tables, and `PROPTEST_RNG_SEED=2` tries others.

// Helpers of tests may panic.

use std::io::Cursor;

use calamine::{Ods, Reader, Xls, Xlsx};
use csv::{QuoteStyle, Terminator};
use proptest::{collection::vec, prelude::*, sample::select, test_runner::RngSeed};
use symphony_feed::{CellTexts, cell_texts};

use crate::samples::{cell_record, only_sheet, records, xls, zipped};

/// The pieces of texts. Most of them mean something in one of the formats.
const PIECES: &[&str] = &[
    "Hose", "25", "19.50", "3/4", " ", ",", ", ", ";", "\t", "|", "\"", "\\", "\n", "\n", "\r\n", "<b>", "&amp;", "ä",
    "ж", "😀",
];

const SEPARATORS: &[(u8, &str)] = &[(b',', "commas"), (b';', "semicolons"), (b'\t', "tabs"), (b'|', "vertical bars")];

#[derive(Clone, Debug)]
enum Value {
    Text(String),
    Number(f64),
    Hundredths(i32),
    Bool(bool),
}

/// A value that a program puts into a cell. A later one may replace it.
#[derive(Clone, Debug)]
struct Entry {
    row: u16,
    column: u16,
    value: Value,
}

proptest! {
    #![proptest_config(config(400))]

    #[test]
    fn csv_has_the_cells_of_the_crate_csv(
        rows in (2..5_usize).prop_flat_map(|width| vec(vec(text(), width), 1..12)),
        (separator, name) in select(SEPARATORS),
        quotes in select(&[QuoteStyle::Necessary, QuoteStyle::Always, QuoteStyle::NonNumeric][..]),
        end in select(&[Terminator::CRLF, Terminator::Any(b'\n')][..]),
    ) {
        let file = write_csv(&rows, separator, quotes, end);
        let expected = read_with_csv(&file, separator);
        prop_assert_eq!(&cell_texts(file.into())?[&format!("text with {name}, UTF-8")], &Ok(expected));
    }
}

proptest! {
    #![proptest_config(config(30))]

    #[test]
    fn xlsx_has_the_cells_of_calamine(entries in entries()) {
        let file = write_xlsx(&entries);
        prop_assert_eq!(only_sheet(&file), read_with_calamine::<Xlsx<_>>(file));
    }

    #[test]
    fn xls_has_the_cells_of_calamine(entries in entries()) {
        let file = write_xls(&entries);
        prop_assert_eq!(only_sheet(&file), read_with_calamine::<Xls<_>>(file));
    }

    #[test]
    fn ods_has_the_cells_of_calamine(rows in vec((vec((value(), 1..4_u8), 1..6), 1..4_u8), 1..10)) {
        let file = write_ods(&rows);
        prop_assert_eq!(only_sheet(&file), read_with_calamine::<Ods<_>>(file));
    }
}

fn config(cases: u32) -> ProptestConfig {
    ProptestConfig { cases, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() }
}

fn text() -> impl Strategy<Value = String> {
    vec(select(PIECES), 0..8).prop_map(|pieces| pieces.concat())
}

fn value() -> impl Strategy<Value = Value> {
    prop_oneof![
        3 => text().prop_map(Value::Text),
        1 => any::<i32>().prop_map(|number| Value::Number(f64::from(number) / 10_000.0)),
        1 => (-1000..1_000_000).prop_map(Value::Hundredths),
        1 => any::<bool>().prop_map(Value::Bool),
    ]
}

fn entries() -> impl Strategy<Value = Vec<Entry>> {
    let column = prop_oneof![9 => 0..4_u16, 1 => 0..256_u16];
    vec((0..30_u16, column, value()).prop_map(|(row, column, value)| Entry { row, column, value }), 1..150)
}

fn write_csv(rows: &[Vec<String>], separator: u8, quotes: QuoteStyle, end: Terminator) -> Vec<u8> {
    let mut writer =
        csv::WriterBuilder::new().delimiter(separator).quote_style(quotes).terminator(end).from_writer(Vec::new());
    writer.write_record(rows[0].iter().map(|_| "Heading")).unwrap();
    for row in rows {
        writer.write_record(row).unwrap();
    }
    writer.into_inner().unwrap()
}

fn write_xlsx(entries: &[Entry]) -> Vec<u8> {
    let mut workbook = rust_xlsxwriter::Workbook::new();
    let sheet = workbook.add_worksheet();
    for Entry { row, column, value } in entries.iter().cloned() {
        let written = match value {
            Value::Text(text) => sheet.write(row.into(), column, text),
            Value::Number(number) => sheet.write(row.into(), column, number),
            Value::Hundredths(number) => sheet.write(row.into(), column, f64::from(number) / 100.0),
            Value::Bool(value) => sheet.write(row.into(), column, value),
        };
        written.unwrap();
    }
    workbook.save_to_buffer().unwrap()
}

/// Writes a record for each entry, in their order. Every other column has shared texts.
fn write_xls(entries: &[Entry]) -> Vec<u8> {
    let mut shared = Vec::new();
    let mut cells = Vec::new();
    for Entry { row, column, value } in entries {
        let (kind, data): (u16, Vec<u8>) = match value {
            Value::Text(text) if column % 2 == 0 && !text.is_empty() => {
                shared.push(xls_text(text));
                (0xfd, u32::try_from(shared.len() - 1).unwrap().to_le_bytes().into())
            }
            Value::Text(text) => (0x204, xls_text(text)),
            Value::Number(number) => (0x203, number.to_le_bytes().into()),
            Value::Hundredths(number) => (0x27e, ((number << 2) | 0b11).to_le_bytes().into()),
            Value::Bool(value) => (0x205, [u8::from(*value), 0].into()),
        };
        cells.push((kind, cell_record(*row, *column, &data)));
    }

    let counts = u32::try_from(shared.len()).unwrap().to_le_bytes().repeat(2);
    let cells: Vec<_> = cells.iter().map(|(kind, data)| (*kind, &data[..])).collect();
    xls(&records(0x600, &[(0xfc, &[counts, shared.concat()].concat())], &cells))
}

fn xls_text(text: &str) -> Vec<u8> {
    let len = u16::try_from(text.encode_utf16().count()).unwrap().to_le_bytes();
    let wide: Vec<_> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    if text.is_ascii() { [&len[..], &[0], text.as_bytes()].concat() } else { [&len[..], &[1], &wide].concat() }
}

/// Writes rows of cells. Each row and each cell comes with the number of its repetitions.
fn write_ods(rows: &[(Vec<(Value, u8)>, u8)]) -> Vec<u8> {
    let mut content = r#"<office:spreadsheet><table:table table:name="A">"#.to_owned();
    for (cells, count) in rows {
        let cells: String = cells.iter().map(|(value, count)| ods_cell(value, *count)).collect();
        content += &format!(r#"<table:table-row table:number-rows-repeated="{count}">{cells}</table:table-row>"#);
    }
    content += "</table:table></office:spreadsheet>";
    zipped(&[
        ("mimetype", b"application/vnd.oasis.opendocument.spreadsheet"),
        ("META-INF/manifest.xml", b"<manifest:manifest/>"),
        ("content.xml", content.as_bytes()),
    ])
}

fn ods_cell(value: &Value, count: u8) -> String {
    let rest = match value {
        Value::Text(text) if text.is_empty() => ">".to_owned(),
        Value::Text(text) => {
            let text = quick_xml::escape::escape(text).replace(' ', "<text:s/>").replace('\n', "</text:p><text:p>");
            format!(r#"office:value-type="string"><text:p>{text}</text:p>"#)
        }
        Value::Number(number) => format!(r#"office:value-type="float" office:value="{number}">"#),
        Value::Hundredths(number) => format!(r#"office:value-type="currency" office:value="{number}E-2">"#),
        Value::Bool(value) => format!(r#"office:value-type="boolean" office:boolean-value="{value}">"#),
    };
    format!(r#"<table:table-cell table:number-columns-repeated="{count}" {rest}</table:table-cell>"#)
}

fn read_with_csv(file: &[u8], separator: u8) -> CellTexts {
    let mut reader = csv::ReaderBuilder::new().delimiter(separator).has_headers(false).from_reader(file);
    let mut texts = CellTexts::new();
    for (row, record) in reader.records().enumerate() {
        for (column, text) in record.unwrap().iter().enumerate() {
            insert(&mut texts, row, column, text);
        }
    }
    texts
}

fn read_with_calamine<R: Reader<Cursor<Vec<u8>>>>(file: Vec<u8>) -> CellTexts {
    let range = R::new(Cursor::new(file)).unwrap().worksheet_range_at(0).unwrap().unwrap();
    let (top, left) = range.start().unwrap_or_default();
    let mut texts = CellTexts::new();
    for (row, column, value) in range.used_cells() {
        insert(&mut texts, top as usize + row, left as usize + column, &value.to_string());
    }
    texts
}

/// Adds a text in one line, as our cells have it.
fn insert(texts: &mut CellTexts, row: usize, column: usize, text: &str) {
    let line = text.split_whitespace().collect::<Vec<_>>().join(" ");
    if !line.is_empty() {
        texts.insert((u32::try_from(row + 1).unwrap(), column), line);
    }
}
