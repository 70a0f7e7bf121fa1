//! The lists of the pages: orders, gone items, falls, reports, and reading a whole list.

use serde_json::json;
use sha2::{Digest as _, Sha256};
use symphony_adapters::unix_time::now_ms;
use symphony_model::{
    alert::Rules,
    item::Item,
    listing::{ItemSelection, ItemSort, ListedItem},
    records::{Incoming, NewFile, Token},
    run::{RunMessage, is_report},
};
use symphony_store::Store;
use symphony_tests::database::Database;

use super::{assert_invalid, item, message, open_as_leader, promises};

promises! {
    quick: [
        every_order_covers_all_sites_and_never_compares_currencies,
        gone_items_are_left_out_on_request,
        a_search_ignores_accents,
        a_sorted_search_continues_after_each_window,
        the_largest_falls_may_share_an_hour_or_have_one_each,
        the_largest_falls_are_those_of_present_items_in_the_period,
        a_scan_returns_each_item_once_while_items_change,
        reports_are_listed_apart_from_other_files,
    ],
}

const HOUR_MS: i64 = 3_600_000;

async fn every_order_covers_all_sites_and_never_compares_currencies(url: String) {
    let (database, _) = filled(&url).await;
    for (sort, expected) in [
        (ItemSort::Title, "a b c é f g"),
        (ItemSort::PriceAsc, "b a é f c"),
        (ItemSort::PriceDesc, "c f é a b"),
        (ItemSort::ChangeAsc, "b a é"),
        (ItemSort::ChangeDesc, "é a b"),
    ] {
        // Without the text index, with it, and with a word that is too short for it.
        for search in [None, Some("thing"), Some("th")] {
            let selection = ItemSelection { sort, search: search.map(str::to_owned), ..ItemSelection::default() };
            assert_eq!(all(&database, &selection, 2).await.join(" "), expected, "{selection:?}");
        }
    }
    let by_price = ItemSelection { sort: ItemSort::PriceAsc, site: Some("two".into()), ..ItemSelection::default() };
    assert_eq!(all(&database, &by_price, 1).await, ["b", "f"]);
    let cursor = Store::items(&database, &by_price, None, Some(1)).await.unwrap().next;
    assert_invalid(Store::items(&database, &ItemSelection::default(), cursor.as_deref(), None).await);
}

async fn gone_items_are_left_out_on_request(url: String) {
    let (database, token) = filled(&url).await;
    leave(&database, &token, "one", "a").await;
    for sort in ItemSort::ALL {
        for search in [None, Some("thing".to_owned())] {
            let selection = ItemSelection { sort, search, ..ItemSelection::default() };
            let mut expected = all(&database, &selection, 2).await;
            expected.remove(expected.iter().position(|id| id == "a").expect("the gone item"));
            assert_eq!(all(&database, &ItemSelection { hide_gone: true, ..selection }, 2).await, expected, "{sort:?}");
        }
    }
}

async fn a_search_ignores_accents(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let titles = ["Café Größe", "Cafe grosse", "CAFE\u{301} GRÖSSE"];
    let titled = |(number, title): (usize, &str)| message(title, Item { title: title.into(), ..item(number) });
    database.store_items(&token, &titles.into_iter().enumerate().map(titled).collect::<Vec<_>>()).await.unwrap();
    for search in titles.into_iter().chain(["fé", "\u{301}"]) {
        let selection = ItemSelection { search: Some(search.into()), ..ItemSelection::default() };
        assert_eq!(all(&database, &selection, 50).await.len(), 3, "{search}");
    }
}

/// With ten sites, a window has 1,000 items of each. The first site has more.
async fn a_sorted_search_continues_after_each_window(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let is_match = |number: &usize| number % 250 == 7 || number.is_multiple_of(250);
    let entry = |number: usize| {
        let site = if number.is_multiple_of(250) { number / 250 } else { 0 };
        let title = format!("{number:04} {}", if is_match(&number) { "xy" } else { "" });
        message(&title.clone(), Item { site: format!("site {site}"), title, ..item(number) })
    };
    database.store_items(&token, &(0..2_400).map(entry).collect::<Vec<_>>()).await.unwrap();
    let selection = ItemSelection { sort: ItemSort::Title, search: Some("xy".into()), ..ItemSelection::default() };
    let expected: Vec<_> = (0..2_400).filter(is_match).map(|number| item(number).id).collect();
    assert!(Store::items(&database, &selection, None, None).await.unwrap().rows.len() < expected.len());
    // All prices are equal, so this order is the reverse. With ten items, a page is full and passes the window's end.
    let backwards = ItemSelection { sort: ItemSort::PriceDesc, ..selection.clone() };
    for limit in [3, 10, 50] {
        assert_eq!(all(&database, &selection, limit).await, expected, "{limit}");
        assert!(all(&database, &backwards, limit).await.iter().eq(expected.iter().rev()), "{limit}");
    }
}

async fn the_largest_falls_may_share_an_hour_or_have_one_each(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let now_ms = now_ms();
    // The id is the new price, and the number is the hours since the fall.
    for (id, hours) in [("10", 5), ("20", 5), ("30", 2), ("40", 7), ("50", 1), ("60", 3), ("70", 5)] {
        let batch = [offer(id, "shop", "99 EUR", 1), offer(id, "shop", &format!("{id} EUR"), now_ms - hours * HOUR_MS)];
        database.store_items(&token, &batch).await.unwrap();
    }
    let falls = async |hours, limit| ids(&database.largest_falls(None, now_ms, hours, limit).await.unwrap());
    assert_eq!(falls(24, 3).await, ["10", "20", "30"]);
    assert_eq!(falls(4, 2).await, ["30", "50"]);
}

async fn the_largest_falls_are_those_of_present_items_in_the_period(url: String) {
    let (database, token) = filled(&url).await;
    let falls = async |site, hours| ids(&database.largest_falls(site, now_ms(), hours, 5).await.unwrap());
    assert_eq!(falls(None, 24).await, ["a"]);
    assert_eq!(falls(None, 168).await, ["b", "a"]);
    assert_eq!(falls(Some("two"), 168).await, ["b"]);
    leave(&database, &token, "two", "b").await;
    assert_eq!(falls(None, 168).await, ["a"]);
}

async fn a_scan_returns_each_item_once_while_items_change(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let store = async |at_ms: i64, price: &(dyn Fn(i64) -> i64 + Sync)| {
        let entry = |number| offer(&format!("{number:03}"), "shop", &format!("{} EUR", price(number)), at_ms);
        database.store_items(&token, &(0..100).map(entry).collect::<Vec<_>>()).await.unwrap();
    };
    store(1, &|number| 100 - number).await;
    let selection = ItemSelection { sort: ItemSort::PriceAsc, ..ItemSelection::default() };
    let mut scan = database.scan_items(&selection).await.unwrap();
    let (mut seen, mut batches) = (Vec::new(), 0);
    while let Some(batch) = scan.next().await.unwrap() {
        seen.extend(ids(&batch));
        batches += 1;
        store(1 + batches, &|number| (number * 37 + batches * 11) % 100).await;
    }
    assert!(batches > 2);
    assert_eq!(seen, (0..100).rev().map(|number| format!("{number:03}")).collect::<Vec<_>>());
}

async fn reports_are_listed_apart_from_other_files(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let paths = [
        "/out/shop-20270115T080000Z-0a1b2c3d.csv",
        "/out/my-shop-20270115T230000Z-0a1b2c3d-part001of002.json",
        "/out/shop-20270115T080000Z-snapshot.csv",
        "/out/shop-20270115T080000Z-0a1b2c3d.csv/notes.csv",
        "/out/prices.csv",
    ];
    // Each content has two paths, of which the second is only in the ledger.
    for (index, path) in paths.into_iter().chain(paths.into_iter().rev()).enumerate() {
        let content = vec![index as u8 % 5];
        let (sha256, content_type) = (hex::encode(Sha256::digest(&content)), "text/csv".into());
        let file = NewFile { path: path.into(), modified_at_ms: 1, content_type, sha256, content };
        Store::store_file(&database, &token, &file, None).await.unwrap();
    }
    for (reports, count) in [(true, 4), (false, 5)] {
        let rows = Store::files(&database, Some(reports), None, None).await.unwrap().rows;
        assert!(rows.len() == count && rows.iter().all(|(file, _)| is_report(&file.path) == reports), "{rows:?}");
    }
}

/// Returns a database with six items of two sites. The price of `a` has just fallen by 10 %, and that of `b` by 50 % two
/// days ago. That of `é` has risen.
async fn filled(url: &str) -> (Database, Token) {
    let (database, token) = open_as_leader(url).await;
    let first = [
        ("a", "one", "100 EUR"),
        ("b", "two", "19 EUR"),
        ("c", "one", "1 USD"),
        ("é", "one", "50 EUR"),
        ("f", "two", "1000 EUR"),
        ("g", "two", ""),
    ];
    database.store_items(&token, &first.map(|(id, site, price)| offer(id, site, price, 1))).await.unwrap();
    let later = [("a", "one", "90 EUR", 1), ("b", "two", "9.50 EUR", 48), ("é", "one", "100 EUR", 1)];
    let later = later.map(|(id, site, price, hours)| offer(id, site, price, now_ms() - hours * HOUR_MS));
    database.store_items(&token, &later).await.unwrap();
    (database, token)
}

fn offer(id: &str, site: &str, price: &str, scraped_at_ms: i64) -> Incoming {
    let price = price.split_once(' ').map(|(amount, currency)| json!({"amount": amount, "currency": currency}));
    let fields = price.map(|price| ("price".to_owned(), price)).into_iter().collect();
    let item =
        Item { id: id.into(), site: site.into(), title: format!("{id} thing"), fields, scraped_at_ms, ..item(0) };
    message(&format!("{id} {scraped_at_ms}"), item)
}

async fn leave(database: &Database, token: &Token, site: &str, id: &str) {
    let run = RunMessage { site: site.into(), started_at_ms: now_ms(), gone: vec![id.into()], result: None };
    assert_eq!(database.store_run(token, &run, &Rules::default(), None).await.unwrap(), 1);
}

/// Returns the ids on all pages.
async fn all(database: &Database, selection: &ItemSelection, limit: u32) -> Vec<String> {
    let (mut found, mut cursor) = (Vec::new(), None::<String>);
    loop {
        let page = Store::items(database, selection, cursor.as_deref(), Some(limit)).await.unwrap();
        found.extend(ids(&page.rows));
        cursor = page.next;
        if cursor.is_none() {
            return found;
        }
    }
}

fn ids(rows: &[ListedItem]) -> Vec<String> {
    rows.iter().map(|row| row.stored.item.id.clone()).collect()
}
