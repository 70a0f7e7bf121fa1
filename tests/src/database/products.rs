//! The comparison of sources, and the items that users join or part.

use serde_json::{Value, json};
use symphony_model::{
    alert::Rules,
    item::{Item, Money},
    listing::comparison::{ComparedProduct, ComparisonSelection},
    records::{Incoming, Token},
    run::RunMessage,
};
use symphony_store::{MatchChoice, Store};

use super::{assert_invalid, item, message, open_as_leader, promises};

promises![
    the_cheapest_offer_in_stock_is_marked_in_its_own_currency,
    a_comparison_follows_every_change,
    a_users_choice_overrules_the_numbers_and_is_remembered,
];

const GTINS: [&str; 3] = ["4006381333931", "0036000291452", "96385074"];

/// Returns a message whose item has the id `SITE TITLE`.
fn offer(at_ms: i64, id: &str, price: &str, mut fields: Value) -> Incoming {
    let (site, title) = id.split_once(' ').unwrap();
    fields["price"] = json!(price.parse::<Money>().unwrap());
    let fields = serde_json::from_value(fields).unwrap();
    let item = Item { id: id.into(), site: site.into(), title: title.into(), fields, scraped_at_ms: at_ms, ..item(0) };
    message(&format!("{id} {at_ms}"), item)
}

async fn filled(url: &str) -> (Store, Token) {
    let (database, token) = open_as_leader(url).await;
    let batch = [
        offer(1, "mine pen", "€10", json!({"gtin": GTINS[0]})),
        offer(1, "acme pen", "€8", json!({"ean": format!("0{}", GTINS[0]), "brand": "Ink", "mpn": "P-100"})),
        offer(1, "bolt pen", "€5", json!({"brand": "INK GmbH", "mpn": "p100", "stock": 0})),
        offer(1, "mine cup", "€4", json!({"gtin": GTINS[1]})),
        offer(1, "acme cup", "€5", json!({"gtin": GTINS[1][1..]})),
        offer(1, "bolt cup", "$1", json!({"gtin": GTINS[1]})),
        offer(1, "mine ham", "€3", json!({"gtin": "2000000000015"})),
        offer(1, "acme saw", "€2", json!({"gtin": "2000000000015"})),
    ];
    database.store_items(&token, &batch).await.unwrap();
    (database.into(), token)
}

/// Returns all pages, with each product as its difference and its sources. The cheapest has a star.
async fn rows(store: &Store, query: &[(&str, &str)]) -> Vec<String> {
    let selection = ComparisonSelection::from_parameters(query.iter().copied()).unwrap();
    let words = |ComparedProduct { title, difference_percent, offers, .. }| {
        let sources = offers.iter().map(|it| format!(" {}{}", it.source, if it.cheapest { "*" } else { "" }));
        format!("{title} {}{}", json!(difference_percent), sources.collect::<String>())
    };
    let (mut rows, mut cursor) = (Vec::new(), None::<String>);
    loop {
        let page = store.compare(selection.clone(), cursor.as_deref(), Some(1)).await.unwrap();
        rows.extend(page.rows.into_iter().map(words));
        cursor = page.next;
        if cursor.is_none() {
            assert_eq!(rows.len() as u64, page.total);
            return rows;
        }
    }
}

async fn the_cheapest_offer_in_stock_is_marked_in_its_own_currency(url: String) {
    let ((store, _), mine) = (filled(&url).await, ("mine", "mine"));
    let (pen, cup) = ("pen 25.0 mine acme* bolt", "cup -20.0 mine* acme bolt");
    assert_eq!(rows(&store, &[mine]).await, [pen, cup]);
    assert_eq!(rows(&store, &[mine, ("ascending", "true")]).await, [cup, pen]);
    assert_eq!(rows(&store, &[mine, ("undercut", "true")]).await, [pen]);
    assert_eq!(rows(&store, &[mine, ("unmatched", "true")]).await.len(), 4);
    // Only the offer of a third source tells that the two pens are the same.
    store.forget_offers();
    let mut found = rows(&store, &[mine, ("source", "bolt")]).await;
    found.sort();
    assert_eq!(found, ["cup null mine bolt", "pen null mine* bolt"]);
    assert_invalid(store.compare(ComparisonSelection::default(), Some("1"), None).await);
}

async fn a_comparison_follows_every_change(url: String) {
    let ((store, token), query) = (filled(&url).await, [("mine", "mine"), ("source", "acme")]);
    // Another node has the offers in its memory.
    let reader = Store::open(&url, None).await.unwrap();
    assert_eq!(rows(&reader, &query).await, ["pen 25.0 mine acme*", "cup -20.0 mine* acme"]);
    let later = [
        offer(2, "acme cup", "€2", json!({"gtin": GTINS[1]})),
        offer(2, "mine ham", "€3", json!({"gtin": GTINS[2]})),
        offer(2, "acme ham", "€3", json!({"gtin": GTINS[2]})),
    ];
    store.store_items(&token, &later, &Rules::default()).await.unwrap();
    let run = RunMessage { site: "acme".into(), started_at_ms: 3, gone: vec!["acme pen".into()], result: None };
    store.store_run(&token, &run, &Rules::default(), None).await.unwrap();
    assert_eq!(rows(&reader, &query).await, ["cup 100.0 mine acme*", "ham 0.0 mine* acme*"]);
}

async fn a_users_choice_overrules_the_numbers_and_is_remembered(url: String) {
    let ((store, token), query) = (filled(&url).await, [("mine", "mine"), ("source", "acme")]);
    let before = rows(&store, &query).await;
    for (id, choice) in [("mine ham", MatchChoice::With("acme saw")), ("acme pen", MatchChoice::Apart)] {
        assert!(store.choose_match(&token, id, choice).await.unwrap());
    }
    assert!(!store.choose_match(&token, "mine pen", MatchChoice::With("unknown")).await.unwrap());
    store.store_items(&token, &[offer(2, "acme saw", "€1", json!({}))], &Rules::default()).await.unwrap();
    for store in [&store, &Store::open(&url, None).await.unwrap()] {
        assert_eq!(rows(store, &query).await, ["ham 200.0 mine acme*", "cup -20.0 mine* acme"]);
        assert_eq!(store.offers_of("acme saw").await.unwrap().0.len(), 2);
    }
    for id in ["mine ham", "acme pen"] {
        store.choose_match(&token, id, MatchChoice::ByNumbers).await.unwrap();
    }
    assert_eq!(rows(&store, &query).await, before);
}
