//! Decodes and parses any bytes as a page, and reads money and numbers from it.

#![no_main]

use std::time::Duration;

use libfuzzer_sys::fuzz_target;
use scraper::Html;
use symphony_extract::{
    encoding::decode,
    html::{Deadline, parse},
    locale::{Currency, Locale, Separator, Settings},
    money::{self, Reading, StatedPrice},
    number, text,
};
use url::Url;

fuzz_target!(|body: &[u8]| {
    let url = Url::parse("https://shop.example/").unwrap();
    let decoded = decode(body, None, &url);
    if let Ok(valid) = str::from_utf8(body)
        && decoded.encoding.name() == "UTF-8"
    {
        assert!(valid.ends_with(&*decoded.text));
    }
    let page = &*decoded.text;
    let Ok(html) = parse(page, Deadline::after(Duration::from_secs(3600))) else { return };
    check_tree(page, &html);

    let decimal = [None, Some(Separator::Point), Some(Separator::Comma)][body.len() % 3];
    let locale = Locale::from_page(&html, &url, Settings { currency: None, decimal });
    check(&money::from_text(page, &locale), &locale);
    check(&money::from_data(page, None, &locale), &locale);
    check(&money::from_data("1.500", Some(page), &locale), &locale);
    money::has_currency(page);
    assert!(number::from_text(page, &locale).is_none_or(|it| it.is_number()));

    let elements = || html.root_element().descendent_elements().take(12);
    check(&money::from_matches(elements().skip(3), &locale), &locale);
    for element in elements() {
        check(&money::from_element(element, &locale), &locale);
        assert!(number::from_element(element, &locale).is_none_or(|it| it.is_number()));
        let shown = text::text_of(element);
        assert_eq!(text::fold(&shown), shown);
        assert!(shown.len() <= text::released_text_of(element).len());
    }
});

/// Compares the tree with that of html5ever's own tokenizer.
fn check_tree(page: &str, html: &Html) {
    // The comments that processing instructions become may differ. html5ever drops a byte order mark after a script,
    // and keeps the first line break of a `pre` after a parse error.
    let lower = page.to_ascii_lowercase();
    if !["<?", "\u{feff}", "<pre", "<listing", "<textarea"].iter().any(|it| lower.contains(it)) {
        assert_eq!(html.html(), Html::parse_document(page).html());
    }
}

fn check(reading: &Reading, locale: &Locale<'_>) {
    for money in reading.price.iter().chain(&reading.old_price) {
        check_amount(money, locale);
    }
    let Some(price) = &reading.price else { return };
    assert!(price.currency != Currency::UNKNOWN || reading.doubt.is_some(), "{reading:?}");
    if let Some(old) = &reading.old_price {
        assert!(old.currency == price.currency && old.cmp_amount(price).is_gt(), "{reading:?}");
    }
}

/// An amount is a plain number, and is read back as it is.
fn check_amount(money: &StatedPrice, locale: &Locale<'_>) {
    let digits = money.amount.strip_prefix('-').unwrap_or(&money.amount);
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, "0"));
    assert!([whole, fraction].iter().all(|it| !it.is_empty() && it.bytes().all(|byte| byte.is_ascii_digit())));
    assert!(whole == "0" || !whole.starts_with('0'), "{money:?}");
    // Data rounds long fractions, and the `decimal` setting may apply to three digits.
    if fraction.len() <= 10 && fraction.len() != 3 {
        assert_eq!(money::from_data(&money.amount, Some(money.currency.code()), locale).price.as_ref(), Some(money));
    }
}
