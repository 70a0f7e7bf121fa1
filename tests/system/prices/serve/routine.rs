//! A check that finds nothing new is cheap, and the one after it still finds a change.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    time::SystemTime,
};

use axum::response::{Html, IntoResponse as _};
use libtest_mimic::Trial;
use reqwest::Method;
use serde_json::json;
use symphony_adapters::unix_time::now_ms;
use symphony_test_support::until;
use symphony_tests::{fleet::shop::Shop, runtime::block_on, servers::trial};

use super::Serve;

pub(super) fn trials() -> Vec<Trial> {
    vec![trial("serve::an_unchanged_check_takes_one_request_and_writes_no_file_of_the_scraper", &[], || {
        block_on(unchanged());
    })]
}

async fn unchanged() {
    let folder = tempfile::tempdir().unwrap();
    let shop = Shop::start(1).await;
    shop.lock().hook = Some(Box::new(|shelves, request| {
        let offer = json!({"@type": "Offer", "price": shelves.prices["A00"], "priceCurrency": "EUR"});
        let data = json!({"@type": "Product", "name": "Lamp", "offers": offer});
        let page = format!("<script type=application/ld+json>{data}</script><!-- {} -->", shelves.requests.len());
        request.begins_crawl().then(|| Html(page).into_response())
    }));
    let mut serve = Serve::start(folder.path(), &[]);
    let site = json!({"start": [format!("{}/lamp/1", shop.url)], "products_only": true, "every": "1s"});
    serve.send(Method::PUT, "/v1/sites/lamp", &site).await;
    expect_check(&serve, "100.00").await;

    // On a busy machine, a check may begin before the result of the last one is stored.
    until("a check that writes nothing", async || {
        let before = modified(&folder.path().join("symphony-data/scraper"));
        expect_check(&serve, "100.00").await;
        (modified(&folder.path().join("symphony-data/scraper")) == before).then_some(())
    })
    .await;
    let requests = shop.lock().requests.clone();
    assert_eq!(requests.iter().filter(|request| !request.begins_crawl()).count(), 1, "{requests:?}");
    assert!(shop.crawls().windows(2).any(|pair| pair[0].peer == pair[1].peer), "{requests:?}");

    shop.lock().prices.insert("A00".into(), 90);
    expect_check(&serve, "90.00").await;
    serve.process.kill();
    shop.lock().prices.insert("A00".into(), 100);
    serve = Serve::start(folder.path(), &[]);
    expect_check(&serve, "100.00").await;
    assert_eq!(serve.get("/v1/changes").await["rows"].as_array().unwrap().len(), 3);
}

/// Waits for a check that begins from now on, and finds this price.
async fn expect_check(serve: &Serve, amount: &str) {
    let since_ms = now_ms();
    until(amount, async || {
        let product = serve.get("/v1/watchlist").await["rows"].get(0)?.clone();
        (product["checked_at_ms"].as_i64()? > since_ms && product["price"]["amount"] == amount).then_some(())
    })
    .await;
}

/// Returns when each file and folder below a folder was changed.
fn modified(folder: &Path) -> BTreeMap<PathBuf, Option<SystemTime>> {
    let mut times = BTreeMap::new();
    for path in folder.read_dir().unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            times.extend(modified(&path));
        }
        times.insert(path.clone(), path.metadata().and_then(|metadata| metadata.modified()).ok());
    }
    times
}
