//! Writes a workbook (ECMA-376, part 1) as a stream.
//!
//! The crates for this format keep a sheet in memory or in a temporary file until it is complete.

use std::{
    fmt::Write as _,
    io::{self, Write},
    iter::Peekable,
    ops::Range,
};

use flate2::{Compression, write::DeflateEncoder};
use rawzip::{CompressionMethod, ZipArchiveWriter};
use symphony_model::table::{Cell, fits_spreadsheet};

/// Most rows of a sheet in Excel, with the headings. Further rows go to the next sheet.
const SHEET_ROWS_MAX: usize = 1_048_576;

/// Bytes of XML after which a sheet ends, too. Not every reader accepts a part of 4 GiB.
const SHEET_SIZE_MAX: usize = 2_000_000_000;

/// Most UTF-16 units of a text in one cell. Excel's limit of 32,767 leaves room for the notes about a continuation.
const CELL_LEN_MAX: usize = 32_000;

/// Most decimal places that Excel shows.
const PLACES_MAX: usize = 30;

/// Longest whole number that the plain style shows without an exponent.
const PLAIN_LEN_MAX: usize = 11;

/// The times that a spreadsheet shows as dates: from 1970 to the year 9999.
const DATES_MS: Range<i64> = 0..253_402_300_800_000;
const DAY_MS: f64 = 86_400_000.0;
/// The number of 1 January 1970 among a spreadsheet's days.
const EPOCH_DAY: f64 = 25_569.0;

const DECLARATION: &str = r#"<?xml version="1.0" encoding="UTF-8" standalone="yes"?>"#;
const MAIN: &str = "http://schemas.openxmlformats.org/spreadsheetml/2006/main";
const PACKAGE: &str = "http://schemas.openxmlformats.org/package/2006";
const RELATION: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
const MEDIA_TYPE: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml";

/// The styles of cells. The first is plain.
const HEADING: usize = 1;
const TIME: usize = 2;
/// Text that stays text when a user edits it.
const TEXT: usize = 3;
/// A whole number with all its digits. The next style has one decimal place, and so on up to [`PLACES_MAX`].
const FIXED: usize = 4;

/// The first id of a number format that is not built in (section 18.8.30).
const OWN_FORMAT_ID: usize = 164;

type Rows<'a> = &'a mut dyn Iterator<Item = io::Result<Vec<Cell>>>;

/// Writes a table. After an error, the archive has no directory.
pub(super) fn write(output: &mut dyn Write, headings: &[&str], rows: Rows<'_>) -> io::Result<()> {
    write_sheets_of(SHEET_ROWS_MAX, output, headings, rows)
}

fn write_sheets_of(rows_max: usize, output: &mut dyn Write, headings: &[&str], rows: Rows<'_>) -> io::Result<()> {
    let mut archive = ZipArchiveWriter::new(output);
    let mut rows = rows.peekable();
    let mut number = 0;
    let [mut types, mut sheets, mut relations] = [const { String::new() }; 3];
    while number == 0 || rows.peek().is_some() {
        number += 1;
        let name = format!("worksheets/sheet{number}.xml");
        part(&mut archive, &format!("xl/{name}"), |xml| sheet(xml, headings, &mut rows, rows_max))?;
        types += &format!(r#"<Override PartName="/xl/{name}" ContentType="{MEDIA_TYPE}.worksheet+xml"/>"#);
        sheets += &format!(r#"<sheet name="Part {number}" sheetId="{number}" r:id="sheet{number}"/>"#);
        relations += &relation(&format!("sheet{number}"), "worksheet", &name);
    }
    relations += &relation("styles", "styles", "styles.xml");
    let all = |relations| format!(r#"<Relationships xmlns="{PACKAGE}/relationships">{relations}</Relationships>"#);
    let types = format!(
        r#"<Types xmlns="{PACKAGE}/content-types">{types}
<Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>
<Override PartName="/xl/workbook.xml" ContentType="{MEDIA_TYPE}.sheet.main+xml"/>
<Override PartName="/xl/styles.xml" ContentType="{MEDIA_TYPE}.styles+xml"/></Types>"#
    );
    let workbook = format!(r#"<workbook xmlns="{MAIN}" xmlns:r="{RELATION}"><sheets>{sheets}</sheets></workbook>"#);
    for (name, content) in [
        ("xl/styles.xml", styles()),
        ("xl/workbook.xml", workbook),
        ("xl/_rels/workbook.xml.rels", all(relations)),
        ("_rels/.rels", all(relation("workbook", "officeDocument", "xl/workbook.xml"))),
        ("[Content_Types].xml", types),
    ] {
        part(&mut archive, name, |xml| xml.write_all(content.as_bytes()))?;
    }
    archive.finish().map(drop).map_err(io::Error::other)
}

/// Returns the style sheet, with the styles from [`HEADING`] to [`FIXED`] and its decimal places.
fn styles() -> String {
    let mut formats = format!(r#"<numFmt numFmtId="{OWN_FORMAT_ID}" formatCode="yyyy\-mm\-dd\ hh:mm:ss.000"/>"#);
    let mut fixed_styles = String::new();
    for places in 0..=PLACES_MAX {
        let id = OWN_FORMAT_ID + 1 + places;
        formats += &format!(r#"<numFmt numFmtId="{id}" formatCode="{:.places$}"/>"#, 0.0);
        fixed_styles += &format!(r#"<xf xfId="0" numFmtId="{id}" applyNumberFormat="1"/>"#);
    }

    let format_count = 1 + (PLACES_MAX + 1);
    let style_count = FIXED + (PLACES_MAX + 1);
    format!(
        r#"<styleSheet xmlns="{MAIN}"><numFmts count="{format_count}">{formats}</numFmts>
<fonts count="2"><font><sz val="11"/><name val="Calibri"/></font><font><b/><sz val="11"/><name val="Calibri"/></font></fonts>
<fills count="2"><fill><patternFill patternType="none"/></fill><fill><patternFill patternType="gray125"/></fill></fills>
<borders count="1"><border/></borders><cellStyleXfs count="1"><xf/></cellStyleXfs>
<cellXfs count="{style_count}"><xf xfId="0"/><xf xfId="0" fontId="1" applyFont="1" quotePrefix="1"/>
<xf xfId="0" numFmtId="{OWN_FORMAT_ID}" applyNumberFormat="1"/><xf xfId="0" quotePrefix="1"/>{fixed_styles}</cellXfs>
<cellStyles count="1"><cellStyle name="Normal" xfId="0" builtinId="0"/></cellStyles></styleSheet>"#
    )
}

fn relation(id: &str, kind: &str, target: &str) -> String {
    format!(r#"<Relationship Id="{id}" Type="{RELATION}/{kind}" Target="{target}"/>"#)
}

/// Adds a file of XML to the archive.
fn part(
    archive: &mut ZipArchiveWriter<&mut dyn Write>,
    name: &str,
    content: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> io::Result<()> {
    let file = archive.new_file(name).compression_method(CompressionMethod::DEFLATE);
    let (mut entry, settings) = file.start().map_err(io::Error::other)?;
    let mut xml = settings.wrap(DeflateEncoder::new(&mut entry, Compression::fast()));
    xml.write_all(DECLARATION.as_bytes())?;
    content(&mut xml)?;
    let (encoder, descriptor) = xml.finish().map_err(io::Error::other)?;
    encoder.finish()?;
    entry.finish(descriptor).map(drop).map_err(io::Error::other)
}

/// Writes the headings, which stay in view, and as many rows as fit.
fn sheet(xml: &mut dyn Write, headings: &[&str], rows: &mut Peekable<Rows<'_>>, rows_max: usize) -> io::Result<()> {
    write!(
        xml,
        r#"<worksheet xmlns="{MAIN}"><sheetViews><sheetView workbookViewId="0">
<pane ySplit="1" topLeftCell="A2" activePane="bottomLeft" state="frozen"/></sheetView></sheetViews>
<sheetFormatPr defaultColWidth="24" defaultRowHeight="15"/><sheetData>"#
    )?;
    xml.write_all(row(1, headings.iter().copied().map(Cell::text).collect(), HEADING).as_bytes())?;
    let mut size = 0;
    for (number, cells) in (2..=rows_max).zip(rows) {
        let row = row(number, cells?, TEXT);
        xml.write_all(row.as_bytes())?;
        size += row.len();
        if size > SHEET_SIZE_MAX {
            break;
        }
    }
    xml.write_all(b"</sheetData></worksheet>")
}

/// Returns a row. The rest of a text that is too long follows in further cells at its end.
fn row(number: usize, cells: Vec<Cell>, text_style: usize) -> String {
    let number = number.to_string();
    let mut xml = format!(r#"<row r="{number}">"#);
    let mut continued = String::new();
    let mut free = cells.len();
    let begin_cell = |xml: &mut String, index: usize, style: usize| {
        xml.push_str(r#"<c r=""#);
        push_column(xml, index);
        xml.extend([&number, r#"" s=""#, &style.to_string()]);
    };
    let text_cell = |xml: &mut String, index: usize, text: &str| {
        begin_cell(xml, index, text_style);
        xml.push_str(r#"" t="inlineStr"><is><t xml:space="preserve">"#);
        escape(xml, text);
        xml.push_str("</t></is></c>");
    };
    for (index, cell) in cells.into_iter().enumerate() {
        let mut value_cell = |style, value: &str| {
            begin_cell(&mut xml, index, style);
            xml.extend([r#""><v>"#, value, "</v></c>"]);
        };
        let text = match cell {
            Cell::Empty => continue,
            Cell::Number(value) if !fits_spreadsheet(&value) => value,
            Cell::Number(value) | Cell::Measurement(value) => {
                value_cell(number_style(&value), &value);
                continue;
            }
            Cell::Time(at_ms) if DATES_MS.contains(&at_ms) => {
                value_cell(TIME, &(EPOCH_DAY + at_ms as f64 / DAY_MS).to_string());
                continue;
            }
            Cell::Text(text) => text,
            time @ Cell::Time(_) => time.into_csv(),
        };
        let mut target = &mut xml;
        let mut place = index;
        let mut rest = text.as_str();
        while let Some((start, end)) = split(rest) {
            text_cell(target, place, &format!("{start} [continued in column {}]", column(free)));
            target = &mut continued;
            place = free;
            rest = end;
            free += 1;
        }
        text_cell(target, place, rest);
    }
    xml + &continued + "</row>"
}

/// Returns the style that shows a number as it is written. The plain one would show `840.0` as 840.
fn number_style(number: &str) -> usize {
    let places = number.split_once('.').map_or(0, |(_, fraction)| fraction.len());
    let is_plain = number.contains(['e', 'E']) || (places == 0 && number.len() <= PLAIN_LEN_MAX);
    if is_plain { 0 } else { FIXED + places.min(PLACES_MAX) }
}

/// Splits a text that does not fit into a cell.
fn split(text: &str) -> Option<(&str, &str)> {
    let mut len = 0;
    let (end, _) = (text.len() > CELL_LEN_MAX).then(|| {
        text.char_indices().find(|(_, char)| {
            len += char.len_utf16();
            len > CELL_LEN_MAX
        })
    })??;
    Some(text.split_at(end))
}

/// Returns the letters of a column: A for 0, AA for 26.
fn column(index: usize) -> String {
    let mut letters = String::new();
    push_column(&mut letters, index);
    letters
}

fn push_column(text: &mut String, index: usize) {
    if let Some(before) = (index / 26).checked_sub(1) {
        push_column(text, before);
    }
    text.push(char::from(b'A' + (index % 26) as u8));
}

/// Appends a text. Characters that XML lacks are written as `_xHHHH_` (section 22.9.2.19), and so is the start of a text
/// that looks like this.
fn escape(xml: &mut String, text: &str) {
    let is_escape = |rest: &[u8]| matches!(rest, [b'_', b'x', _, _, _, _, b'_', ..]);
    for (index, char) in text.char_indices() {
        match char {
            '&' => xml.push_str("&amp;"),
            '<' => xml.push_str("&lt;"),
            '>' => xml.push_str("&gt;"),
            '\r' => xml.push_str("&#13;"),
            '_' if text.as_bytes().get(index..).is_some_and(is_escape) => xml.push_str("_x005F_"),
            '\t' | '\n' => xml.push(char),
            '\0'..' ' | '\u{fffe}' | '\u{ffff}' => {
                // Writing to a string cannot fail.
                let _ = write!(xml, "_x{:04X}_", u32::from(char));
            }
            _ => xml.push(char),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use super::*;

    /// Returns the XML of each sheet.
    fn sheets(workbook: &[u8]) -> Vec<String> {
        let archive = rawzip::ZipArchive::from_slice(workbook).unwrap();
        let mut entries = archive.entries();
        let mut sheets = Vec::new();
        while let Some(entry) = entries.next_entry().unwrap() {
            let mut xml = String::new();
            let data = archive.get_entry(entry.wayfinder()).unwrap().data();
            flate2::read::DeflateDecoder::new(data).read_to_string(&mut xml).unwrap();
            sheets.extend(xml.contains("<sheetData>").then_some(xml));
        }
        sheets
    }

    #[test]
    fn rows_beyond_a_sheet_go_to_the_next() {
        for (rows, expected) in [(0, &[""][..]), (4, &["01", "23"]), (5, &["01", "23", "4"])] {
            let mut workbook = Vec::new();
            let mut rows = (0..rows).map(|row| Ok(vec![Cell::Number(row.to_string())]));
            write_sheets_of(3, &mut workbook, &["n"], &mut rows).unwrap();
            let values = |xml: &String| xml.split("<v>").skip(1).map(|value| &value[..1]).collect::<String>();
            assert_eq!(sheets(&workbook).iter().map(values).collect::<Vec<_>>(), expected);
        }
    }

    #[test]
    fn a_workbook_that_broke_off_cannot_be_opened() {
        let mut workbook = Vec::new();
        let mut rows = [Ok(vec![Cell::text("a")]), Err(io::Error::other("away"))].into_iter();
        assert!(write(&mut workbook, &["n"], &mut rows).is_err());
        assert!(rawzip::ZipArchive::from_slice(&workbook).is_err());
    }

    #[test]
    fn a_number_shows_the_digits_that_it_was_written_with() {
        let styles = styles();
        let after = |text: &str, start: &str| Some(text.split_once(start)?.1.split('"').next()?.to_owned());
        let format_of = |cell: Cell| {
            let style: usize = after(&row(1, vec![cell], TEXT), r#" s=""#)?.parse().ok()?;
            let definition = styles.split_once("<cellXfs")?.1.split("<xf ").nth(1 + style)?;
            let id = after(definition, r#"numFmtId=""#)?;
            after(&styles, &format!(r#"numFmtId="{id}" formatCode=""#))
        };

        for (number, format) in [
            ("840.0", Some("0.0")),
            ("-0.750", Some("0.000")),
            ("1095120074123", Some("0")),
            ("12", None),
            ("1.5e-9", None),
        ] {
            assert_eq!(format_of(Cell::Number(number.to_owned())).as_deref(), format, "{number}");
        }
    }

    #[test]
    fn a_time_has_and_shows_its_milliseconds() {
        let xml = row(1, vec![Cell::Time(1_800_000_000_123)], TEXT);
        let days: f64 = xml.split_once("<v>").unwrap().1.split_once('<').unwrap().0.parse().unwrap();
        assert!(((days - EPOCH_DAY) * DAY_MS - 1_800_000_000_123.0).abs() < 0.01, "{days}");
        assert!(styles().contains("hh:mm:ss.000"));
    }

    #[test]
    fn only_a_measurement_may_be_rounded() {
        let long = || "0.30000000000000004".to_owned();
        let is_number = |cell| row(1, vec![cell], TEXT).contains("<v>0.30000000000000004</v>");
        assert_eq!([Cell::Measurement(long()), Cell::Number(long())].map(is_number), [true, false]);
    }

    #[test]
    fn columns_are_named_by_letters() {
        assert_eq!([0, 25, 26, 701, 702].map(column), ["A", "Z", "AA", "ZZ", "AAA"]);
    }
}
