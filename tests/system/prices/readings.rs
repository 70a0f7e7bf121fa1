//! Neither another version nor a scraper without a leader invents news.

use axum::response::{Html, IntoResponse as _, Redirect};
use libtest_mimic::Trial;
use serde_json::json;
use symphony_model::change::Change;
use symphony_test_support::until;
use symphony_tests::{
    cluster::programs,
    feeds::supplier::Supplier,
    fleet::{
        Fleet,
        shop::{self, Shop},
    },
    runtime::block_on,
    servers::trial,
};

use crate::PROGRAM;

pub(crate) fn trials() -> Vec<Trial> {
    let fleet = |name: &str, test: fn()| trial(&format!("readings::{name}"), &programs(&[]), test);
    vec![
        fleet("a_new_scraper_without_a_leader_knows_no_moves_and_invents_none", || block_on(without_leader())),
        fleet("the_database_tells_a_scraper_that_another_version_has_read_its_site", || block_on(site())),
        fleet("rows_that_another_version_has_misread_are_corrections", || block_on(lists())),
    ]
}

async fn without_leader() {
    let mut fleet = Fleet::start(PROGRAM, 1, 1).await;
    let list = Shop::start(25).await;
    let lamp = Shop::start(0).await;
    put_lamp(&lamp, "/old/1", 100);
    fleet.sites = vec![list.site("list"), json!({"name": "lamp", "start": [format!("{}/old/1", lamp.url)]})];
    fleet.launch("scraper-1");
    tokio::join!(list.whole_run(), lamp.whole_run());
    list.lock().prices.remove("A00");
    put_lamp(&lamp, "/new", 100);
    tokio::join!(list.whole_run(), lamp.whole_run(), fleet.caught_up("list", &list));
    // A run leaves no notes while the queue is slow, and only they tell the database of the move.
    let with_move = "SELECT COUNT(*) FROM site_notes WHERE notes LIKE '%\"alias\"%'";
    until("the notes of the move", async || (fleet.sql(with_move).await == [1]).then_some(())).await;
    fleet.caught_up("lamp", &lamp).await;
    fleet.stop("scraper-1");
    let mut cursor = None;
    fleet.changes_after(&mut cursor).await;

    fleet.stop("web-1");
    fleet.launch("scraper-2");
    tokio::join!(list.whole_run(), lamp.whole_run());
    fleet.launch("web-1");
    put_lamp(&lamp, "/new", 90);
    fleet.caught_up("lamp", &lamp).await;
    tokio::join!(list.whole_run(), lamp.whole_run());
    put_lamp(&lamp, "/new", 80);
    fleet.caught_up("lamp", &lamp).await;
    assert_eq!(marked(&fleet.changes_after(&mut cursor).await), ["Lamp changed 80", "Lamp changed 90"]);
}

async fn site() {
    let mut fleet = Fleet::start(PROGRAM, 1, 1).await;
    let shop = Shop::start(2).await;
    fleet.sites = vec![shop.site("shop")];
    let mut cursor = Some("2".to_owned());
    let mut next_scraper = async |name: &str, price: i32, edit: &str| {
        fleet.sql(edit).await;
        shop.lock().prices.insert("A00".into(), price);
        fleet.launch(name);
        fleet.caught_up("shop", &shop).await;
        shop.whole_run().await;
        fleet.stop(name);
        marked(&fleet.changes_after(&mut cursor).await)
    };
    next_scraper("scraper-1", 100, "").await;
    let as_released = "UPDATE site_notes SET hash = '', notes = replace(notes, 'reader', 'other')";
    assert_eq!(next_scraper("scraper-2", 90, as_released).await, ["A00 changed 90, reading changed"]);
    assert_eq!(next_scraper("scraper-3", 80, "").await, ["A00 changed 80"]);
}

async fn lists() {
    let fleet = Fleet::start(PROGRAM, 1, 1).await;
    let list = |rows: &str| format!("SKU;Name;Price\n{rows}");
    let mut cursor = None;
    for changes_only in [false, true] {
        let feed = format!("acme-{changes_only}");
        let supplier = Supplier::start(&list("P1;Pump;200 €\nP2;Pipe;40 €\nP3;Tap;30 €\n")).await;
        let url = format!("url={}/list.csv", supplier.url);
        let kind = format!("changes_only={changes_only}");
        fleet.command(&["feed", "add", &feed, "--set", &url, "--set", &kind, "--set", "every=200ms"]).await;
        let count = format!("SELECT COUNT(*) FROM price_lists WHERE feed = '{feed}' AND state = 'stored'");
        let mut changes_of_list = async |number: i64| {
            until("the list", async || (fleet.sql(&count).await == [number]).then_some(())).await;
            marked(&fleet.changes_after(&mut cursor).await)
        };
        changes_of_list(1).await;

        let as_released = "
            UPDATE last_lists SET list = CAST(CAST(list AS JSONB) - 'reader' - 'sha256' AS TEXT);
            UPDATE items SET fields = jsonb_set(fields, '{price,amount}', '\"250\"'), fingerprint = 0 WHERE title = 'Pump'";
        fleet.sql(as_released).await;
        supplier.lock().list = Some(list("P1;Pump;200 €\nP2;Pipe;35 €\nP4;Hose;9 €\n"));
        let mut expected = vec!["Hose new 9", "Pipe changed 35, reading changed", "Pump changed 200, correction"];
        expected.extend((!changes_only).then_some("Tap gone"));
        assert_eq!(changes_of_list(2).await, expected);

        supplier.lock().list = Some(list("P1;Pump;190 €\nP2;Pipe;35 €\nP3;Tap;25 €\nP4;Hose;9 €\n"));
        let tap = if changes_only { "Tap changed 25, reading changed" } else { "Tap back 25" };
        assert_eq!(changes_of_list(3).await, ["Pump changed 190", tap]);
    }

    let (_, leader) = fleet.leader().await;
    for (path, mark) in [("/app/changes", ">Correction<"), ("/v1/export/changes.csv", ",correction")] {
        let text = fleet.visitor.get(&format!("{leader}{path}")).await.text().await.unwrap();
        assert_eq!(text.matches(mark).count(), 2, "{text}");
    }

    let mut news = fleet.changes_after(&mut None).await;
    news.retain(|change| !change.values.correction);
    until("the alerts", async || (fleet.alerts() == news).then_some(())).await;
}

/// Makes a shop offer one product at `path`, to which `/old` leads.
fn put_lamp(shop: &Shop, path: &'static str, price: i32) {
    let data =
        json!({"@type": "Product", "name": "Lamp", "sku": "L-1", "offers": {"price": price, "priceCurrency": "EUR"}});
    let page = format!("<h1>Lamp</h1><script type='application/ld+json'>{data}</script>");
    let mut shelves = shop.lock();
    shelves.prices.insert("Lamp".into(), price);
    shelves.hook = Some(Box::new(move |_, request| match request.path.as_str() {
        asked if asked == path => Some(Html(page.clone()).into_response()),
        "/old/1" => Some(Redirect::permanent(path).into_response()),
        _ => None,
    }));
}

/// Returns changes in words with their marks, sorted.
fn marked(changes: &[Change]) -> Vec<String> {
    let words = |change: &Change| {
        let correction = if change.values.correction { ", correction" } else { "" };
        let reading = if change.values.reading_changed { ", reading changed" } else { "" };
        shop::words(change) + correction + reading
    };
    let mut all: Vec<_> = changes.iter().map(words).collect();
    all.sort();
    all
}
