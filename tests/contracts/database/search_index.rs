//! The search index is built after the items are stored. No search may show how far it has got.

use std::{collections::BTreeMap, time::Duration};

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
use serde_json::json;
use sqlx::{AnyConnection, Connection as _};
use symphony_model::{erasure::Target, item::Item, listing::ItemSelection, records::Token};
use symphony_store::{SearchIndexer, Store};
use symphony_tests::database::Database;

use super::{
    assert_fenced,
    erasure::{erase, tables_with},
    guard::as_leader,
    item, leader, message, open_as_leader, promises, promote,
};

promises! {
    quick: [
        an_item_is_found_after_the_clock_was_set_back,
        an_item_is_found_that_the_last_release_has_stored_within_a_segment,
        a_negative_zero_is_found_as_zero,
        nothing_is_indexed_before_its_rest_or_by_a_former_leader,
        an_old_row_is_found_by_the_text_that_completes_it,
        an_erasure_leaves_nothing_in_the_index,
    ],
    timed: [
        searches_are_right_and_the_index_stays_small_while_items_change,
    ],
}

/// Items of [`with_words`] that fill a segment in both databases.
const SEGMENT: usize = 22;

/// Returns an item with a long text, so that few items fill a segment.
fn with_words(id: &str, title: &str, field: &str, at_ms: i64) -> Item {
    let fields = [(field.to_owned(), json!(title)), ("padding".to_owned(), json!("-".repeat(200_000)))].into();
    Item { id: id.into(), title: title.into(), fields, scraped_at_ms: at_ms, ..item(0) }
}

async fn store(database: &Database, token: &Token, item: Item) {
    database.store_items(token, &[message(&format!("{}-{}", item.id, item.scraped_at_ms), item)]).await.unwrap();
}

/// Stores the items `lamp-0`, `lamp-1` and so on.
async fn store_lamps(database: &Database, token: &Token, at_ms: i64) {
    for number in 0..SEGMENT {
        store(database, token, with_words(&format!("lamp-{number}"), "Lamp", "name", at_ms)).await;
    }
}

async fn index(database: &Store, token: &Token) {
    SearchIndexer::default().run(database, token, Duration::ZERO).await.unwrap();
}

/// Returns the number of the segments, and that of all entries in them.
async fn segments(url: &str) -> (i64, i64) {
    let count = "SELECT COUNT(*), CAST(COALESCE(SUM(len), 0) AS BIGINT) FROM search_segments WHERE last_id IS NOT NULL";
    sqlx::query_as(count).fetch_one(&mut AnyConnection::connect(url).await.unwrap()).await.unwrap()
}

async fn found(database: &Database, search: &str, field: &str, value: &str) -> Vec<String> {
    let some = |text: &str| Some(text.to_owned());
    let query = ItemSelection { search: some(search), field: some(field), value: some(value), ..Default::default() };
    let mut ids = Vec::new();
    let mut cursor = None;
    loop {
        let page = database.items_page(&query, cursor.as_deref(), None).await.unwrap();
        ids.extend(page.rows.into_iter().map(|stored| stored.item.id));
        cursor = page.next;
        if cursor.is_none() {
            break;
        }
    }
    ids.sort();
    ids
}

async fn searches_are_right_and_the_index_stays_small_while_items_change(url: String) {
    const ITEMS: i64 = 90;
    const WORDS: [&str; 8] = ["kettle", "settle", "größe", "12.30", "2.3", "-84", "电水壶", "a%b_c"];
    const FIELDS: [&str; 3] = ["name", "label", "two\nlines"];
    let (database, token) = open_as_leader(&url).await;
    let mut random = StdRng::seed_from_u64(1);
    let mut indexer = SearchIndexer::default();
    let mut stored = BTreeMap::new();

    for round in 0..10 {
        for number in 0..ITEMS {
            if round == 0 || random.random_bool(0.4) {
                let id = format!("item-{number}");
                let word = WORDS[random.random_range(0..WORDS.len())];
                let field = FIELDS[random.random_range(0..FIELDS.len())];
                store(&database, &token, with_words(&id, word, field, round)).await;
                stored.insert(id, (word, field));
            }
        }

        for is_indexed in [false, true] {
            if is_indexed {
                indexer.run(&database, &token, Duration::ZERO).await.unwrap();
            }
            let ids_with = |test: &dyn Fn(&str, &str) -> bool| -> Vec<String> {
                stored.iter().filter(|(_, (word, field))| test(word, field)).map(|(id, _)| id.clone()).collect()
            };
            for (sought, name) in WORDS.into_iter().zip(FIELDS.into_iter().cycle()) {
                let with_text = ids_with(&|word, _| word.contains(sought));
                let with_value = ids_with(&|word, field| word == sought && field == name);
                assert_eq!(found(&database, sought, "", "").await, with_text, "{round}: {sought}");
                assert_eq!(found(&database, "", name, sought).await, with_value, "{round}: {name} = {sought}");
            }
        }
        let (_, entries) = segments(&url).await;
        assert!((ITEMS / 2..=ITEMS * 3).contains(&entries), "{round}: {entries}");
    }
}

async fn an_item_is_found_after_the_clock_was_set_back(url: String) {
    let (database, token) = open_as_leader(&url).await;
    store_lamps(&database, &token, 1).await;
    index(&database, &token).await;
    let indexed = segments(&url).await;
    store(&database, &token, with_words("in time", "Teapot", "name", 1)).await;
    assert!(indexed.0 > 0 && segments(&url).await == indexed, "an ordinary write keeps the index");

    let a_day_ahead = "
        UPDATE items SET stored_at_ms = stored_at_ms + 86400000, derived_at_ms = derived_at_ms + 86400000;
        UPDATE search_segments SET last_at_ms = last_at_ms + 86400000;
        UPDATE change_ids SET indexed_until_ms = indexed_until_ms + 86400000";
    as_leader(&url, &token, a_day_ahead).await;
    store(&database, &token, with_words("kettle", "Kettle", "name", 1)).await;
    assert_eq!(found(&database, "kettle", "", "").await, ["kettle"]);
    assert_eq!(found(&database, "lamp", "", "").await.len(), SEGMENT);
}

async fn an_item_is_found_that_the_last_release_has_stored_within_a_segment(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let mut indexer = SearchIndexer::default();
    store_lamps(&database, &token, 1).await;
    indexer.run(&database, &token, Duration::ZERO).await.unwrap();
    let indexed = segments(&url).await;

    let next = leader(token.term + 1, 2);
    promote(&database, &next).await;
    indexer.run(&database, &next.token, Duration::ZERO).await.unwrap();
    assert_eq!(segments(&url).await, indexed, "a new leader keeps the index");
    let behind_the_clock = "UPDATE items SET search_text = 'kettle', term = term + 1 WHERE id = 'lamp-0'";
    as_leader(&url, &next.token, behind_the_clock).await;

    let last = leader(token.term + 2, 1);
    promote(&database, &last).await;
    indexer.run(&database, &last.token, Duration::ZERO).await.unwrap();
    assert_eq!(found(&database, "kettle", "", "").await, ["lamp-0"]);
}

async fn a_negative_zero_is_found_as_zero(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let frost = Item { id: "frost".into(), fields: [("celsius".to_owned(), json!(-0.0))].into(), ..item(0) };
    store(&database, &token, frost).await;
    store_lamps(&database, &token, 1).await;
    index(&database, &token).await;
    assert_eq!(found(&database, "", "celsius", "0.0").await, ["frost"]);
}

async fn nothing_is_indexed_before_its_rest_or_by_a_former_leader(url: String) {
    let (database, token) = open_as_leader(&url).await;
    store_lamps(&database, &token, 1).await;
    SearchIndexer::default().run(&database, &token, Duration::from_secs(3600)).await.unwrap();

    let next = leader(token.term + 1, 2);
    promote(&database, &next).await;
    assert_fenced(SearchIndexer::default().run(&database, &token, Duration::ZERO).await, Some(&next));
    assert_eq!(segments(&url).await, (0, 0));
}

async fn an_old_row_is_found_by_the_text_that_completes_it(url: String) {
    let (database, token) = open_as_leader(&url).await;
    store(&database, &token, with_words("cafe", "Café", "name", 1)).await;
    store_lamps(&database, &token, 1).await;
    as_leader(&url, &token, "UPDATE items SET search_text = 'café' WHERE id = 'cafe'").await;
    index(&database, &token).await;
    assert_eq!(found(&database, "cafe", "", "").await, [""; 0]);

    as_leader(&url, &token, "UPDATE items SET derived_at_ms = NULL WHERE id = 'cafe'").await;
    database.catch_up_items(&token).await.unwrap();
    assert_eq!(found(&database, "cafe", "", "").await, ["cafe"]);
}

async fn an_erasure_leaves_nothing_in_the_index(url: String) {
    const SECRET: &str = "quixotry";
    let (database, token) = open_as_leader(&url).await;
    let mut indexer = SearchIndexer::default();
    // The item's first state stays behind in a segment that its second state is not in.
    for at_ms in [1, 2] {
        store(&database, &token, with_words(SECRET, "Meter", "name", at_ms)).await;
        for number in 0..SEGMENT {
            store(&database, &token, with_words(&format!("lamp-{at_ms}-{number}"), "Lamp", "name", 1)).await;
        }
        indexer.run(&database, &token, Duration::ZERO).await.unwrap();
    }
    assert!(tables_with(&url, SECRET).await.contains(&"search_parts".to_owned()));
    let (count, entries) = segments(&url).await;

    erase(&database, &token, Target::Item(SECRET.into()), false).await;
    assert_eq!(tables_with(&url, SECRET).await, [""; 0]);
    assert_eq!(segments(&url).await, (count, entries - 2));
    assert_eq!(found(&database, "lamp", "", "").await.len(), 2 * SEGMENT);
}
