//! XLS files are read although their writers break the format's rules, unless cells are missing.

// Helpers of tests may panic.

use std::io::{Cursor, Write as _};

use encoding_rs::{MACINTOSH, WINDOWS_1250, WINDOWS_1251, WINDOWS_1252, WINDOWS_1257};

use crate::samples::{cell_record, compound, only_sheet, read, records, texts, xls};

// Each of these libraries has written the same list, with a first price of 9 that the program then replaced.
const JEXCELAPI: &[u8] = include_bytes!("files/jexcelapi.xls");
const RUBY: &[u8] = include_bytes!("files/ruby-spreadsheet.xls");
const PERL: &[u8] = include_bytes!("files/perl-writeexcel.xls");
const LIST: &str = "SKU|Name|Price EUR|K1|Säge ж1|1.5|K2|Säge ж2|2.5";

const FONT: u16 = 0x31;
const CODE_PAGE: u16 = 0x42;
const LABEL: u16 = 0x204;

/// Returns the record of a text in the first row, as Excel 95 writes it.
fn label(column: u16, text: &[u8]) -> Vec<u8> {
    cell_record(0, column, &[&u16::try_from(text.len()).unwrap().to_le_bytes(), text].concat())
}

fn one_cell(text: &[u8]) -> Vec<u8> {
    records(0x500, &[], &[(LABEL, &label(0, text))])
}

/// Returns the start of the sector that a field of the header names.
fn sector(file: &[u8], field: usize) -> usize {
    (usize::from(file[field]) + 1) * 512
}

fn patched(file: &[u8], place: usize, number: u32) -> Vec<u8> {
    [&file[..place], &number.to_le_bytes(), &file[place + 4..]].concat()
}

#[test]
fn files_of_other_writers_are_read() {
    for file in [JEXCELAPI, RUBY, PERL] {
        assert_eq!(texts(file), LIST);
    }
}

#[test]
fn wrong_counts_and_links_in_the_container_change_no_cell() {
    let root = sector(PERL, 48);
    let stream = root + 128;
    for (fault, place, number) in [
        ("count of table sectors", 44, 7),
        ("free sector as the end of a chain", 68, u32::MAX),
        ("root without a child", root + 76, u32::MAX),
        ("root as its own child", root + 76, 0),
        ("stream larger than the file", stream + 120, 1 << 30),
        ("short stream without mini sectors", stream + 120, 2000),
        ("upper half of a size", stream + 124, 1),
    ] {
        assert_eq!(texts(&patched(PERL, place, number)), LIST, "{fault}");
    }
    assert_eq!(texts(&RUBY[..RUBY.len() - 100]), LIST);
    assert_eq!(texts(&[RUBY, b"<html>"].concat()), LIST);
    assert_eq!(texts(&compound("BOOK", &one_cell(b"a"))), "a");
}

#[test]
fn a_chain_that_breaks_or_loops_is_refused() {
    for next in [0, 5000, u32::MAX] {
        let (report, _) = read(patched(PERL, sector(PERL, 76) + 4, next));
        assert!(report.refusal.unwrap().contains("damaged"), "{next}");
    }
}

#[test]
fn a_workbook_is_found_behind_a_large_picture_and_an_embedded_one() {
    let mut file = cfb::CompoundFile::create_with_version(cfb::Version::V3, Cursor::new(Vec::new())).unwrap();
    file.create_storage("Object").unwrap();
    let outer = one_cell(format!("{:5000}", "outer").as_bytes());
    // The header lists the allocation table for only 7 MB.
    let streams = [("Picture", vec![0; 7 << 20]), ("Object/Book", one_cell(b"inner")), ("Book", outer)];
    for (name, content) in streams {
        file.create_stream(name).unwrap().write_all(&content).unwrap();
    }
    let (report, _) = read(file.into_inner().into_inner());
    assert_eq!(report.first_rows[0].cells, ["outer"]);
}

#[test]
fn records_need_no_container_and_no_workbook() {
    assert_eq!(texts(&one_cell(b"a")), "a");
    let start = b"\x09\x08\x08\0\0\0\x10\0\0\0\0\0";
    assert_eq!(texts(&[start, &b"\x04\x02\x09\0"[..], &label(0, b"a"), b"\x0a\0\0\0"].concat()), "a");
}

#[test]
fn a_short_font_and_padding_after_the_shared_texts_are_passed_over() {
    let shared = [(FONT, &b"\xc8\0"[..]), (0xfc, b"\x01\0\0\0\x01\0\0\0\x01\0\0a\0\0")];
    assert_eq!(texts(&xls(&records(0x600, &shared, &[(0xfd, &cell_record(0, 0, &[0; 4]))]))), "a");
}

#[test]
fn a_later_blank_empties_a_cell() {
    let labels = [0, 1, 2, 3, 4].map(|column| label(column, b"a"));
    let blank = cell_record(0, 4, b"");
    let two_blanks = cell_record(0, 1, &[0, 0, 2, 0]);
    let mut cells: Vec<_> = labels.iter().map(|label| (LABEL, &label[..])).collect();
    cells.extend([(0x201, &blank[..]), (0xbe, &two_blanks)]);
    let filled: Vec<_> = only_sheet(&xls(&records(0x500, &[], &cells))).into_keys().collect();
    assert_eq!(filled, [(1, 0), (1, 3)]);
}

#[test]
fn the_code_page_the_fonts_or_the_texts_tell_the_encoding_of_excel_95() {
    for (text, encoding, code_page, charsets) in [
        ("Ж", WINDOWS_1251, None, &[204][..]),
        ("Pjūklas", WINDOWS_1257, None, &[186]),
        ("Klíč", WINDOWS_1250, None, &[238]),
        ("Пила садовая складная", WINDOWS_1251, None, &[0]),
        ("Пила", WINDOWS_1251, Some(1252), &[0, 204]),
        ("Säge", WINDOWS_1252, None, &[0, 204]),
        ("Säge", MACINTOSH, Some(0x8000), &[204]),
    ] {
        let code_page = code_page.map(u16::to_le_bytes);
        let fonts: Vec<_> = charsets.iter().map(|charset| [&[0; 12][..], &[*charset]].concat()).collect();
        let mut shared: Vec<_> = fonts.iter().map(|font| (FONT, &font[..])).collect();
        shared.extend(code_page.iter().map(|number| (CODE_PAGE, &number[..])));
        assert_eq!(texts(&xls(&records(0x500, &shared, &[(LABEL, &label(0, &encoding.encode(text).0))]))), text);
    }
}
