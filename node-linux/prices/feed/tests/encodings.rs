//! The encodings of lists.

use encoding_rs::{GBK, SHIFT_JIS, UTF_8, WINDOWS_1251, WINDOWS_1252};
use serde_json::json;
use symphony_feed::{Scope, check_next};
use symphony_model::lists::{FeedMemory, KeptEncoding, ListReading};

use crate::reading::{Read, all_items};

fn read(content: Vec<u8>, setting: Option<&str>, memory: &FeedMemory) -> Read {
    let settings = json!({"name": "acme", "currency": "EUR", "encoding": setting});
    let (report, list) = check_next(
        crate::APPLICATION,
        content.into(),
        &serde_json::from_value(settings).unwrap(),
        Scope::Whole,
        memory,
    );
    let items = list.map(|list| all_items(list, &report)).unwrap_or_default();
    Read { report, items, has_damaged_key: false }
}

/// Returns a list of one item, whose name is its key.
fn list_of(name: &[u8]) -> Vec<u8> {
    [b"name;price\r\n", name, b";5,50\r\n"].concat()
}

fn utf_16(name: &str) -> Vec<u8> {
    format!("name;price\r\n{name};5,50\r\n").encode_utf16().flat_map(u16::to_be_bytes).collect()
}

/// Returns the memory of a feed that an earlier release has read in this encoding.
fn keeping(name: &str) -> FeedMemory {
    let reading = read(list_of(b"Cup"), None, &FeedMemory::New).report.reading.unwrap();
    FeedMemory::Reading(ListReading { kept_encoding: KeptEncoding::Name(name.to_owned()), ..reading })
}

#[test]
fn a_long_list_is_read_like_a_short_one_wherever_its_characters_fall() {
    for (name, encoding) in
        [("不锈钢螺丝和螺母", GBK), ("ふた付きの鉄のフライパン", SHIFT_JIS), ("不锈钢螺丝和螺母", UTF_8)]
    {
        for shift in 0..2 {
            // One cell of this size has characters across all borders between parts, and at the end of the guess.
            let rows = (0..12).map(|row| format!("A{row};5,50;{name};{}\n", name.repeat(1500)));
            let list = format!("sku;price;name;text{}\n{}", "s".repeat(shift), rows.collect::<String>());
            let read = read(encoding.encode(&list).0.into(), None, &FeedMemory::New);
            assert!(read.report.format.ends_with(encoding.name()), "{}", read.report.format);
            assert_eq!(read.items[11].title, name);
        }
    }
}

#[test]
fn letters_far_below_the_first_one_count() {
    let rows: String = (0..300).map(|row| format!("A{row};5,50;Cup;{}\n", "x".repeat(1000))).collect();
    let list = format!("sku;price;name;°\n{rows}B;5,50;Чугунная сковорода с крышкой;x\n");
    let read = read(WINDOWS_1251.encode(&list).0.into(), None, &FeedMemory::New);
    assert_eq!(read.items[300].title, "Чугунная сковорода с крышкой");
}

#[test]
fn the_setting_decides_even_against_a_byte_order_mark() {
    let marked = |name: &[u8]| [b"\xef\xbb\xbf", &list_of(name)[..]].concat();
    for (content, setting) in [
        (marked("Küche".as_bytes()), None),
        (marked(b"K\xfcche"), Some("windows-1252")),
        (marked(b"K\x81che"), Some("CP850")),
        (list_of(b"K\x9fche"), Some("macintosh")),
        (utf_16("Küche"), Some("utf-16be")),
    ] {
        let read = read(content, setting, &FeedMemory::New);
        assert_eq!((read.items[0].title.as_str(), read.key()), ("Küche", vec!["name".to_owned()]), "{setting:?}");
    }
}

#[test]
fn a_list_that_is_refused_for_its_encoding_is_told_of_the_setting() {
    let is_told = |content| read(content, None, &FeedMemory::New).report.refusal.unwrap().contains("`encoding`");
    let with_price = |price: &[u8]| [b"SKU,Name,Price\r\nA1,Cup,", price, b"\r\n"].concat();
    assert_eq!([utf_16("Küche"), with_price(b"\xa34.50"), with_price(b"4.50.x")].map(is_told), [true, true, false]);
}

#[test]
fn a_feed_keeps_its_ids_in_the_encoding_of_an_earlier_release_and_after_a_change_to_utf_8() {
    for (kept, name, content) in [
        ("cp850", "Größe grün", list_of(b"Gr\x94\xe1e gr\x81n")),
        ("macintosh", "Café crème", list_of(b"Caf\x8e cr\x8fme")),
        ("UTF-16BE", "Küche", utf_16("Küche")),
        ("UTF-16BE", "Cup", utf_16("Cup")),
        ("UTF-8", "Küche \u{fffd}", list_of(b"K\xc3\xbcche \xff")),
        ("windows-1252", "Voucher £5", list_of(b"Voucher \xa35")),
        ("windows-1252", "Sieve 5µm 80°C", list_of(b"Sieve 5\xb5m 80\xb0C")),
    ] {
        let expected = read(list_of(name.as_bytes()), None, &FeedMemory::New);
        let mut memory = keeping(kept);
        for content in [content.clone(), list_of(name.as_bytes()), content] {
            let next = read(content, None, &memory);
            assert_eq!(next.ids(), expected.ids(), "{kept}: {:?}", next.items);
            memory = next.memory();
        }
    }
}

#[test]
fn a_kept_encoding_gives_way_to_the_setting_and_to_east_asian_text() {
    let set = read(list_of(&WINDOWS_1252.encode("Küche").0), Some("windows-1252"), &keeping("cp850"));
    assert_eq!((set.items[0].title.as_str(), set.memory().kept_encoding()), ("Küche", None));

    let name = "不锈钢螺丝和螺母工业用电动水泵".repeat(3);
    assert_eq!(read(list_of(&GBK.encode(&name).0), None, &keeping("windows-1252")).items[0].title, name);
}

#[test]
fn the_report_names_the_encoding_of_a_workbook_in_xml() {
    let format = read(include_bytes!("../../../readers/feed/tests/files/excel.xml").into(), None, &FeedMemory::New)
        .report
        .format;
    assert!(format.ends_with(", UTF-8"), "{format}");
}
