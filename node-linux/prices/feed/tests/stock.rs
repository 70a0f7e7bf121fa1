//! A phrase about the stock means the same on a page, in the text of a selector, and in a list.

// Helpers of tests may panic.

use std::{ops::ControlFlow, time::Duration};

use serde_json::json;
use symphony_extract::{
    html::{Deadline, parse},
    locale::{Locale, Settings},
};
use symphony_feed::{Scope, check};
use symphony_model::stock::{
    PHRASES, Place,
    Stock::{self, InStock, OutOfStock, Preorder},
    TERMS,
};

/// Returns the stock of a product with this availability in its structured data, and this text below its price.
fn on_page(availability: &str, text: &str) -> Option<Stock> {
    let offer = json!({"price": 30, "priceCurrency": "EUR", "availability": availability});
    let data = json!({"@type": "Product", "name": "Kettle", "offers": offer});
    let page = format!("<script type=application/ld+json>{data}</script><h1>Kettle</h1><p>€30</p><p>{text}</p>");
    let (url, deadline) = ("https://shop.example/kettle".parse().unwrap(), Deadline::after(Duration::from_secs(600)));
    let html = parse(&page, deadline).unwrap();
    let products =
        symphony_prices_extract::read(&html, &url, &Locale::from_page(&html, &url, Settings::default()), deadline)
            .unwrap();
    Stock::from_name(products.own[0].fields.get("availability")?.0.as_str()?)
}

/// Returns the stock of a selector's text, and that of a list's cell.
fn in_fields(text: &str) -> [Option<Stock>; 2] {
    let settings = serde_json::from_value(json!({"name": "acme", "path": "*"})).unwrap();
    let (_, list) =
        check(crate::APPLICATION, format!("sku;price;stock\n1;30 EUR;\"{text}\"\n").into(), &settings, Scope::Whole);
    let mut items = Vec::new();
    let collect = |_, item| {
        items.push(item);
        ControlFlow::Continue(())
    };
    list.unwrap().items(0, collect).unwrap();
    [Stock::from_value(&text.into()), Stock::from_item(&items[0])]
}

#[track_caller]
fn assert_means(text: &str, stock: Option<Stock>, place: Place) {
    assert_eq!(in_fields(text), [stock; 2], "{text}");
    assert_eq!(on_page("", text), stock.filter(|_| place == Place::Anywhere), "{text}");
}

#[test]
fn every_phrase_means_the_same_for_pages_selectors_and_lists() {
    let mut clear = Vec::new();
    for (stock, place, phrases) in &PHRASES {
        for phrase in phrases.all() {
            // A stem may also be a whole phrase of an earlier row.
            clear.extend((*place == Place::Anywhere).then_some(phrase));
            assert_means(phrase, Some(*stock), if clear.contains(&phrase) { Place::Anywhere } else { Place::Field });
        }
    }
}

#[test]
fn every_term_of_structured_data_means_the_same_for_pages_selectors_and_lists() {
    for (stock, terms) in TERMS {
        for term in terms.iter().flat_map(|term| [(*term).to_owned(), format!("https://schema.org/{term}")]) {
            assert_eq!((on_page(&term, ""), in_fields(&term)), (Some(stock), [Some(stock); 2]), "{term}");
        }
    }
}

#[test]
fn the_words_around_a_phrase_count_everywhere() {
    for (stock, place, texts) in [
        (Some(InStock), Place::Anywhere, "Nu op voorraad|På lager|Còn hàng|In stock, ships from Berlin|Only few left"),
        (Some(InStock), Place::Anywhere, "10 in stock|10.0 in stock|StatusIn stock|5 in stock (can be backordered)"),
        (Some(InStock), Place::Field, "Back in stock"),
        // A label makes a field of a text.
        (Some(InStock), Place::Anywhere, "Verfügbarkeit: 5|Disponibilité : immédiate"),
        (Some(OutOfStock), Place::Anywhere, "Niet leverbaar|Inte i lager|Nie je na sklade|Nu este în stoc|暂时没有货"),
        (
            Some(OutOfStock),
            Place::Anywhere,
            "Nicht mehr vorrätig|В наличии: нет|Skladem 0 ks|0,00 in stock|Only 0 left",
        ),
        (Some(OutOfStock), Place::Anywhere, "Sold out - tell me when it is available|E\u{301}puise\u{301}"),
        (Some(OutOfStock), Place::Field, "Not currently available|Rupture, bientôt en stock|Indisponibile"),
        (Some(Preorder), Place::Field, "Available on backorder|Available for order|Backordered"),
        (None, Place::Anywhere, "Snart i lager|Skladem od 3. 5.|Ab 3. Mai auf Lager|In stock, from May|Plus en stock"),
        (None, Place::Anywhere, "Almost sold out|If sold out, call us|Tell me when in stock|In stock no more than 3"),
        (None, Place::Anywhere, "Pick up in Stockholm|Freilager|Épuisette|Verfügbarkeit: auf Anfrage|Week 12.05"),
    ] {
        texts.split('|').for_each(|text| assert_means(text, stock, place));
    }
}
