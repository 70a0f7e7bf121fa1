//! The history as a table, from the store and from PostgreSQL's view.

use serde_json::{Value, json};
use sqlx::{AnyConnection, Connection as _};
use symphony_model::{change::table::HistorySelection, item::Item, records::Incoming};
use symphony_sim::rng::Rng;
use symphony_store::Store;

use super::{guard::is_sqlite, message, open_as_leader, promises};

promises! {
    quick: [
        each_row_has_the_whole_state_that_was_sent,
        a_time_that_was_ahead_is_in_its_period_with_its_own_state,
    ],
}

/// The id of an item, a time, and its fields at that time.
type Row = (String, i64, Value);

/// Returns the states of an item. One field changes each time, one rarely, and one comes and goes.
fn states(id: &str, count: i64, rng: &mut Rng) -> Vec<Row> {
    let state = |step: i64| {
        let mut fields = json!({"kwh": step, "customer": format!("c{}", step / 7), "nested": {"empty": null}});
        if rng.below(3) == 0 {
            fields["fault"] = json!(rng.below(2));
        }
        (id.to_owned(), 1_000 * (step + 1), fields)
    };
    (0..count).map(state).collect()
}

fn incoming((id, at_ms, fields): &Row) -> Incoming {
    let item = json!({"id": id, "site": "meters", "url": "", "title": id, "fields": fields, "scraped_at_ms": at_ms});
    message(&format!("{id}-{at_ms}"), serde_json::from_value(item).unwrap())
}

async fn scan(database: &Store, selection: Value) -> Vec<Row> {
    let selection: HistorySelection = serde_json::from_value(selection).unwrap();
    let mut scan = database.scan_history(&selection).unwrap();
    let mut rows = Vec::new();
    while let Some(row) = scan.next().await.unwrap() {
        let Item { id, scraped_at_ms, fields, .. } = row.item;
        rows.push((id.clone(), *scraped_at_ms, json!(fields)));
    }
    rows
}

async fn each_row_has_the_whole_state_that_was_sent(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let mut rng = Rng::new(1, 0);
    // The first item has several pages and late records. The others share their queries.
    let mut expected = states("a", 250, &mut rng);
    let mut sent = expected.clone();
    let late = [3, 100, 200].map(|place| sent.remove(place));
    for id in ["b", "c", "d", "e"] {
        let of_item = states(id, 12, &mut rng);
        sent.extend(of_item.clone());
        expected.extend(of_item);
    }
    for batch in [&sent[..], &late] {
        database.store_items(&token, &batch.iter().map(incoming).collect::<Vec<_>>()).await.unwrap();
    }
    database.store_items(&token, &[super::incoming(1)]).await.unwrap();
    expected.sort_by_key(|(id, at_ms, _)| (id.clone(), -at_ms));

    assert_eq!(scan(&database, json!({"site": "meters"})).await, expected);
    let period = json!({"site": "meters", "since": "1970-01-01T00:00:04Z", "until": "1970-01-01T00:00:09Z"});
    let within: Vec<_> = expected.iter().filter(|(_, at_ms, _)| (4_000..9_000).contains(at_ms)).cloned().collect();
    assert_eq!(scan(&database, period).await, within);
    assert_eq!(scan(&database, json!({"item": "c"})).await, expected[262..274]);

    if !is_sqlite(&url) {
        let select = "SELECT id, (EXTRACT(EPOCH FROM at) * 1000)::bigint, fields::text FROM report_history \
                      WHERE site = 'meters' ORDER BY id, at DESC";
        let mut session = AnyConnection::connect(&url).await.unwrap();
        let rows: Vec<(String, i64, String)> = sqlx::query_as(select).fetch_all(&mut session).await.unwrap();
        let rows: Vec<Row> = rows.into_iter().map(|(id, at_ms, json)| (id, at_ms, json.parse().unwrap())).collect();
        assert_eq!(rows, expected);
    }
}

async fn a_time_that_was_ahead_is_in_its_period_with_its_own_state(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let now_ms = database.now_ms().await.unwrap();
    let ahead = ("a".to_owned(), 32_000_000_000_000, json!({"kwh": 1, "note": "old"}));
    let present = ("a".to_owned(), now_ms + 1_000, json!({"kwh": 2, "note": "old", "added": true}));
    for row in [&ahead, &present] {
        database.store_items(&token, &[incoming(row)]).await.unwrap();
    }
    assert_eq!(scan(&database, json!({"item": "a", "since": "2900-01-01"})).await, [ahead]);
}
