//! The hints for currency and decimal separator.

use symphony_extract::locale::{Currency, Separator, Settings};

use crate::{Page, compare};

/// Each input is a domain, the start of a page and a price, separated by `|`.
fn check_with(settings: Settings, cases: &[(&str, &str)]) {
    compare(cases, |input| {
        let [domain, head, price] = input.split('|').collect::<Vec<_>>()[..] else { panic!("{input}") };
        let url = format!("https://shop.{domain}/").parse().unwrap();
        Page { url, settings, ..Page::new(&format!("{head}<p class=v>{price}")) }.price()
    });
}

fn check(cases: &[(&str, &str)]) {
    check_with(Settings::default(), cases);
}

#[test]
fn a_shared_sign_takes_the_first_hint_that_uses_it() {
    check(&[
        ("ca||$5", "5.00 CAD"),
        ("com.au||$5", "5.00 AUD"),
        ("com|<link rel=canonical href=https://shop.com.ar/a>|$5", "5.00 ARS"),
        ("com|<html lang=es>|$5", "5.00 USD Currency"),
        ("co||$5", "5.00 USD"),
        ("com.co||$5.000", "5000.00 COP"),
        ("de||$5", "5.00 USD"),
        ("de||5", "5.00 EUR"),
        ("co.uk||5", "5.00 GBP"),
        ("ca||US$5", "5.00 USD"),
        ("dk||kr. 5", "5.00 DKK"),
        ("de||5 kr", "5.00 XXX Currency"),
        ("pk||Rs.5", "5.00 PKR"),
        ("com|<html lang=en-CA>|$5", "5.00 CAD"),
        ("com|<html lang=en><meta property=og:locale content=en_NZ>|$5", "5.00 NZD"),
        ("com|<html lang=sv>|5 kr", "5.00 SEK"),
        ("com|<html lang=zh-Hans>|¥5", "5.00 CNY"),
        ("no|<html lang=en-US>|5 kr", "5.00 NOK"),
        ("ca|<html lang=en-US>|$5", "5.00 USD Currency"),
        ("ca|<meta itemprop=priceCurrency content=USD>|$5", "5.00 USD"),
        ("ca|<meta itemprop=priceCurrency content=EUR>|$5", "5.00 CAD"),
        ("com|<meta property=product:price:currency content=SGD>|5", "5.00 SGD"),
        ("com|<script type=application/ld+json>{\"priceCurrency\" : \"MXN\"}</script>|$5", "5.00 MXN"),
        ("ca|<b itemprop=priceCurrency>USD</b><b itemprop=priceCurrency>CAD</b>|$5", "5.00 CAD"),
        ("com|<b itemprop=priceCurrency>AUD</b><b itemprop=priceCurrency>CAD</b>|$5", "5.00 AUD Currency"),
    ]);
}

#[test]
fn three_digits_are_doubted_only_if_they_are_ambiguous() {
    check(&[
        ("com||$1,234", "1234.00 USD"),
        ("com||€1,234", "1234.00 EUR"),
        ("com|<html lang=en>|€1.234", "1234.00 EUR"),
        ("com||1.234 €", "1234.00 EUR"),
        ("com||Rp 1,234", "1234.00 IDR"),
        ("com||IQD 25,000", "25000.000 IQD"),
        ("com||$1.234", "1234.00 USD Separator"),
        ("com||1,234 €", "1234.00 EUR Separator"),
        ("com|<html lang=es>|US$1.234", "1234.00 USD"),
        ("com|<html lang=en>|1,234 €", "1234.00 EUR"),
        ("com|<html lang=en>|$1.234", "1.234 USD Separator"),
        ("com|<html lang=de>|1,789 €/l", "1.789 EUR"),
        ("com||KWD 1,234", "1.234 KWD Separator"),
    ]);
}

#[test]
fn settings_beat_the_page_but_not_the_text() {
    let settings = Settings { currency: "cad".parse().ok(), decimal: Some(Separator::Comma) };
    check_with(
        settings,
        &[
            ("com|<meta itemprop=priceCurrency content=USD>|$5", "5.00 CAD"),
            ("de||5", "5.00 CAD"),
            ("com||5 €", "5.00 EUR"),
            ("com||£5", "5.00 GBP"),
            ("com||$1,234", "1.234 CAD"),
            ("com||$1.234", "1234.00 CAD"),
            ("com||$12.30", "12.30 CAD"),
        ],
    );
}

#[test]
fn only_a_code_is_a_currency() {
    assert_eq!("eur".parse::<Currency>().unwrap().to_string(), "EUR");
    for text in ["", "€", "euro", "ABC"] {
        assert!(text.parse::<Currency>().is_err(), "{text}");
    }
}
