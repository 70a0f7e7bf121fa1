//! A cached page that disagrees with the stored items is fetched again, whatever its validators say.

use std::fs;

use axum::{
    http::StatusCode,
    response::{Html, IntoResponse as _},
};

use crate::{
    automatic::{product, sitemap},
    tracked::{LIST, Tracked, list},
};

/// Serves a page whose `ETag` never changes.
fn serve(tracked: &Tracked, path: &str, page: String) {
    tracked.site.handle(path, move |headers| {
        if headers.contains_key("if-none-match") {
            return StatusCode::NOT_MODIFIED.into_response();
        }
        ([("etag", "\"same\"")], Html(page.clone())).into_response()
    });
}

/// Stores the `new` page, and expects no news from a run whose cache has the `old` one.
async fn assert_no_news(tracked: &Tracked, path: &str, old: String, new: String) {
    let pages = tracked.state.path().join("test/pages");
    let aside = pages.with_extension("old");
    serve(tracked, path, old);
    tracked.run().await;
    fs::rename(&pages, &aside).unwrap();
    serve(tracked, path, new);
    assert!(!tracked.run().await.statistics.is_null());

    fs::remove_dir_all(&pages).unwrap();
    fs::rename(&aside, &pages).unwrap();
    let run = tracked.run().await;
    assert_eq!(run.published, []);
    assert_eq!(run.gone(), 0);
}

#[tokio::test]
async fn an_unchanged_lastmod_brings_no_old_price_back() {
    let tracked = Tracked::new("").await;
    tracked.site.page("/", "").page("/sitemap.xml", sitemap(&[("/a", "2020-01-01")]));
    assert_no_news(&tracked, "/a", product("a", "100"), product("a", "120")).await;
}

#[tokio::test]
async fn an_unchanged_etag_brings_no_old_price_back() {
    assert_no_news(&Tracked::new("").await, "/", product("a", "100"), product("a", "120")).await;
}

#[tokio::test]
async fn a_cached_list_brings_no_item_back() {
    assert_no_news(&Tracked::new(LIST).await, "/", list(&["a", "b", "c"], None), list(&["a", "b"], None)).await;
}

#[tokio::test]
async fn a_cached_list_makes_no_item_gone() {
    assert_no_news(&Tracked::new(LIST).await, "/", list(&["a", "b"], None), list(&["a", "b", "c"], None)).await;
}
