//! The comparison of sources, and the items that users join or part.

use serde_json::{Value, json};
use symphony_model::{
    alert::Rules,
    change::ChangeQuery,
    definition::{Entry, Kind, Source},
    health::Staleness,
    item::{Item, Money},
    records::{Incoming, Token},
    run::{RunFinding, RunMessage, RunResult, UnreadItem},
};
use symphony_prices_model::{
    comparison::{ComparedProduct, ComparisonSelection},
    sources::SourceRole,
};
use symphony_prices_store::{MatchChoice, Prices as _};
use symphony_store::Store;
use symphony_tests::database::Database;

use super::{
    assert_invalid,
    definitions::{scraper, site},
    item, message, open_as_leader, promises,
};

promises! {
    quick: [
        the_cheapest_offer_in_stock_is_marked_in_its_own_currency,
        a_comparison_follows_every_change,
        offers_that_together_exceed_a_page_are_compared_without_their_other_fields,
        a_users_choice_overrules_the_numbers_and_is_remembered,
        the_sites_of_a_host_are_one_shop_however_many_there_are,
        a_site_that_starts_at_two_hosts_is_two_shops,
        only_competitors_undercut_in_a_comparison_by_shop,
        only_a_current_offer_is_the_cheapest,
        only_a_current_offer_of_a_competitor_undercuts_in_a_change,
    ],
}

const BY_SHOP: (&str, &str) = ("by", "shop");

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
        let page = store.prices().compare(selection.clone(), cursor.as_deref(), Some(1)).await.unwrap();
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
    store.extension().free_memory();
    let mut found = rows(&store, &[mine, ("source", "bolt")]).await;
    found.sort();
    assert_eq!(found, ["cup null mine bolt", "pen null mine* bolt"]);
    assert_invalid(store.prices().compare(ComparisonSelection::default(), Some("1"), None).await);
}

async fn offers_that_together_exceed_a_page_are_compared_without_their_other_fields(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let fields = json!({"gtin": GTINS[0], "readings": vec![json!({"t": 1}); 12_000]});
    for (id, price) in [("acme pen", "€3"), ("bolt pen", "€4"), ("mine pen", "€5")] {
        database.store_items(&token, &[offer(1, id, price, fields.clone())]).await.unwrap();
    }

    let store: Store = database.into();
    let (offers, _) = store.prices().offers_of("mine pen").await.unwrap();
    let names: Vec<Vec<_>> = offers.iter().map(|offer| offer.stored.item.fields.keys().collect()).collect();
    assert_eq!(names, [["gtin", "price"]; 3]);
    assert_eq!(rows(&store, &[("mine", "mine")]).await, ["pen 66.66 mine acme* bolt"]);
}

async fn a_comparison_follows_every_change(url: String) {
    let ((store, token), query) = (filled(&url).await, [("mine", "mine"), ("source", "acme")]);
    // Another node has the offers in its memory.
    let reader = Store::from(Database::open(&url).await.unwrap());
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
        assert!(store.prices().choose_match(&token, id, choice).await.unwrap());
    }
    assert!(!store.prices().choose_match(&token, "mine pen", MatchChoice::With("unknown")).await.unwrap());
    store.store_items(&token, &[offer(2, "acme saw", "€1", json!({}))], &Rules::default()).await.unwrap();
    for store in [&store, &Store::from(Database::open(&url).await.unwrap())] {
        assert_eq!(rows(store, &query).await, ["ham 200.0 mine acme*", "cup -20.0 mine* acme"]);
        assert_eq!(store.prices().offers_of("acme saw").await.unwrap().0.len(), 2);
    }
    for id in ["mine ham", "acme pen"] {
        store.prices().choose_match(&token, id, MatchChoice::ByNumbers).await.unwrap();
    }
    assert_eq!(rows(&store, &query).await, before);
}

fn pen(at_ms: i64, site: &str, euros: usize) -> Incoming {
    offer(at_ms, &format!("{site} pen"), &format!("€{euros}"), json!({"gtin": GTINS[0]}))
}

async fn with_sources(url: &str, entries: &[Entry], offers: &[Incoming]) -> (Store, Token) {
    let (database, token) = open_as_leader(url).await;
    database.declare(&token, &scraper(1, entries), &[]).await.unwrap();
    database.store_items(&token, offers).await.unwrap();
    (database.into(), token)
}

/// Returns a store in which the pen costs €10 in the user's shop, €8 in another, and €5 in a feed.
async fn market(url: &str) -> (Store, Token) {
    let feed = Entry { kind: Kind::Feed, name: "acme".into(), settings: json!({"name": "acme"}) };
    let entries = [site("own", "own.test"), site("rival", "rival.test")];
    let (store, token) = with_sources(url, &entries, &[pen(1, "own", 10), pen(1, "rival", 8), pen(1, "acme", 5)]).await;
    store.declare(&token, &Source::for_node(1, vec![feed]), &[]).await.unwrap();
    store.prices().choose_role(&token, "own.test", Some(SourceRole::Mine)).await.unwrap();
    (store, token)
}

async fn end_rivals_run(store: &Store, token: &Token, started_at_ms: i64, result: RunResult) {
    let run = RunMessage { site: "rival".into(), started_at_ms, gone: Vec::new(), result: Some(result) };
    store.store_run(token, &run, &Rules::default(), None).await.unwrap();
}

fn broken() -> RunResult {
    RunResult { findings: vec![RunFinding { broken: true, text: "404".into() }], ..RunResult::default() }
}

async fn the_sites_of_a_host_are_one_shop_however_many_there_are(url: String) {
    let mut entries = Vec::new();
    let mut offers = Vec::new();
    for shop in 10..80 {
        entries.push(site(&format!("whole-{shop}"), &format!("www.s{shop}.test")));
        entries.push(site(&format!("pasted-{shop}"), &format!("s{shop}.test:8443/pen")));
        offers.push(pen(1, &format!("whole-{shop}"), shop + 1));
        offers.push(pen(1, &format!("pasted-{shop}"), shop));
    }
    let (store, _) = with_sources(&url, &entries, &offers).await;
    let others: Vec<_> = (11..80).map(|shop| format!("s{shop}.test")).collect();
    assert_eq!(rows(&store, &[BY_SHOP]).await, [format!("pen 690.0 s10.test* {}", others.join(" "))]);
    let two = [BY_SHOP, ("mine", "whole-30"), ("source", "s20.test")];
    assert_eq!(rows(&store, &two).await, ["pen 50.0 s30.test s20.test*"]);
}

async fn a_site_that_starts_at_two_hosts_is_two_shops(url: String) {
    let start = ["https://a.test/pen", "https://b.test/pen"];
    let entry = Entry { kind: Kind::Site, name: "pens".into(), settings: json!({"name": "pens", "start": start}) };
    let mut offers = [pen(1, "a", 4), pen(1, "b", 5)];
    for (offer, url) in offers.iter_mut().zip(start) {
        offer.item.site = "pens".into();
        offer.item.url = url.into();
    }
    let (store, _) = with_sources(&url, &[entry], &offers).await;
    assert_eq!(rows(&store, &[BY_SHOP]).await, ["pen 25.0 a.test* b.test"]);
}

async fn only_competitors_undercut_in_a_comparison_by_shop(url: String) {
    let (store, token) = market(&url).await;
    let other_node = Store::from(Database::open(&url).await.unwrap());
    let undercut = [BY_SHOP, ("undercut", "true")];
    assert_eq!(rows(&other_node, &undercut).await, ["pen 25.0 own.test rival.test acme*"]);
    for role in [SourceRole::Supplier, SourceRole::Mine] {
        store.prices().choose_role(&token, "rival.test", Some(role)).await.unwrap();
        assert_eq!(rows(&other_node, &undercut).await, [""; 0]);
    }
    assert_eq!(rows(&other_node, &[("mine", "own")]).await, ["pen 100.0 own acme* rival"]);

    store.prices().choose_role(&token, "rival.test", None).await.unwrap();
    store.prices().choose_role(&token, "acme", Some(SourceRole::Competitor)).await.unwrap();
    assert_eq!(rows(&other_node, &undercut).await, ["pen 100.0 own.test acme* rival.test"]);
}

async fn only_a_current_offer_is_the_cheapest(url: String) {
    let (store, token) = market(&url).await;
    let assert_rival_is = async |expected: Option<Staleness>| {
        for by in ["site", "shop"] {
            let query = [("by", by), ("mine", "own"), ("source", "rival")];
            let selection = ComparisonSelection::from_parameters(query.into_iter()).unwrap();
            let page = store.prices().compare(selection, None, None).await.unwrap();
            let marks: Vec<_> = page.rows[0].offers.iter().map(|offer| (offer.stale, offer.cheapest)).collect();
            assert_eq!(marks, [(None, expected.is_some()), (expected, expected.is_none())]);
            assert_eq!(page.undercut, u64::from(expected.is_none()));
        }
    };
    let good = RunResult { complete: true, items_seen: 1, ..RunResult::default() };
    let without = |id: &str| RunResult {
        complete: false,
        unread: vec![UnreadItem { id: id.into(), is_start: false }],
        ..good.clone()
    };
    let runs = [
        (broken(), Some(Staleness::Unreadable)),
        (without("rival cup"), None),
        (without("rival pen"), Some(Staleness::Unreadable)),
        (RunResult { next_at_ms: Some(1000), ..good.clone() }, Some(Staleness::Overdue)),
        (good.clone(), None),
    ];
    for (at_ms, (result, expected)) in (2..).zip(runs) {
        end_rivals_run(&store, &token, at_ms, result).await;
        assert_rival_is(expected).await;
    }
    let pause = store.edit_definitions(&token, Kind::Site, &["rival"], |it| it.set_paused(Kind::Site, "rival", true));
    pause.await.unwrap().unwrap();
    assert_rival_is(Some(Staleness::Paused)).await;
}

async fn only_a_current_offer_of_a_competitor_undercuts_in_a_change(url: String) {
    let (store, token) = market(&url).await;
    let passed = async |offer: Incoming| {
        let query = ChangeQuery { item: Some(offer.item.id.clone()), ..ChangeQuery::default() };
        store.store_items(&token, &[offer], &Rules::default()).await.unwrap();
        let values = store.latest_changes(&query).await.unwrap().rows.remove(0).values;
        values.undercuts.into_iter().chain(values.undercut_by).map(|offer| offer.site).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(passed(pen(2, "own", 4)).await, "");
    assert_eq!(passed(pen(3, "own", 10)).await, "acme rival", "a feed without a chosen role competes");

    store.prices().choose_role(&token, "acme", Some(SourceRole::Supplier)).await.unwrap();
    end_rivals_run(&store, &token, 4, broken()).await;
    passed(pen(5, "own", 4)).await;
    assert_eq!(passed(pen(6, "own", 10)).await, "");

    passed(pen(7, "own", 4)).await;
    assert_eq!(passed(pen(8, "acme", 2)).await, "");
    assert_eq!(passed(pen(9, "rival", 3)).await, "own", "a price that was just read is current");
}
