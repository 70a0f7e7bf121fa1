//! Builds files of each format around their contents, and reads them. The tests of applications and the fuzz target
//! `lists` use this too, with their own `APPLICATION`.

// Helpers of tests may panic, and each test uses some of them.
#![allow(clippy::unwrap_used, dead_code)]

pub(crate) mod fuzzing;

use std::{
    io::{Cursor, Write as _},
    ops::ControlFlow,
};

use symphony_feed::{CellTexts, Scope, cell_texts, check};
use symphony_model::lists::ListReport;
use symphony_model::{feed::FeedSettings, item::Item};

// The parts of XLSX that lead to its only sheet.
const WORKBOOK: &[u8] = br#"<workbook><sheet name="A" r:id="a"/><calcPr fullCalcOnLoad="1"/></workbook>"#;
const LINKS: &[u8] = br#"<Relationship Id="a" Type="/worksheet" Target="a.xml"/>"#;

/// Reads a file, and checks that its report counts its items.
pub(crate) fn read_with(content: Vec<u8>, settings: &FeedSettings, scope: Scope) -> (ListReport, Vec<Item>) {
    let (report, list) = check(crate::APPLICATION, content.into(), settings, scope);
    let mut items = Vec::new();
    assert_eq!(list.is_none(), report.refusal.is_some());
    if let Some(mut list) = list.filter(|_| scope == Scope::Whole) {
        let collect = |_, item| {
            items.push(item);
            ControlFlow::Continue(())
        };
        list.items(0, collect).unwrap();
        assert_eq!(items.len() as u64, report.items, "{report:?}");
    }
    (report, items)
}

pub(crate) fn read(content: impl Into<Vec<u8>>) -> (ListReport, Vec<Item>) {
    read_with(content.into(), &FeedSettings::default(), Scope::Whole)
}

/// Returns the cells of a workbook with one sheet.
pub(crate) fn only_sheet(file: &[u8]) -> CellTexts {
    cell_texts(file.to_vec().into()).unwrap().into_values().next().unwrap().unwrap()
}

/// Returns the texts of those cells, with bars between them.
pub(crate) fn texts(file: &[u8]) -> String {
    only_sheet(file).into_values().collect::<Vec<_>>().join("|")
}

pub(crate) fn zipped(files: &[(&str, &[u8])]) -> Vec<u8> {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in files {
        let stored = zip::write::SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
        zip.start_file(*name, stored).unwrap();
        zip.write_all(content).unwrap();
    }
    zip.finish().unwrap().into_inner()
}

/// Returns a workbook with one sheet.
pub(crate) fn xlsx(sheet: &[u8], texts: &[u8], styles: &[u8]) -> Vec<u8> {
    xlsx_with_workbook(sheet, texts, styles, WORKBOOK, LINKS)
}

fn xlsx_with_workbook(sheet: &[u8], texts: &[u8], styles: &[u8], workbook: &[u8], links: &[u8]) -> Vec<u8> {
    zipped(&[
        ("[Content_Types].xml", b"<Types/>"),
        ("xl/workbook.xml", workbook),
        ("xl/_rels/workbook.xml.rels", links),
        ("xl/a.xml", sheet),
        ("xl/sharedStrings.xml", texts),
        ("xl/styles.xml", styles),
    ])
}

/// Returns a sheet of XLSX with the headings "SKU" and "Price EUR" above these rows.
pub(crate) fn sheet(rows: &str) -> Vec<u8> {
    let headings = r#"<row><c t="str"><v>SKU</v></c><c t="str"><v>Price EUR</v></c></row>"#;
    format!("<worksheet><sheetData>{headings}{rows}</sheetData></worksheet>").into()
}

/// Returns an OpenDocument spreadsheet with the same headings above these rows.
pub(crate) fn ods(rows: &str) -> Vec<u8> {
    let headings =
        "<table-row><table-cell><p>SKU</p></table-cell><table-cell><p>Price EUR</p></table-cell></table-row>";
    let content = format!(r#"<spreadsheet><table name="A">{headings}{rows}</table></spreadsheet>"#);
    zipped(&[("mimetype", b""), ("content.xml", content.as_bytes())])
}

/// Returns an "XML Spreadsheet 2003" with one sheet.
pub(crate) fn excel_xml(styles: &str, rows: &str) -> Vec<u8> {
    let sheet = format!(r#"<Worksheet Name="A"><Table>{rows}</Table></Worksheet>"#);
    format!(r#"<Workbook xmlns="urn:schemas-microsoft-com:office:spreadsheet">{styles}{sheet}</Workbook>"#).into()
}

/// Returns the data of an XLS record for a cell with the first style.
pub(crate) fn cell_record(row: u16, column: u16, value: &[u8]) -> Vec<u8> {
    [[row, column, 0].map(u16::to_le_bytes).as_flattened(), value].concat()
}

/// Returns an XLS file with these records.
pub(crate) fn xls(records: &[u8]) -> Vec<u8> {
    compound("Workbook", records)
}

/// Returns a compound file with one stream.
pub(crate) fn compound(name: &str, content: &[u8]) -> Vec<u8> {
    let mut file = cfb::CompoundFile::create(Cursor::new(Vec::new())).unwrap();
    let mut stream = file.create_stream(name).unwrap();
    stream.write_all(content).unwrap();
    stream.flush().unwrap();
    drop(stream);
    file.into_inner().into_inner()
}

/// Returns the records of a workbook with one sheet: those that all sheets share, and those of the sheet.
pub(crate) fn records(version: u16, shared: &[(u16, &[u8])], cells: &[(u16, &[u8])]) -> Vec<u8> {
    let stream = |records: &[(u16, &[u8])]| -> Vec<u8> {
        let version = version.to_le_bytes();
        let all = [(0x809, &version[..])].into_iter().chain(records.iter().copied()).chain([(0x0a, &[][..])]);
        let len = |data: &[u8]| u16::try_from(data.len()).unwrap().to_le_bytes();
        all.flat_map(|(kind, data)| [&u16::to_le_bytes(kind), &len(data), data].concat()).collect()
    };
    let head = |start: usize| {
        let sheet = [&u32::try_from(start).unwrap().to_le_bytes()[..], &[0; 4]].concat();
        stream(&[&[(0x85, &sheet[..])], shared].concat())
    };
    [head(head(0).len()), stream(cells)].concat()
}
