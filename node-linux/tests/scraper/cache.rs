//! A cached page that is old, or disagrees with the stored items, is fetched again, whatever its validators say.

use std::{fs, sync::Arc, time::Duration};

use axum::{
    http::StatusCode,
    response::{Html, IntoResponse as _},
};
use symphony_adapters::tls;
use symphony_config as config;
use symphony_scraper::Progress;
use symphony_test_support::in_time;

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::{
    automatic::{product, sitemap},
    recorder::Folder,
    tracked::{LIST, Tracked, links, list},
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
async fn a_shop_that_keeps_its_etag_when_a_price_changes_gets_no_validators_again() {
    let tracked = Tracked::new("").await;
    tracked.site.page("/", links(&["/a", "/b"]));
    serve(&tracked, "/a", product("a", "10"));
    serve(&tracked, "/b", product("b", "10"));
    tracked.run().await;

    serve(&tracked, "/a", product("a", "9"));
    assert_eq!(tracked.run().await.published, []);
    age_cache(&tracked);
    tracked.run().await;
    assert_eq!(tracked.stored(), ["a 9.00", "b 10.00"]);

    serve(&tracked, "/b", product("b", "8"));
    tracked.run().await;
    assert_eq!(tracked.stored(), ["a 9.00", "b 8.00"]);
}

#[tokio::test]
async fn a_shop_that_is_caught_at_one_site_is_not_believed_at_another() {
    tls::install_provider();
    let tracked = Tracked::new("").await;
    let site = |name: &str, path: &str| -> config::Site {
        toml::from_str(&format!("name='{name}'\nstart=['{}{path}']", tracked.site.url())).unwrap()
    };
    let sites = [site("test", "/a"), site("other", "/b")];
    let run = async |every, progress| {
        let scraper = config::Scraper { every, state: tracked.state.path().to_owned(), ..config::Scraper::default() };
        let broker = Arc::clone(&tracked.broker);
        crate::run_sites(&scraper, &sites, broker, Folder::new(), progress, CancellationToken::new()).await
    };
    let offer = |price| ["/a", "/b"].map(|path| serve(&tracked, path, product(path, price)));
    offer("10");
    run(None, watch::Sender::default()).await.unwrap();

    offer("9");
    age_cache(&tracked);
    let (sender, mut progress) = watch::channel(Progress::default());
    tokio::select! {
        result = run(Some(Duration::from_millis(1)), sender) => unreachable!("{result:?}"),
        waited = in_time(progress.wait_for(|it| it.totals.items_published == 2)) => drop(waited.unwrap()),
    }
    assert_eq!(tracked.stored(), ["/a 9.00", "/b 9.00"]);
}

#[tokio::test]
async fn an_honest_shop_gets_validators_again_after_a_full_request() {
    let tracked = Tracked::new("").await;
    tracked.site.page("/", product("a", "10"));
    tracked.run().await;
    age_cache(&tracked);
    tracked.site.page("/", product("a", "9"));
    tracked.run().await;
    tracked.run().await;
    assert_eq!(tracked.site.hits("/"), [200, 200, 304]);
}

/// Makes the cached pages decades old.
fn age_cache(tracked: &Tracked) {
    for file in fs::read_dir(tracked.state.path().join("test/pages")).unwrap() {
        let path = file.unwrap().path();
        let aged = fs::read_to_string(&path).unwrap().replace("\"fetched_at_ms\":1", "\"fetched_at_ms\":-1");
        fs::write(path, aged).unwrap();
    }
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
