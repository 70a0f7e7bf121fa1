//! Small files that stand for huge tables are read or refused in little memory.
//!
//! This is the only test of its program, because it measures the process.

#![cfg(target_os = "linux")]
// Helpers of tests may panic.
#![allow(clippy::unwrap_used)]

#[path = "../../../readers/feed/tests/samples/mod.rs"]
mod samples;

use std::{fs, io::Write as _};

use samples::{ods, read_with, records, sheet, xls, xlsx, zipped};
use symphony_feed::Scope;
use symphony_model::feed::FeedSettings;

/// The application with which the tests read their lists.
const APPLICATION: &dyn symphony_feed::TableReader = &symphony_prices_feed::PriceLists;

/// Most memory that a glance may add, in KiB. The leader may read a whole list at the same time.
const GROWTH_MAX: usize = 32 << 10;

/// Returns the peak of the resident memory, in KiB.
fn peak() -> usize {
    let status = fs::read_to_string("/proc/self/status").unwrap();
    status.split_once("VmHWM:").unwrap().1.split_whitespace().next().unwrap().parse().unwrap()
}

/// Returns a gzip file with this start, and then 200 MiB of a piece.
fn endless(start: &str, piece: &str) -> Vec<u8> {
    let gzipped = |text: &str| {
        let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        gzip.write_all(text.as_bytes()).unwrap();
        gzip.finish().unwrap()
    };
    // With a byte order mark, no search for the encoding meets the limit first.
    let mark = if start.starts_with("PK") { "" } else { "\u{feff}" };
    [gzipped(&format!("{mark}{start}")), gzipped(&piece.repeat((1 << 20) / piece.len())).repeat(200)].concat()
}

#[test]
fn a_small_file_takes_little_memory() {
    let text = "x".repeat(500_000);
    let shared_row = format!("<row>{}</row>", r#"<c t="s"><v>0</v></c>"#.repeat(250));
    let far_cell = [0xff, 0xff, 0xff, 0, 0, 0, 6, 0, 0, 0];
    let repeated = |rows: u32, columns: u32| {
        let cell = format!(r#"<table-cell number-columns-repeated="{columns}"><p>{text}</p></table-cell>"#);
        ods(&format!(r#"<table-row number-rows-repeated="{rows}">{cell}</table-row>"#))
    };
    let names: Vec<_> = (0..25_000).map(|number| number.to_string()).collect();
    let paths: String = (0..6000).map(|number| format!("<a{number}/>")).collect();
    let files = [
        (
            "shared text",
            xlsx(&sheet(&shared_row.repeat(60)), format!("<si><t>{text}</t></si>").as_bytes(), b""),
            "16 MiB",
        ),
        (
            "styles",
            xlsx(&sheet(""), b"", format!("<cellXfs>{}</cellXfs>", "<xf/>".repeat(2_000_000)).as_bytes()),
            "16 MiB",
        ),
        (
            "far cell",
            xls(&records(0x600, &[], &[(0x27e, &[0, 0, 0, 0, 0, 0, 6, 0, 0, 0]), (0x27e, &far_cell)])),
            "no column",
        ),
        (
            "cells written again",
            records(0x600, &[], &[(0x27e, &far_cell[..]), (0xbe, &[0; 8000])].repeat(300)),
            "16 MiB",
        ),
        ("repeated rows", repeated(u32::MAX, 1), "16 MiB"),
        ("repeated cells", repeated(1, u32::MAX), "16 MiB"),
        ("directory", zipped(&names.iter().map(|name| (name.as_str(), &b""[..])).collect::<Vec<_>>()), "1 MiB"),
        ("packed workbook", endless("PK\x03\x04", "x"), "16 MiB"),
        ("text", endless("<a><b>", "x"), "1 MiB"),
        ("pieces of text", endless("<a><b>", &format!("{text}&amp;")), "1 MiB"),
        ("texts of all levels", endless("<a>", &format!("<b>{text}")), "16 MiB"),
        ("levels", endless("<a>", "<b>"), "100 levels"),
        ("paths", format!("<l>{paths}</l>").into(), "5,000"),
        ("attribute", endless("<html><table><td title='", "x"), "1 MiB"),
        ("element of JSON", endless(r#"[{"a": ""#, "x"), "1 MiB"),
        ("line of JSON", endless(r#"{"a": "#, "["), "1 MiB"),
        ("members", format!("[{{\"{}\": 1}}]", names.join("\": 1, \"")).into(), "256"),
        ("quotes", endless("sku;price\na;\"", "x"), "1 MiB"),
    ];
    for (name, content, cause) in files {
        // This starts the peak anew.
        fs::write("/proc/self/clear_refs", "5").unwrap();
        let before = peak();
        let (report, _) = read_with(content, &FeedSettings::default(), Scope::Glance);
        let refusal = report.refusal.unwrap_or_default();
        assert!(refusal.contains(cause), "{name}: {refusal}");
        assert!(peak() - before < GROWTH_MAX, "{name}: {} KiB", peak() - before);
    }
}
