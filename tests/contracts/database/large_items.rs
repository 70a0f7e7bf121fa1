//! Items with many values are written and read a few at a time, and none is lost on the way.

use std::{collections::BTreeMap, time::Duration};

use serde_json::json;
use symphony_model::{
    alert::{Event, Rules},
    change::{Change, ChangeKind, ChangeQuery},
    item::{Item, weight::Weight},
    listing::ItemSelection,
    records::{Incoming, Token},
};
use symphony_store::Store;

use super::{
    alerts::{mails, rule},
    changes::checked,
    item, message, open_as_leader, promises,
};

promises! {
    quick: [
        a_long_text_changes_nothing_else_that_is_stored,
    ],
    timed: [
        large_states_of_one_item_are_applied_in_the_order_of_their_times,
        small_messages_replace_large_items,
        short_pages_and_a_scan_have_each_large_item_once,
        the_alerts_about_large_items_are_all_sent,
    ],
}

/// Items in a test. Three of them fit on a page, and one into a step.
const COUNT: usize = 5;

fn large(number: usize, at_ms: i64) -> Incoming {
    // Each of these lists counts as three values.
    let samples = vec![json!([]); Weight::PAGE_MAX.values / 10];
    let fields = [("samples".to_owned(), samples.into()), ("at".to_owned(), at_ms.into())].into();
    message(&format!("large-{number}-{at_ms}"), Item { fields, scraped_at_ms: at_ms, ..item(number) })
}

async fn store_all(store: &Store, token: &Token, messages: impl IntoIterator<Item = Incoming>, rules: &Rules) {
    let receipts = store.store_batch(token, checked(messages, &BTreeMap::new()), rules).await.unwrap();
    assert!(receipts.iter().all(|receipt| !receipt.outdated), "{receipts:?}");
}

/// Returns the pages of the stream of changes.
async fn stream(store: &Store) -> Vec<Vec<Change>> {
    let mut pages = Vec::new();
    let mut query = ChangeQuery::default();
    loop {
        let feed = store.marked_change_feed(&query).await.unwrap().unwrap().0;
        pages.push(feed.rows);
        query.cursor = Some(feed.next);
        if !feed.more {
            return pages;
        }
    }
}

/// SQLite gets long rows in another way than short ones. The states pass each statement that writes items or changes.
async fn a_long_text_changes_nothing_else_that_is_stored(url: String) {
    const UNIT: &str = "\"ä\"\\\n\0";
    let (database, token) = open_as_leader(&url).await;
    let mut stored = Vec::new();
    for repeats in [1, 20_000] {
        let id = format!("item-{repeats}");
        for (at_ms, title, amount) in [(10, "null", "5"), (30, "null", "4.50"), (40, "[1]", "4"), (20, "late", "6")] {
            let text = format!("{}{at_ms}", UNIT.repeat(repeats));
            let fields = json!({"price": {"amount": amount, "currency": "EUR"}, "text": text, "big": 1e17});
            let fields = serde_json::from_value(fields).unwrap();
            let state = Item { id: id.clone(), title: title.into(), fields, scraped_at_ms: at_ms, ..item(0) };
            database.store_items(&token, &[message(&format!("{id}-{at_ms}"), state)]).await.unwrap();
        }
        assert_eq!(database.retire_items(&token, "shop", std::slice::from_ref(&id), 50).await.unwrap(), 1);

        let listed = Store::item(&database, &id).await.unwrap().unwrap();
        let query = ChangeQuery { item: Some(id.clone()), late: true, ..ChangeQuery::default() };
        let history = database.history(&query).await.unwrap().rows;
        let history: Vec<_> = history.iter().map(|change| (change.kind, change.at_ms, &change.values)).collect();
        assert_eq!(history.len(), 5);

        let all = json!([listed.stored.item, listed.stored.revision, listed.gone_at_ms, listed.old_price, history]);
        let units = json!(UNIT.replace('\0', "\u{fffd}").repeat(repeats)).to_string();
        stored.push(all.to_string().replace(&units[1..units.len() - 1], "…").replace(&id, "id"));
    }
    assert_eq!(stored[0], stored[1]);
}

async fn large_states_of_one_item_are_applied_in_the_order_of_their_times(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let store = Store::from(database);
    store_all(&store, &token, [3, 1, 4, 2].map(|at_ms| large(1, at_ms)), &Rules::default()).await;
    assert_eq!(stream(&store).await.concat().iter().map(|change| change.at_ms).collect::<Vec<_>>(), [1, 2, 3, 4]);
}

async fn small_messages_replace_large_items(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let store = Store::from(database);
    store_all(&store, &token, (1..=COUNT).map(|number| large(number, 1)), &Rules::default()).await;
    let small = |number| message(&format!("small-{number}"), Item { scraped_at_ms: 2, ..item(number) });
    store_all(&store, &token, (0..=COUNT).map(small), &Rules::default()).await;

    let changes = stream(&store).await.concat();
    let count = |kind| changes.iter().filter(|change| change.kind == kind).count();
    assert_eq!([count(ChangeKind::New), count(ChangeKind::Changed)], [COUNT + 1, COUNT]);
}

async fn short_pages_and_a_scan_have_each_large_item_once(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let store = Store::from(database);
    store_all(&store, &token, (1..=COUNT).map(|number| large(number, 1)), &Rules::default()).await;
    assert_eq!(stream(&store).await.iter().map(Vec::len).collect::<Vec<_>>(), [3, 2]);

    let first = store.latest_changes(&ChangeQuery::default()).await.unwrap();
    let second = store.latest_changes(&ChangeQuery { cursor: first.next, ..ChangeQuery::default() }).await.unwrap();
    let ids = [first.rows, second.rows].map(|rows| rows.iter().map(|change| change.id).collect::<Vec<_>>());
    assert_eq!((ids, second.next), ([vec![5, 4, 3], vec![2, 1]], None));

    let all = ItemSelection::default();
    let first = store.items(&all, None, None).await.unwrap();
    let second = store.items(&all, first.next.as_deref(), None).await.unwrap();
    assert_eq!((first.rows.len(), second.rows.len(), &second.next), (3, 2, &None));

    let mut scan = store.scan_items(&all).await.unwrap();
    let mut scanned = Vec::new();
    while let Some(batch) = scan.next().await.unwrap() {
        assert!(batch.len() <= 1);
        scanned.extend(batch.into_iter().map(|listed| listed.stored.item.id));
    }
    let listed = first.rows.into_iter().chain(second.rows).map(|listed| listed.stored.item.id);
    assert_eq!(scanned, listed.collect::<Vec<_>>());
}

async fn the_alerts_about_large_items_are_all_sent(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let mut hook = rule("hook", &[Event::New]);
    hook.recipients.webhook = Some("http://127.0.0.1/".into());
    let rules = Rules::from_iter([hook, rule("mail", &[Event::New])]);
    store_all(&Store::from(database.clone()), &token, (1..=COUNT).map(|number| large(number, 1)), &rules).await;

    assert_eq!(mails(&database, &token).await, ["5"]);
    let requests = database.claim_webhooks(&token, 100, Duration::from_secs(600)).await.unwrap();
    let subjects: Vec<_> = requests.iter().map(|row| &row.mail.subject).collect();
    assert_eq!(subjects, ["[New] 1 to 3", "[New] 4 to 5"]);
}
