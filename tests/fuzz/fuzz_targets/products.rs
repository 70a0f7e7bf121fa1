//! Any page yields products that keep the promises of `read`. The input is read as HTML, as JSON-LD and as a
//! script.

#![no_main]

use std::{collections::HashSet, time::Duration};

use symphony_extract::{
    html::{Deadline, parse},
    locale::{Locale, Settings},
    known_fields::FIELDS,
};
use symphony_prices_extract::{Product, VARIANTS_MAX, read};
use url::Url;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let text = String::from_utf8_lossy(bytes);
    check_page(&text);
    check_page(&format!("<script type=application/ld+json>{text}</script>"));
    check_page(&format!("<title>Kettle</title><script>{text}</script>"));
    check_page(&format!("<title>Kettle</title><script id=__NUXT_DATA__>{text}</script>"));
});

fn check_page(page: &str) {
    let url = Url::parse("https://shop.example/p/kettle-471100?variant=2").unwrap();
    let deadline = Deadline::after(Duration::from_secs(3600));
    let Ok(html) = parse(page, deadline) else { return };
    let locale = Locale::from_page(&html, &url, Settings::default());
    let products = read(&html, &url, &locale, deadline).unwrap();
    assert_eq!(read(&html, &url, &locale, deadline).unwrap(), products, "a second reading differs");

    assert!(products.own.is_empty() || products.listed.is_empty());
    assert!(products.own.len() <= VARIANTS_MAX);
    let variants: HashSet<_> = products.own.iter().map(|product| &product.variant).collect();
    assert_eq!(variants.len(), products.own.len(), "two entries are the same variant");
    let addresses: HashSet<_> = products.listed.iter().filter_map(|product| product.url.as_ref()).collect();
    assert_eq!(addresses.len(), products.listed.len(), "a listed product has no address of its own");
    for product in &products.listed {
        assert!(product.fields.contains_key("name") && product.fields.contains_key("price"));
    }
    products.own.iter().chain(&products.listed).for_each(check_product);
}

fn check_product(product: &Product) {
    let amount = |name| product.fields.get(name).map(|it| it.0["amount"].as_str().unwrap().parse::<f64>().unwrap());
    assert!(product.doubts.iter().all(|(name, doubt)| doubt.value == product.fields[name].0));
    for (name, (value, _)) in &product.fields {
        assert!(FIELDS.contains(name));
        let text = value.as_str().unwrap_or_default();
        match *name {
            "price" => assert!(amount("price").unwrap() > 0.0),
            "old_price" => {
                assert!(amount("old_price").unwrap() > amount("price").unwrap());
                assert_eq!(value["currency"], product.fields["price"].0["currency"]);
            }
            "availability" => assert!(matches!(text, "in_stock" | "out_of_stock" | "preorder")),
            "image" => assert!(matches!(Url::parse(text).unwrap().scheme(), "http" | "https")),
            "gtin" => {
                let digits = format!("{text:0>14}").into_bytes();
                let sum: u32 = digits.iter().zip([3, 1].repeat(7)).map(|(it, by)| u32::from(it - b'0') * by).sum();
                assert!(matches!(text.len(), 8 | 12..=14) && sum.is_multiple_of(10));
            }
            _ => {
                assert!((1..=500).contains(&text.len()) && !text.contains(char::is_control));
                assert_eq!(text, text.split_whitespace().collect::<Vec<_>>().join(" "));
            }
        }
    }
}
