//! Records that arrive after a newer one of their item.

use serde_json::{Value, json};
use sqlx::{AnyConnection, Connection as _};
use symphony_model::{
    alert::{Event, MoneyLimits, Rule, Rules},
    change::{Change, ChangeFeed, ChangeKind, ChangeQuery},
    item::Item,
    records::{Incoming, Token},
};
use symphony_sim::rng::Rng;
use symphony_store::{RestoreTarget, Store};
use symphony_tests::database::Database;

use super::{
    alerts::rule,
    changes::{all, priced, state},
    guard::{carry, execute, is_sqlite},
    incoming, item, message, open_as_leader, promises,
};

promises! {
    quick: [
        the_history_is_the_same_in_every_order_of_arrival,
        a_late_record_changes_neither_the_item_nor_the_stream_and_raises_no_alert,
        a_scan_has_the_rows_of_the_pages,
        a_reader_that_asks_gets_each_late_change_once_and_marked,
        a_record_is_in_the_history_once_after_its_message_id_has_expired,
        a_record_that_an_earlier_release_has_dropped_enters_when_it_is_repeated,
        a_late_record_follows_those_with_the_same_time,
        a_late_record_far_back_finds_the_state_of_its_time,
        a_removed_item_stays_gone_and_a_late_return_takes_the_place_of_the_next,
        retention_deletes_late_records_and_refuses_only_cursors_that_have_lost_some,
        a_backup_has_the_late_records_and_their_ids_are_not_used_again,
    ],
}

/// Returns a message of item 1 with a level. Its id has both numbers.
fn level(at_ms: i64, level: i64) -> Incoming {
    message(&format!("{at_ms}-{level}"), state(at_ms, json!({"level": level, "unit": "cm", "fault": null})).item)
}

async fn store_each(database: &Database, token: &Token, levels: &[(i64, i64)]) {
    for (at_ms, value) in levels {
        database.store_items(token, &[level(*at_ms, *value)]).await.unwrap();
    }
}

/// Returns a whole selection of the history, the oldest first. It reads small pages.
async fn history(database: &Store, query: Value) -> Vec<Change> {
    let mut query = ChangeQuery { limit: Some(3), ..serde_json::from_value(query).unwrap() };
    let mut changes = Vec::new();
    loop {
        let page = database.history(&query).await.unwrap();
        changes.extend(page.rows);
        query.cursor = page.next;
        if query.cursor.is_none() {
            changes.reverse();
            return changes;
        }
    }
}

async fn a_scan_has_the_rows_of_the_pages(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let [even, odd] = [0, 1].map(|first| Vec::from_iter((first..460).step_by(2).map(|at_ms| level(at_ms, at_ms))));
    for messages in [even, odd] {
        database.store_items(&token, &messages).await.unwrap();
    }

    let mut scan = database.scan_changes(ChangeQuery::default()).unwrap();
    let mut changes = Vec::new();
    while let Some(batch) = scan.next().await.unwrap() {
        changes.extend(batch.into_iter().map(|change| change.parse().unwrap()));
    }
    changes.reverse();
    assert_eq!(changes.len(), 460);
    assert_eq!(changes, history(&database, json!({})).await);
}

/// Words each change, such as `20 changed 5>6`.
fn levels(changes: &[Change]) -> Vec<String> {
    let words = |Change { at_ms, kind, values, .. }: &Change| {
        let field = json!(values.fields.get("level"));
        format!("{at_ms} {} {}>{}", kind.name(), field["old"], field["new"]).replace("null", "")
    };
    changes.iter().map(words).collect()
}

async fn feed(database: &Store, cursor: Option<&str>, late: bool) -> Option<(ChangeFeed, String)> {
    let query = ChangeQuery { cursor: cursor.map(str::to_owned), late, ..ChangeQuery::default() };
    database.marked_change_feed(&query).await.unwrap()
}

async fn change_by_hand(url: &str, statement: &str) {
    let mut session = AnyConnection::connect(url).await.unwrap();
    let end = if is_sqlite(url) { "DELETE FROM token; COMMIT" } else { "COMMIT" };
    execute(&mut session, &format!("BEGIN; {}; {statement}; {end}", carry(url, 1, 1))).await.unwrap();
}

/// Draws a state. There are so few values that many states repeat the one before.
fn draw(rng: &mut Rng, scraped_at_ms: i64) -> Item {
    let price = json!({"amount": (5 + rng.below(2)).to_string(), "currency": "EUR"});
    let mut fields = json!({"price": price, "unit": "cm"});
    if rng.below(4) == 0 {
        fields["level"] = json!(rng.below(2));
    }
    let title = if rng.below(8) == 0 { "Other" } else { "Tank" };
    Item { title: title.into(), ..state(scraped_at_ms, fields).item }
}

async fn the_history_is_the_same_in_every_order_of_arrival(url: String) {
    let (database, token) = open_as_leader(&url).await;
    for seed in 0..12 {
        let mut rng = Rng::new(seed, 0);
        let records: Vec<_> = (1..=14).map(|at_ms| draw(&mut rng, at_ms)).collect();
        let site = format!("site-{seed}");
        let [ordered, shuffled] = ["ordered", "shuffled"].map(|name| format!("{name}-{seed}"));
        let as_message = |id: &str, copy: usize, record: &Item| {
            message(&format!("{id}-{copy}"), Item { id: id.into(), site: site.clone(), ..record.clone() })
        };

        let in_order: Vec<_> = records.iter().enumerate().map(|(copy, it)| as_message(&ordered, copy, it)).collect();
        database.store_items(&token, &in_order).await.unwrap();

        // A third of the records come twice, under two ids. Most are overtaken by only a few others.
        let copies = records.iter().chain(records.iter().step_by(3)).enumerate();
        let mut waiting: Vec<_> = copies.map(|(copy, record)| as_message(&shuffled, copy, record)).collect();
        // Some senders take a new id only for a change.
        for place in (1..records.len()).filter(|_| seed % 2 == 1) {
            if (Item { scraped_at_ms: records[place].scraped_at_ms, ..records[place - 1].clone() }) == records[place] {
                waiting[place].message_id = waiting[place - 1].message_id.clone();
            }
        }
        let spread = 4 + 10 * (seed % 3);
        waiting.sort_by_cached_key(|it| it.item.scraped_at_ms.unsigned_abs() + rng.below(spread));
        for batch in waiting.chunks(1 + usize::try_from(seed % 4).unwrap()) {
            database.store_items(&token, batch).await.unwrap();
        }

        let shown = |changes: &[Change], id: &str| -> Vec<_> {
            let row = |Change { kind, at_ms, values, .. }: &Change| {
                json!([kind, at_ms, values.old_title, values.title, values.fields, values.old_price, values.price])
            };
            changes.iter().filter(|change| change.item_id == id).map(row).collect()
        };
        for query in [json!({"site": site}), json!({"site": site, "kind": "changed"}), json!({"kind": "new"})] {
            let changes = history(&database, query.clone()).await;
            assert_eq!(shown(&changes, &shuffled), shown(&changes, &ordered), "seed {seed}: {query}");
        }
        let expected = shown(&history(&database, json!({"item": ordered})).await, &ordered);
        assert_eq!(shown(&history(&database, json!({"item": shuffled})).await, &shuffled), expected, "seed {seed}");
    }
    assert!(history(&database, json!({})).await.iter().filter(|change| change.values.late).count() > 20);
}

async fn a_late_record_changes_neither_the_item_nor_the_stream_and_raises_no_alert(url: String) {
    let (database, token) = open_as_leader(&url).await;
    database.store_items(&token, &[priced(10, "€50"), priced(30, "€70")]).await.unwrap();
    let stored = Store::item(&database, &item(1).id).await.unwrap();
    let stream = feed(&database, None, false).await;

    let rules = Rules::from_iter([Rule {
        money: MoneyLimits { fell: Some(1), ..MoneyLimits::default() },
        ..rule("all", &[Event::New])
    }]);
    Store::store_items(&database, &token, &[priced(20, "€1"), priced(5, "€99")], &rules).await.unwrap();
    assert_eq!(Store::item(&database, &item(1).id).await.unwrap(), stored);
    assert_eq!(feed(&database, None, false).await, stream);
    assert!(database.due_recipients().await.unwrap().is_empty());
    assert_eq!(history(&database, json!({})).await.len(), 4);

    Store::store_items(&database, &token, &[priced(40, "€1")], &rules).await.unwrap();
    assert_eq!(database.due_recipients().await.unwrap().len(), 1, "the same record in time");
}

async fn a_reader_that_asks_gets_each_late_change_once_and_marked(url: String) {
    let (database, token) = open_as_leader(&url).await;
    store_each(&database, &token, &[(10, 5), (50, 7)]).await;
    let (_, cursor) = feed(&database, None, true).await.unwrap();

    database.store_items(&token, &[level(40, 8), level(20, 5), level(30, 6)]).await.unwrap();
    let (page, cursor) = feed(&database, Some(&cursor), true).await.unwrap();
    assert_eq!(levels(&page.rows), ["30 changed 5>6", "40 changed 6>8"]);
    assert!(page.rows.iter().all(|change| change.values.late));
    assert_eq!(feed(&database, Some(&cursor), false).await.unwrap().0.rows, []);

    // The record of the time 20 becomes a change only now.
    store_each(&database, &token, &[(15, 9), (60, 1)]).await;
    let (page, _) = feed(&database, Some(&cursor), true).await.unwrap();
    assert_eq!(levels(&page.rows), ["15 changed 5>9", "20 changed 9>5", "60 changed 7>1"]);
    assert_eq!(
        page.rows.iter().map(|it| (it.id, it.values.late)).collect::<Vec<_>>(),
        [(5, true), (6, true), (7, false)]
    );
    assert_eq!(feed(&database, Some("-2"), true).await.unwrap().0.rows, page.rows[1..]);
    assert_eq!(levels(&all(&database).await), ["10 new >5", "50 changed 5>7", "60 changed 7>1"]);
}

async fn a_record_is_in_the_history_once_after_its_message_id_has_expired(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let records = [(10, 5), (30, 5), (40, 7), (50, 7)];
    store_each(&database, &token, &records).await;
    for _ in 0..2 {
        change_by_hand(&url, "DELETE FROM inbox").await;
        store_each(&database, &token, &[(20, 9), (45, 8)]).await;
        store_each(&database, &token, &records).await;
        assert_eq!(
            levels(&history(&database, json!({})).await),
            ["10 new >5", "20 changed 5>9", "30 changed 9>5", "40 changed 5>7", "45 changed 7>8", "50 changed 8>7"]
        );
    }
}

async fn a_record_that_an_earlier_release_has_dropped_enters_when_it_is_repeated(url: String) {
    let (database, token) = open_as_leader(&url).await;
    store_each(&database, &token, &[(10, 5), (30, 7), (20, 6)]).await;
    change_by_hand(&url, "DELETE FROM late_changes").await;
    store_each(&database, &token, &[(20, 6), (20, 6)]).await;
    assert_eq!(levels(&history(&database, json!({})).await), ["10 new >5", "20 changed 5>6", "30 changed 6>7"]);
}

async fn a_late_record_follows_those_with_the_same_time(url: String) {
    let (database, token) = open_as_leader(&url).await;
    store_each(&database, &token, &[(10, 1), (10, 2), (30, 7)]).await;
    for _ in 0..2 {
        database.store_items(&token, &[level(10, 4), level(10, 1), level(10, 3), level(10, 2)]).await.unwrap();
        change_by_hand(&url, "DELETE FROM inbox").await;
    }
    assert_eq!(
        levels(&history(&database, json!({})).await),
        ["10 new >1", "10 changed 1>2", "10 changed 2>4", "10 changed 4>3", "30 changed 3>7"]
    );
}

async fn a_late_record_far_back_finds_the_state_of_its_time(url: String) {
    let (database, token) = open_as_leader(&url).await;
    database.store_items(&token, &(1..=300).map(|step| level(10 * step, step)).collect::<Vec<_>>()).await.unwrap();
    database.store_items(&token, &[level(15, -1), level(1_505, -2)]).await.unwrap();
    let changes = levels(&history(&database, json!({"item": item(1).id})).await);
    assert_eq!(changes[..3], ["10 new >1", "15 changed 1>-1", "20 changed -1>2"]);
    assert_eq!(changes[150..153], ["1500 changed 149>150", "1505 changed 150>-2", "1510 changed -2>151"]);
}

async fn a_removed_item_stays_gone_and_a_late_return_takes_the_place_of_the_next(url: String) {
    let (database, token) = open_as_leader(&url).await;
    store_each(&database, &token, &[(10, 5)]).await;
    database.remove_item(&token, &item(1).id, Some(30), &Rules::default()).await.unwrap();
    store_each(&database, &token, &[(20, 6)]).await;
    assert_eq!(levels(&history(&database, json!({})).await), ["10 new >5", "20 changed 5>6", "30 gone >"]);
    assert_eq!(Store::item(&database, &item(1).id).await.unwrap().unwrap().gone_at_ms, Some(30));

    store_each(&database, &token, &[(50, 8), (40, 7)]).await;
    assert_eq!(levels(&history(&database, json!({})).await)[2..], ["30 gone >", "40 back 5>7", "50 changed 7>8"]);
}

async fn retention_deletes_late_records_and_refuses_only_cursors_that_have_lost_some(url: String) {
    let (database, token) = open_as_leader(&url).await;
    store_each(&database, &token, &[(10, 5), (30, 7)]).await;
    let (_, before_late) = feed(&database, None, true).await.unwrap();
    store_each(&database, &token, &[(20, 6)]).await;
    let (_, after_late) = feed(&database, None, true).await.unwrap();
    database.store_items(&token, &[incoming(2)]).await.unwrap();

    change_by_hand(&url, "UPDATE changes_packed SET stored_at_ms = 1 WHERE id <= 2").await;
    database.delete_changes(&token, 2).await.unwrap();
    assert_eq!(history(&database, json!({"item": item(1).id})).await, []);
    assert_eq!(feed(&database, Some(&before_late), true).await.unwrap().0.rows.len(), 2);

    change_by_hand(&url, "UPDATE late_changes SET stored_at_ms = 1").await;
    assert_eq!(database.delete_changes(&token, 2).await.unwrap(), 2);
    assert_eq!(feed(&database, Some(&before_late), true).await, None);
    for (cursor, late) in [(Some(&*before_late), false), (Some(&*after_late), true), (None, true)] {
        let kinds: Vec<_> = feed(&database, cursor, late).await.unwrap().0.rows.iter().map(|it| it.kind).collect();
        assert_eq!(kinds, [ChangeKind::New], "{cursor:?}");
    }
}

async fn a_backup_has_the_late_records_and_their_ids_are_not_used_again(url: String) {
    let (database, token) = open_as_leader(&url).await;
    store_each(&database, &token, &[(10, 5), (40, 7), (20, 6)]).await;
    let saved = history(&database, json!({})).await;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("backup");
    symphony_store::backup(&url, &file, None).await.unwrap();
    store_each(&database, &token, &[(25, 1)]).await;
    let (_, lost) = feed(&database, None, true).await.unwrap();

    symphony_store::prepare_restore(&file, RestoreTarget::File).await.unwrap();
    let restored = Database::open(&format!("sqlite:{}", file.display())).await.unwrap();
    assert_eq!(history(&restored, json!({})).await, saved);
    let next = super::leader(2, 1);
    restored.promote(&next).await.unwrap();
    store_each(&restored, &next.token, &[(30, 9)]).await;
    assert_eq!(levels(&history(&restored, json!({})).await)[2..], ["30 changed 6>9", "40 changed 9>7"]);
    assert_eq!(feed(&restored, Some(&lost), true).await, None);
    restored.close().await;
}
