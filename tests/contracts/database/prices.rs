//! What makes a changed price cheap: packed changes and fingerprints. Earlier releases know neither.

use serde_json::{Value, json};
use sqlx::{AnyConnection, Connection as _};
use symphony_model::{
    alert::{Limit, MoneyLimits, Rule, Rules},
    change::MessageKind,
    item::{Fingerprint, Item, Money},
    listing::{ItemSelection, ItemSort},
    records::Token,
    update::Update,
};
use symphony_store::Store;
use symphony_tests::database::Database;

use super::{
    changes::{all, run, state},
    guard::{carry, execute, is_sqlite},
    incoming, item, open_as_leader, promises,
};

promises! {
    quick: [
        a_packed_change_is_read_as_it_was_made,
        amounts_and_words_are_found_as_they_are_now,
        an_earlier_release_reads_and_writes_the_same_rows,
        a_discount_that_an_earlier_release_took_for_the_price_is_forgotten_in_silence,
    ],
}

fn money(text: &str) -> Value {
    json!(text.parse::<Money>().unwrap())
}

async fn a_packed_change_is_read_as_it_was_made(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let odd = |amount: &str| json!({"amount": amount, "currency": "\"\\\n€"});
    let doubts = json!({"price": {"reason": "shown", "value": money("$13"), "other": money("€1")}});
    let states = [
        json!({"price": money("€249"), "stock": 3}),
        json!({"price": money("€199.50"), "stock": 3}),
        json!({"price": money("€199.50"), "stock": 0}),
        json!({"price": money("€199.5"), "stock": 1}),
        json!({"price": money("$199.5"), "a": [1.5, null, {"b": 1e30}]}),
        json!({"stock": 0}),
        json!({"price": money("$10"), "z": money("$10")}),
        json!({"c\"ost": money("$12"), "z": money("$10")}),
        json!({"c\"ost": money("$13"), "_doubts": doubts}),
        json!({"price": odd("1")}),
        json!({"price": odd("[\"")}),
        json!({}),
    ];
    let rules = Rules::default();
    let mut expected = Update::new(Vec::new(), &[], &rules, 0, 1_000);
    for (at_ms, fields) in (1..).zip(states) {
        let mut message = state(at_ms, fields);
        if at_ms > 6 {
            (message.item.title, message.item.url) = ("{\"🛒\t\\\u{1}".into(), "[1]".into());
        }
        expected.apply(message.item.clone(), MessageKind::New);
        database.store_items(&token, &[message]).await.unwrap();
    }
    expected.leave("shop", 100);
    database.store_run(&token, &run(100, &[1], None), &Rules::default(), None).await.unwrap();
    let found: Vec<_> = all(&database).await.into_iter().map(|change| change.values).collect();
    assert_eq!(found, expected.changes.into_iter().map(|change| change.values).collect::<Vec<_>>());
}

/// Returns the ids on the first page.
async fn found(database: &Database, search: &str, [field, value]: [&str; 2]) -> Vec<String> {
    let [search, field, value] = [search, field, value].map(|text| Some(text.to_owned()));
    let page =
        Store::items(database, &ItemSelection { search, field, value, ..ItemSelection::default() }, None, None).await;
    page.unwrap().rows.into_iter().map(|row| row.stored.item.id).collect()
}

async fn amounts_and_words_are_found_as_they_are_now(url: String) {
    let (database, token) = open_as_leader(&url).await;
    database.store_items(&token, &[incoming(2), incoming(7777)]).await.unwrap();
    let (any, none, own) = (["", ""], [""; 0], [item(1).id]);
    for (at_ms, price, old) in [(1, "45.67", "89.10"), (2, "89.10", "45.67")] {
        let fields = json!({"price": money(&format!("€{price}")), "stock": 7777, "size": "XL", "name": "Oak 555"});
        database.store_items(&token, &[state(at_ms, fields)]).await.unwrap();
        for search in [price, &price[1..], &format!("oak {price}"), &format!("555 {price} 7777")] {
            assert_eq!(found(&database, search, any).await, own, "{search}");
        }
        for filter in [["price", price], ["stock", "7777"], ["size", "XL"], ["name", "Oak 555"], ["size", ""]] {
            assert_eq!(found(&database, "", filter).await, own, "{filter:?}");
        }
        assert_eq!(found(&database, "7777", any).await.len(), 2, "a count, and a word of a title");
        assert_eq!(found(&database, old, any).await, none);
    }
    // The name of a field changes, and no word.
    let fields = json!({"price": money("€1"), "sizes": "XL", "name": "Oak 555"});
    database.store_items(&token, &[state(3, fields)]).await.unwrap();
    assert_eq!(found(&database, "oak", ["sizes", ""]).await, own);
    assert_eq!(found(&database, "", ["size", ""]).await, none);
}

async fn an_earlier_release_reads_and_writes_the_same_rows(url: String) {
    let (database, token) = open_as_leader(&url).await;
    database.store_items(&token, &[incoming(1)]).await.unwrap();
    let (store, mut session) = (Store::from(database.clone()), AnyConnection::connect(&url).await.unwrap());
    let fingerprint = async || {
        let mut found = None;
        store.visit_fingerprints("shop", |_, it| found = it).await.unwrap();
        found
    };
    assert_eq!(fingerprint().await, Some(Fingerprint::of(&item(1))));
    let search = if is_sqlite(&url) {
        r#"SELECT id FROM items WHERE number IN (
            SELECT rowid FROM items_text_amounts WHERE items_text_amounts MATCH 'amounts : "12.30"'
            INTERSECT SELECT rowid FROM items_text_words WHERE items_text_words MATCH 'search_text : "lamps"' ORDER BY 1)"#
    } else {
        r"SELECT id FROM item_texts WHERE words LIKE E'%\nlamps\n%' AND words LIKE '%12.30%' AND names ? 'price'"
    };
    let ids: Vec<String> = sqlx::query_scalar(search).fetch_all(&mut session).await.unwrap();
    assert_eq!(ids, [item(1).id]);

    let Token { term, holder } = token;
    let end = if is_sqlite(&url) { "DELETE FROM token; COMMIT" } else { "COMMIT" };
    let writes = r#"
        UPDATE items SET title = 'Elm', fields = '{"stock":4321}', search_text = 'elm 4321', stored_at_ms = 5;
        INSERT INTO changes (id, kind, item_id, site, at_ms, detail, stored_at_ms)
        SELECT 2, 'changed', id, site, 5, '{"title":"Elm","url":"u"}', 5 FROM items;
        UPDATE change_ids SET last = 2, deleted = 1; DELETE FROM changes WHERE id <= 1"#;
    execute(&mut session, &format!("BEGIN; {}; {writes}; {end}", carry(&url, term, holder))).await.unwrap();
    let titles: Vec<_> = database.latest_changes(&Default::default()).await.unwrap().rows;
    assert_eq!(titles.iter().map(|change| &change.values.title).collect::<Vec<_>>(), ["Elm"]);
    let now = Item { title: "Elm".into(), fields: [("stock".into(), json!(4321))].into(), ..item(1) };
    for expected in [None, Some(Fingerprint::of(&now))] {
        assert_eq!(fingerprint().await, expected);
        assert_eq!(found(&database, "elm 4321", ["stock", ""]).await, [item(1).id]);
        assert_eq!(found(&database, "12.30", ["", ""]).await, [""; 0]);
        store.catch_up_items(&token).await.unwrap();
    }
}

async fn a_discount_that_an_earlier_release_took_for_the_price_is_forgotten_in_silence(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let store = Store::from(database.clone());
    let order = |at_ms, step| state(at_ms, json!({"total": money("€120"), "discount": money("€5"), "step": step}));
    database.store_items(&token, &[order(1, "open"), incoming(2)]).await.unwrap();

    let old_price = money("€7");
    let id = item(1).id;
    let writes = format!(
        "UPDATE items SET price_currency = 'EUR', price_micros = 5000000, old_price = '{old_price}' WHERE id = '{id}'"
    );
    let begin = carry(&url, token.term, token.holder);
    let end = if is_sqlite(&url) { "DELETE FROM token; COMMIT" } else { "COMMIT" };
    let mut session = AnyConnection::connect(&url).await.unwrap();
    execute(&mut session, &format!("BEGIN; {begin}; {writes}; {end}")).await.unwrap();

    store.outdate_former_prices(&token).await.unwrap();
    assert_eq!(store.catch_up_items(&token).await.unwrap(), 1);
    let by_price = ItemSelection { sort: ItemSort::PriceAsc, ..ItemSelection::default() };
    let priced = store.items(&by_price, None, None).await.unwrap().rows;
    assert_eq!(priced.iter().map(|row| &row.stored.item.id).collect::<Vec<_>>(), [&item(2).id]);
    assert_eq!(store.item(&id).await.unwrap().unwrap().old_price, None);
    assert_eq!(all(&database).await.len(), 2);

    let price_below = Limit::from_price(&"200 EUR".parse().unwrap());
    let rules = Rules::from_iter([Rule {
        money: MoneyLimits { below: price_below, fell: Some(0), rose: Some(0), ..MoneyLimits::default() },
        ..Rule::default()
    }]);
    store.store_items(&token, &[order(2, "paid")], &rules).await.unwrap();
    assert_eq!(store.due_recipients().await.unwrap(), [""; 0]);
}
