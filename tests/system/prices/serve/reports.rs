//! A site from the API writes reports once it asks for them.

use libtest_mimic::Trial;
use reqwest::Method;
use serde_json::json;
use symphony_test_support::until;
use symphony_tests::{runtime::block_on, servers::trial};

use super::Serve;

pub(super) fn trials() -> Vec<Trial> {
    vec![trial("serve::only_the_site_that_asks_for_reports_writes_them", &[], || block_on(on_request()))]
}

async fn on_request() {
    let folder = tempfile::tempdir().unwrap();
    let page = r#"<script type=application/ld+json>
        {"@type": "Product", "name": "Lamp", "offers": {"@type": "Offer", "price": 20, "priceCurrency": "EUR"}}</script>"#;
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let shop = format!("http://{}", listener.local_addr().unwrap());
    let pages = axum::Router::new().fallback(async move || axum::response::Html(page));
    tokio::spawn(axum::serve(listener, pages).into_future());

    let serve = Serve::start(folder.path(), &[]);
    let settings = |name: &str| json!({"start": [format!("{shop}/{name}")], "products_only": true, "every": "1s"});
    for name in ["quiet", "asking"] {
        serve.send(Method::PUT, &format!("/v1/sites/{name}"), &settings(name)).await;
    }
    until("both items", async || (serve.get("/v1/items").await["rows"].as_array()?.len() == 2).then_some(())).await;

    let mut asking = settings("asking");
    asking["reports"] = json!(true);
    serve.send(Method::PUT, "/v1/sites/asking", &asking).await;
    let reports = until("a report as JSON and CSV", async || {
        let rows = serve.get("/v1/files").await["rows"].as_array()?.clone();
        (rows.len() >= 2).then_some(rows)
    })
    .await;
    assert!(reports.iter().all(|report| report["path"].as_str().unwrap().contains("asking-")), "{reports:?}");
}
