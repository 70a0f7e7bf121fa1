//! The Problems page, the menu and `symphony status` tell of the same problems.

use axum::{http::StatusCode, response::IntoResponse as _};
use libtest_mimic::Trial;
use reqwest::Method;
use serde_json::{Value, json};
use symphony_test_support::{free_port, until};
use symphony_tests::{fleet::shop::Shop, runtime::block_on, servers::trial};

use super::{Serve, run};

pub(super) fn trials() -> Vec<Trial> {
    vec![
        trial("serve::problems_are_shown_everywhere_until_they_are_settled", &[], || block_on(problems())),
        trial("serve::each_start_page_that_is_not_read_is_a_problem", &[], || block_on(start_pages())),
    ]
}

async fn problems() {
    let folder = tempfile::tempdir().unwrap();
    let serve = Serve::start(folder.path(), &[]);
    let page = async |path: &str| serve.owner.get(&format!("{}{path}", serve.url)).await.text().await.unwrap();
    until_kinds(&serve, &[]).await;
    until("the all-clear", async || page("/app/problems").await.contains("no-problems").then_some(())).await;

    let shop = Shop::start(1).await;
    let closed = format!("http://127.0.0.1:{}/", free_port());
    serve.send(Method::PUT, "/v1/rules/news", &json!({"site": "shop", "new": true})).await;
    serve.send(Method::PUT, "/v1/rules/typo", &json!({"site": "shpo", "new": true})).await;
    serve.send(Method::PUT, "/v1/sites/shop", &shop.site("shop")).await;
    serve.send(Method::PUT, "/v1/sites/closed", &json!({"start": [closed]})).await;
    serve.send(Method::PUT, "/v1/sites/kettle", &json!({"start": [closed + "kettle"], "products_only": true})).await;
    let entries = until_kinds(&serve, &["notices", "product", "site", "rule"]).await;

    let problems = page("/app/problems").await;
    let printed = run(folder.path(), &["status"]).unwrap();
    assert!(printed.contains("Problems 4\n"), "{printed}");
    for entry in &entries {
        assert!(problems.contains(&format!("href={}", entry["page"])), "{entry}: {problems}");
        assert!(printed.contains(entry["remedy"].as_str().unwrap()), "{entry}: {printed}");
    }
    let start = page("/app/").await;
    assert!(start.contains(r#"Problems <span class="count">4</span>"#), "{start}");
    assert!(start.contains(entries[0]["cause"].as_str().unwrap()), "{start}");

    for path in ["/v1/rules/typo/pause", "/v1/sites/closed/pause", "/v1/sites/kettle/pause"] {
        serve.send(Method::POST, path, &json!({})).await;
    }
    until_kinds(&serve, &["notices"]).await;
}

async fn start_pages() {
    let folder = tempfile::tempdir().unwrap();
    let serve = Serve::start(folder.path(), &[]);
    let shop = Shop::start(1).await;
    shop.lock().hook =
        Some(Box::new(|_, request| request.path.contains("typo").then(|| StatusCode::NOT_FOUND.into_response())));

    let urls = ["typo-a", "typo-b", "shop"].map(|path| format!("{}/{path}/1", shop.url));
    let mut site = shop.site("shop");
    site["start"] = json!(urls);
    serve.send(Method::PUT, "/v1/sites/shop", &site).await;
    for (entry, url) in until_kinds(&serve, &["site", "site"]).await.iter().zip(&urls) {
        assert!(entry["cause"].as_str().unwrap().contains(url), "{entry}");
    }

    serve.send(Method::PUT, "/v1/sites/shop", &shop.site("shop")).await;
    until_kinds(&serve, &[]).await;
}

/// Waits until the status has problems of just these kinds, and returns them.
async fn until_kinds(serve: &Serve, kinds: &[&str]) -> Vec<Value> {
    until(&format!("the problems {kinds:?}"), async || {
        let entries = serve.get("/v1/status").await["problems"]["entries"].as_array()?.clone();
        entries.iter().map(|entry| &entry["kind"]).eq(kinds).then_some(entries)
    })
    .await
}
