//! Tells the format of a file by its first bytes, because suppliers call all kinds of files `.xls`.

use super::xml::{self, Token};
use crate::{cell::Stop, refusal::Refusal};

/// The endings of tables and archives.
const ENDINGS: [&str; 18] = [
    "csv", "tsv", "tab", "txt", "dat", "xlsx", "xlsm", "xlsb", "xls", "ods", "fods", "xml", "yml", "rss", "jsonl",
    "ndjson", "zip", "gz",
];

/// Formats that are not read: a place, the bytes there, and the name.
const UNSUPPORTED: [(usize, &[u8], &str); 22] = [
    (0, b"%PDF", "a PDF document"),
    (0, b"{\\rtf", "an RTF document"),
    (0, b"MIME-Version:", "a mail or a web archive (MHTML)"),
    (0, b"7z\xbc\xaf", "a 7-Zip archive"),
    (0, b"Rar!\x1a", "a RAR archive"),
    (4, b"1AY&SY", "a bzip2 archive"),
    (0, b"\xfd7zXZ", "an XZ archive"),
    (0, b"\x28\xb5\x2f\xfd", "a Zstandard archive"),
    (0, b"\x1f\x8b", "an archive within an archive"),
    (257, b"ustar\0", "a tar archive"),
    (257, b"ustar  \0", "a tar archive"),
    (0, b"\x89PNG", "a PNG image"),
    (0, b"\xff\xd8\xff", "a JPEG image"),
    (0, b"GIF8", "a GIF image"),
    (0, b"SQLite format 3", "an SQLite database"),
    (4, b"Standard Jet DB", "an Access database"),
    (4, b"Standard ACE DB", "an Access database"),
    (0, b"PAR1\x15", "a Parquet table"),
    (0, b"ID;PWXL", "a SYLK table"),
    (0, b"UNA:+", "an EDIFACT message"),
    (0, b"UNB+UNO", "an EDIFACT message"),
    (0, b"\x03", "a dBase table"),
];

/// Elements with which a web page or a part of one begins.
const HTML_STARTS: &str = "html head body meta title style link script table div span p br h1 h2 h3 h4 center font \
                           img form section";

/// The format of a file that is text.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum TextFormat {
    Separated,
    Json,
    Html,
    /// Excel's "XML Spreadsheet 2003".
    ExcelXml,
    /// OpenDocument in a single file of XML.
    FlatOds,
    Xml,
}

/// Returns whether a file has the name of a table or an archive.
pub fn has_list_name(path: &str) -> bool {
    ENDINGS.contains(&ending(path).as_str())
}

/// Returns whether a file with these first bytes is meant as a list, and not as a saved web page or JSON response.
pub fn is_list(path: &str, head: &[u8]) -> bool {
    let text = String::from_utf8_lossy(head).to_ascii_lowercase();
    match ending(path).as_str() {
        "html" | "htm" | "xhtml" | "json" => false,
        "csv" | "tsv" | "xlsx" | "xlsm" | "xls" | "ods" | "jsonl" | "ndjson" | "zip" | "gz" => true,
        _ => match TextFormat::detect(&text) {
            TextFormat::Html | TextFormat::Json => false,
            TextFormat::Separated => has_list_name(path) || !text.contains("<html"),
            // A part of a page can begin with any element.
            TextFormat::Xml => {
                !["<a ", "<li>", "<li ", "<div", "<span"].iter().any(|tag| text.contains(tag))
                    || text.contains("<?xml")
                    || ending(path) == "xml"
            }
            TextFormat::ExcelXml | TextFormat::FlatOds => true,
        },
    }
}

/// Refuses a format that is known by its first bytes, and is not read.
pub(crate) fn refuse_unsupported(head: &[u8]) -> Result<(), Refusal> {
    if let [0x09, 0x00 | 0x02 | 0x04, 0x04 | 0x06 | 0x08 | 0x10, 0x00, ..] = head {
        return Err(unsupported("a worksheet of Excel 4 or older"));
    }
    let found = UNSUPPORTED.iter().find(|(place, bytes, _)| head.get(*place..).is_some_and(|it| it.starts_with(bytes)));
    found.map_or(Ok(()), |(.., name)| Err(unsupported(name)))
}

/// Returns the refusal of a format with this name.
pub(crate) fn unsupported(name: &str) -> Refusal {
    Refusal(format!("the file is {name}, which Symphony does not read: save it as CSV, XLSX or XML, or ask for that"))
}

impl TextFormat {
    /// Tells the format by the start of the text.
    pub(crate) fn detect(head: &str) -> Self {
        let head = head.trim_start_matches(|char: char| char.is_whitespace() || char == '\u{feff}');
        let is_array = |rest: &str| rest.trim_start().starts_with(['{', '[', ']', '"']);
        if head.starts_with('{') || head.strip_prefix('[').is_some_and(is_array) {
            return Self::Json;
        }
        if !head.starts_with('<') {
            return Self::Separated;
        }

        let mut root = String::new();
        // Only the name of the root is needed. Errors are ignored, because the head may end in the middle of the XML.
        let _ = xml::read(head.as_bytes(), |token| {
            let Token::Open(name, _) = token else { return Ok(()) };
            root = name.to_ascii_lowercase();
            Err(Stop::Enough)
        });

        let head = head.to_ascii_lowercase();
        let has_cells = head.contains("<td") || head.contains("<th>") || head.contains("<th ");
        let is_xml = !has_cells && (head.starts_with("<?xml") || root == "table" && head.contains("</"));
        match root.as_str() {
            "workbook" if head.contains("office:spreadsheet") => Self::ExcelXml,
            "document" if head.contains("opendocument") => Self::FlatOds,
            "html" => Self::Html,
            _ if head.contains("<!doctype html") && root.is_empty() => Self::Html,
            root if !is_xml && HTML_STARTS.split(' ').any(|name| name == root) => Self::Html,
            _ => Self::Xml,
        }
    }
}

fn ending(path: &str) -> String {
    path.rsplit_once('.').map(|(_, ending)| ending.to_ascii_lowercase()).unwrap_or_default()
}
