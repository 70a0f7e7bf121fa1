//! Numbers in markup and text.

use serde_json::{Value, json};
use symphony_extract::{
    locale::{Separator, Settings},
    number,
};

use crate::{Page, compare};

fn number(text: &str) -> Option<Value> {
    number::from_text(text, &Page::new("").locale())
}

fn check(cases: &[(&str, &str)]) {
    compare(cases, |markup| {
        let page = Page::around(markup);
        number::from_element(page.matches()[0], &page.locale()).unwrap_or_default().to_string()
    });
}

#[test]
fn numbers_are_read_whatever_the_place_they_come_from() {
    let cases = [
        ("4.6 out of 5", json!(4.6)),
        ("4,6", json!(4.6)),
        ("(128 reviews)", json!(128)),
        ("1,234", json!(1234)),
        ("1.234", json!(1.234)),
        ("0,125 kg", json!(0.125)),
        ("1,234,567", json!(1_234_567)),
        ("1.234.567", json!(1_234_567)),
        ("1.234,5", json!(1234.5)),
        ("1,234.5", json!(1234.5)),
        ("1 234,5", json!(1234.5)),
        ("1\u{202f}234\u{202f}567", json!(1_234_567)),
        ("1'234.50", json!(1234.5)),
        ("12,34,567.00", json!(1_234_567)),
        ("12 3456", json!(12)),
        ("1234.567", json!(1234.567)),
        ("1234,567", json!(1234.567)),
        (".5", json!(0.5)),
        ("-5", json!(-5)),
        ("− 5.5", json!(-5.5)),
        ("A-5", json!(5)),
        ("3-5", json!(3)),
        ("5.0", json!(5)),
        ("007", json!(7)),
        ("45%", json!(45)),
        ("1.2.3 then 7", json!(7)),
        ("12 items.", json!(12)),
        ("12,-", json!(12)),
    ];
    for (text, expected) in cases {
        assert_eq!(number(text), Some(expected), "{text:?}");
    }
    for text in ["", "none", "-", ".", "1.2.3", "23.11.2026", "1,23,4"] {
        assert_eq!(number(text), None, "{text:?}");
    }
}

#[test]
fn a_number_too_large_for_any_type_is_no_number() {
    assert_eq!(number(&"9".repeat(400)), None);
    assert_eq!(number(&"9".repeat(30)), Some(json!(1e30)));
}

#[test]
fn markup_and_words_do_not_change_a_number() {
    check(&[
        ("<b>4.7</b><b>310 reviews</b>", "4.7"),
        ("<b>4</b><b>310 reviews</b>", "4"),
        ("<b>4</b> <b>310</b>", "4"),
        ("<b>4</b><b>31</b>", "4"),
        ("<b>4</b><b>3 reviews</b>", "4"),
        ("<b>4</b>.<b>7</b>", "4.7"),
        ("<b>1</b>,310", "1310"),
        ("<b>1</b><b>&nbsp;</b><b>310</b>", "1310"),
        ("39<sup>85</sup>", "39.85"),
        ("39<sup>1</sup>", "39"),
        ("Reviews<sup>31</sup>", "31"),
        ("10, 20", "10"),
        ("<b hidden>0</b><s>9</s>7", "7"),
        ("Art.31", "31"),
        ("Width - 31", "31"),
        ("Low: -3", "-3"),
        ("٣١", "31"),
    ]);
}

#[test]
fn the_decimal_setting_decides_about_three_digits() {
    let page = Page { settings: Settings { decimal: Some(Separator::Comma), currency: None }, ..Page::new("") };
    for (text, expected) in [("1,234", json!(1.234)), ("1.234", json!(1234)), ("4.5", json!(4.5))] {
        assert_eq!(number::from_text(text, &page.locale()), Some(expected), "{text}");
    }
}
