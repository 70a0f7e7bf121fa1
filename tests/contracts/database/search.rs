//! Lists of items: order, search, filters.

use std::{collections::HashSet, time::Duration};

use serde_json::json;
use symphony_model::{item::Item, listing::ItemSelection, records::Incoming};
use symphony_store::SearchIndexer;
use symphony_tests::database::Database;

use super::{assert_invalid, incoming, item, message, open_as_leader, promises};

promises! {
    quick: [
        pages_neither_skip_nor_repeat_while_items_arrive,
        the_latest_comes_first,
        a_forged_cursor_or_limit_is_invalid,
        all_words_must_occur_whatever_their_case,
        wildcards_in_a_search_are_plain_text,
        a_filter_takes_one_site,
        a_filter_takes_one_value_of_a_field,
        sites_are_listed_in_order,
        a_changed_item_is_found_by_what_it_says_now,
    ],
    timed: [
        what_is_rare_is_found_at_once_and_all_else_in_bounded_steps,
    ],
}

async fn pages_neither_skip_nor_repeat_while_items_arrive(url: String) {
    let (database, token) = open_as_leader(&url).await;
    // The items of one batch have the same timestamp, so only their ids order them.
    let batch: Vec<_> = (0..100).map(incoming).collect();
    database.store_items(&token, &batch).await.unwrap();
    let expected: HashSet<_> = batch.iter().map(|incoming| incoming.item.id.clone()).collect();
    let mut seen = Vec::new();
    let mut cursor = None;
    for page in 0.. {
        let rows = database.items_page(&ItemSelection::default(), cursor.as_deref(), Some(7)).await.unwrap();
        assert!(rows.rows.len() <= 7);
        seen.extend(rows.rows.into_iter().map(|stored| stored.item.id));
        database.store_items(&token, &[incoming(1_000 + page), incoming(2_000 + page)]).await.unwrap();
        match rows.next {
            Some(next) => cursor = Some(next),
            None => break,
        }
    }
    assert_eq!(seen.len(), 100);
    assert_eq!(seen.into_iter().collect::<HashSet<_>>(), expected);
}

async fn the_latest_comes_first(url: String) {
    let (database, token) = open_as_leader(&url).await;
    assert_eq!(database.items(&ItemSelection::default()).await.unwrap().rows, []);
    for number in 0..60 {
        database.store_items(&token, &[incoming(number)]).await.unwrap();
    }
    let page = database.items(&ItemSelection::default()).await.unwrap();
    assert_eq!(page.rows.len(), 50);
    assert!(page.rows.is_sorted_by(|a, b| a.stored_at_ms >= b.stored_at_ms));
    let rest = database.items_page(&ItemSelection::default(), page.next.as_deref(), None).await.unwrap();
    assert_eq!((rest.rows.len(), rest.next), (10, None));
    let exact = database.items_page(&ItemSelection::default(), None, Some(60)).await.unwrap();
    assert_eq!((exact.rows.len(), exact.next), (60, None));
}

async fn a_forged_cursor_or_limit_is_invalid(url: String) {
    let (database, _) = open_as_leader(&url).await;
    for cursor in ["", "x", "00", "6974656d73", "'; DROP TABLE items; --"] {
        assert_invalid(database.items_page(&ItemSelection::default(), Some(cursor), None).await);
        assert_invalid(database.files(Some(cursor), None).await);
    }
    for limit in [0, 201, u32::MAX] {
        assert_invalid(database.items_page(&ItemSelection::default(), None, Some(limit)).await);
        assert_invalid(database.files(None, Some(limit)).await);
    }
    let long = ItemSelection { search: Some("a".repeat(100_000)), ..ItemSelection::default() };
    assert_invalid(database.items(&long).await);
    let many = ItemSelection { search: Some("a ".repeat(100)), ..ItemSelection::default() };
    assert_invalid(database.items(&many).await);
    assert_invalid(database.items(&ItemSelection { value: Some("x".into()), ..ItemSelection::default() }).await);
}

async fn all_words_must_occur_whatever_their_case(url: String) {
    let database = filled(&url).await;
    assert_eq!(found(&database, "GRÜNE").await, ["green"]);
    assert_eq!(found(&database, "  lampe \t grüne ").await, ["green"]);
    assert_eq!(found(&database, "lampe").await, ["green", "red"]);
    assert_eq!(found(&database, "lampe 12.30").await, ["green"]);
    assert_eq!(found(&database, "grüne rote").await, [""; 0]);
    assert_eq!(found(&database, "mp").await, ["green", "red"]);
    assert_eq!(found(&database, "oak").await, ["percent"]);
    assert_eq!(found(&database, "").await.len(), 4);
    assert_eq!(found(&database, "nul\0").await, [""; 0]);
}

async fn wildcards_in_a_search_are_plain_text(url: String) {
    let database = filled(&url).await;
    assert_eq!(found(&database, "100%").await, ["percent"]);
    assert_eq!(found(&database, "1%").await, [""; 0]);
    assert_eq!(found(&database, "a_b").await, ["underscore"]);
    assert_eq!(found(&database, "_").await, ["underscore"]);
    assert_eq!(found(&database, "\\").await, ["underscore"]);
    assert_eq!(found(&database, "'").await, ["percent"]);
}

async fn a_filter_takes_one_site(url: String) {
    let database = filled(&url).await;
    let query = ItemSelection { site: Some("other".into()), ..ItemSelection::default() };
    assert_eq!(ids(&database, &query).await, ["percent", "underscore"]);
    let query = ItemSelection { search: Some("oak".into()), ..query };
    assert_eq!(ids(&database, &query).await, ["percent"]);
    let query = ItemSelection { site: Some("oth%".into()), ..ItemSelection::default() };
    assert_eq!(ids(&database, &query).await, [""; 0]);
}

async fn a_filter_takes_one_value_of_a_field(url: String) {
    let database = filled(&url).await;
    let by = async |field: &str, value: &str| {
        let query = ItemSelection { field: Some(field.into()), value: Some(value.into()), ..ItemSelection::default() };
        ids(&database, &query).await
    };
    assert_eq!(by("material", "Oak's").await, ["percent"]);
    assert_eq!(by("material", "oak's").await, [""; 0]);
    assert_eq!(by("price", "12.30").await, ["green"]);
    assert_eq!(by("watts", "60").await, ["green"]);
    assert_eq!(by("watts", "7.5").await, ["red"]);
    assert_eq!(by("dimmable", "true").await, ["red"]);
    assert_eq!(by("$.odd\" ['name", "yes").await, ["underscore"]);
    assert_eq!(by("no such field", "x").await, [""; 0]);
    // HTML forms also send empty fields.
    assert_eq!(by("watts", "").await, ["green", "red"]);
    assert_eq!(by("", "").await.len(), 4);
}

async fn sites_are_listed_in_order(url: String) {
    let (empty, _) = open_as_leader(&url).await;
    assert_eq!(empty.sites_with_items().await.unwrap(), [""; 0]);
    assert_eq!(filled(&url).await.sites_with_items().await.unwrap(), ["other", "shop"]);
}

async fn a_changed_item_is_found_by_what_it_says_now(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let state = |title: &str, field: &str| Item {
        title: title.into(),
        fields: [(field.to_owned(), json!("Brass"))].into(),
        ..item(1)
    };
    let by = async |search: &str, field: Option<&str>| {
        let query =
            ItemSelection { search: Some(search.into()), field: field.map(str::to_owned), ..ItemSelection::default() };
        ids(&database, &query).await.len()
    };
    database.store_items(&token, &[message("a", state("Kettle", "metal"))]).await.unwrap();
    assert_eq!([by("kettle", None).await, by("brass", Some("metal")).await, by("", Some("met")).await], [1, 1, 0]);
    database.store_items(&token, &[message("b", state("Teapot", "surface"))]).await.unwrap();
    assert_eq!([by("kettle", None).await, by("brass", Some("metal")).await], [0, 0]);
    assert_eq!([by("teapot", None).await, by("brass", Some("surface")).await], [1, 1]);
}

/// A rare word is found in one request, before and after it is indexed. For words that are frequent or not indexed, each request scans a bounded
/// part of the list.
async fn what_is_rare_is_found_at_once_and_all_else_in_bounded_steps(url: String) {
    const ITEMS: usize = 40_500;
    let (database, token) = open_as_leader(&url).await;
    let oldest =
        Item { title: "Xy Zeppelin aba-bab".into(), fields: [("lift".to_owned(), json!("helium"))].into(), ..item(0) };
    database.store_items(&token, &[message("oldest", oldest.clone())]).await.unwrap();
    let numbers: Vec<_> = (1..ITEMS).collect();
    for numbers in numbers.chunks(500) {
        let mut batch: Vec<_> = numbers.iter().copied().map(incoming).collect();
        batch.iter_mut().filter(|_| numbers[0] < 30_000).for_each(|one| one.item.title += " stovepipe aba-b a-bab");
        database.store_items(&token, &batch).await.unwrap();
    }
    assert_searches(&database, &oldest).await;
    SearchIndexer::default().run(&database, &token, Duration::ZERO).await.unwrap();
    assert_searches(&database, &oldest).await;
}

async fn assert_searches(database: &Database, oldest: &Item) {
    let some = |text: &str| Some(text.to_owned());
    for query in [
        ItemSelection { search: some("zeppelin"), ..ItemSelection::default() },
        ItemSelection { search: some("xy eppel"), ..ItemSelection::default() },
        // Thousands of items have these trigrams.
        ItemSelection { search: some("aba-bab"), ..ItemSelection::default() },
        ItemSelection { field: some("lift"), ..ItemSelection::default() },
        ItemSelection { field: some("lift"), value: some("helium"), site: some("shop"), ..ItemSelection::default() },
    ] {
        assert_eq!(ids(database, &query).await, [oldest.id.as_str()], "{query:?}");
    }
    let nothing = ItemSelection { search: some("dirigible"), ..ItemSelection::default() };
    assert_eq!(database.items(&nothing).await.unwrap().next, None);
    let common = ItemSelection { search: some("product 12.30"), ..ItemSelection::default() };
    assert_eq!(ids(database, &common).await.len(), 50);

    // The index would have to read all matches to find the latest, so the list is scanned.
    let aged = ItemSelection { search: some("stovepipe"), ..ItemSelection::default() };
    let page = database.items(&aged).await.unwrap();
    assert_eq!(page.rows.len(), 0);
    let cursor = page.next.expect("an empty page of a scan has a cursor");
    assert_eq!(database.items_page(&aged, Some(&cursor), None).await.unwrap().rows.len(), 50);

    for (word, expected) in [("xy", vec![oldest.id.clone()]), ("qq", Vec::new())] {
        let query = ItemSelection { search: some(word), ..ItemSelection::default() };
        let mut cursor = None;
        let (mut found, mut pages) = (Vec::new(), 0);
        loop {
            let page = database.items_page(&query, cursor.as_deref(), None).await.unwrap();
            found.extend(page.rows.into_iter().map(|stored| stored.item.id));
            pages += 1;
            cursor = page.next;
            if cursor.is_none() {
                break;
            }
        }
        assert_eq!((found, pages), (expected, 5), "{word}");
    }
}

/// Returns a database with four items of two sites.
async fn filled(url: &str) -> Database {
    let (database, token) = open_as_leader(url).await;
    let entry = |id: &str, site: &str, title: &str, fields: serde_json::Value| -> Incoming {
        let fields = serde_json::from_value(fields).unwrap();
        message(id, Item { id: id.into(), site: site.into(), title: title.into(), fields, ..item(0) })
    };
    let price = json!({"amount": "12.30", "currency": "EUR"});
    let batch = [
        entry("green", "shop", "Grüne Lampe", json!({"price": price, "watts": 60})),
        entry("red", "shop", "Rote LAMPE", json!({"watts": 7.5, "dimmable": true})),
        entry("percent", "other", "100% wood", json!({"material": "Oak's"})),
        entry("underscore", "other", "a_b \\", json!({"$.odd\" ['name": "yes"})),
    ];
    database.store_items(&token, &batch).await.unwrap();
    database
}

async fn found(database: &Database, search: &str) -> Vec<String> {
    ids(database, &ItemSelection { search: Some(search.into()), ..ItemSelection::default() }).await
}

async fn ids(database: &Database, query: &ItemSelection) -> Vec<String> {
    let page = database.items(query).await.unwrap();
    let mut ids: Vec<_> = page.rows.into_iter().map(|stored| stored.item.id).collect();
    ids.sort();
    ids
}
