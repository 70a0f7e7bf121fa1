//! Turns the inputs of a fuzzer into files, and reads them.
//!
//! A checksum would stop nearly every change to a ZIP file. So an input for XLSX or OpenDocument holds the unpacked parts,
//! with a zero byte between them. XLS has no checksums, and comes with or without its container.

use std::hash::{DefaultHasher, Hasher as _};

use symphony_feed::{Scope, cell_texts};
use symphony_model::feed::FeedSettings;

use super::{LINKS, WORKBOOK, read, read_with, xlsx_with_workbook, zipped};

/// One of this many inputs for a reader also becomes items.
const INPUTS_PER_LIST: u64 = 256;

/// The readers, by the starts of their inputs. Any other input is for `csv`.
const READERS: [(&[u8], &str); 8] = [
    (b"\x09\x08", "xls"),
    (b"\xd0\xcf\x11\xe0", "xls"),
    (b"<worksheet", "xlsx"),
    (b"<document", "ods"),
    (b"<Workbook", "excel-xml"),
    (b"<!DOCTYPE html", "html"),
    (b"<table", "html"),
    (b"<", "xml"),
];

/// Returns the name of the reader that an input is for.
pub(crate) fn reader(input: &[u8]) -> &'static str {
    READERS.iter().find(|(start, _)| input.starts_with(start)).map_or("csv", |(_, name)| name)
}

/// Reads the cells of an input. Finding their meaning takes far longer, so that is done only for a few inputs.
pub(crate) fn read_cells(input: &[u8]) {
    let sheets = cell_texts(file(input).into()).unwrap_or_default();
    for text in sheets.values().flatten().flat_map(|texts| texts.values()) {
        assert!(!text.contains(char::is_control), "{text:?}");
    }

    let mut hasher = DefaultHasher::new();
    hasher.write(input);
    if hasher.finish().is_multiple_of(INPUTS_PER_LIST) {
        read_list(input);
    }
}

/// Reads the items of an input.
pub(crate) fn read_list(input: &[u8]) {
    let content = file(input);
    // A few bytes can repeat a row a million times. A glance reads few of them.
    let (report, _) = read_with(content.clone(), &FeedSettings::default(), Scope::Glance);
    if report.refusal.is_none() && report.items + report.bad_rows + report.skipped_rows < 100 {
        read(content);
    }
}

/// Returns the file that an input stands for.
pub(crate) fn file(input: &[u8]) -> Vec<u8> {
    let mut parts = input.split(|byte| *byte == 0);
    let [sheet, second, third, workbook, links] =
        [&[][..], &[], &[], WORKBOOK, LINKS].map(|usual| parts.next().unwrap_or(usual));
    match reader(input) {
        "xlsx" => xlsx_with_workbook(sheet, second, third, workbook, links),
        "ods" if !second.is_empty() => zipped(&[("mimetype", b""), ("content.xml", sheet), ("styles.xml", second)]),
        _ => input.to_vec(),
    }
}
