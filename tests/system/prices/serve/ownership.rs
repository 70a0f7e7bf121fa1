//! A tracked product keeps its rule, whichever route changes them.

use libtest_mimic::Trial;
use reqwest::Method;
use serde_json::{Value, json};
use symphony_test_support::{free_port, until};
use symphony_tests::{runtime::block_on, servers::trial};

use super::Serve;

pub(super) fn trials() -> Vec<Trial> {
    vec![trial("serve::a_product_owns_its_rule_under_any_names", &[], || block_on(renames()))]
}

async fn renames() {
    let folder = tempfile::tempdir().unwrap();
    let serve = Serve::start(folder.path(), &[]);
    let product = |name: &str| json!({"name": name, "start": [format!("http://127.0.0.1:{}/", free_port())], "products_only": true});
    let has_target =
        async |name: &str| serve.get(&format!("/v1/watchlist/{name}")).await["alert"]["target"].is_object();
    let sites =
        ["chair", "desk"].map(|name| json!({"site": product(name), "rule": {"target": "90 EUR"}, "paused": true}));
    serve.send(Method::POST, "/v1/imports", &json!({"sites": sites})).await;

    set(&serve, "/v1/rules/chair", "name", "cheap-chair").await;
    assert!(has_target("chair").await);
    serve.send(Method::PATCH, "/v1/watchlist/chair", &json!({"alert": {"target": "80 EUR"}})).await;
    assert_eq!(rule_names(&serve).await, ["cheap-chair", "desk"]);
    serve.send(Method::POST, "/v1/watchlist/actions", &json!({"action": "remove", "products": ["chair"]})).await;
    assert_eq!(rule_names(&serve).await, ["desk"]);

    // Another product takes the name by which the rule knows its site.
    set(&serve, "/v1/sites/desk", "name", "table").await;
    until("the new name", async || (serve.get("/v1/sites/table").await["busy"] == false).then_some(())).await;
    serve.send(Method::PUT, "/v1/sites/desk", &product("desk")).await;
    assert!(has_target("table").await);
    assert!(!has_target("desk").await);

    for (site, stays) in [("table", true), ("elsewhere", false)] {
        set(&serve, "/v1/rules/desk", "site", site).await;
        assert_eq!(has_target("table").await, stays, "{site}");
    }

    // The rule of a product that is removed as a site is no problem. One that names no site is.
    let stool = json!({"site": product("stool"), "rule": {"target": "90 EUR"}, "paused": true});
    serve.send(Method::POST, "/v1/imports", &json!({"sites": [stool]})).await;
    serve.send(Method::DELETE, "/v1/sites/stool", &json!({})).await;
    serve.send(Method::PUT, "/v1/rules/typo", &json!({"site": "typo", "new": true})).await;
    let pages = until("the problem of the last rule", async || {
        let status = serve.get("/v1/status").await;
        let pages: Vec<_> = status["problems"]["entries"].as_array()?.iter().map(|it| it["page"].clone()).collect();
        pages.contains(&json!("/app/rules/typo")).then_some(pages)
    });
    assert!(!pages.await.contains(&json!("/app/rules/stool")));
}

async fn set(serve: &Serve, path: &str, key: &str, value: &str) {
    let mut settings = serve.get(path).await["settings"].take();
    settings[key] = json!(value);
    serve.send(Method::PUT, path, &settings).await;
}

async fn rule_names(serve: &Serve) -> Vec<Value> {
    serve.get("/v1/rules").await["rows"].as_array().unwrap().iter().map(|rule| rule["name"].clone()).collect()
}
