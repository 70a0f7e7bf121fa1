//! A price that falls by more than half is fetched once more before it is stored.

use std::sync::Mutex;

use axum::{
    http::StatusCode,
    response::{Html, IntoResponse as _},
};

use crate::{
    automatic::product,
    tracked::{LIST, Tracked},
};

/// Gives one answer after the other. An empty one is an error.
fn answer_with(tracked: &Tracked, pages: Vec<String>) {
    let pages = Mutex::new(pages.into_iter());
    tracked.site.handle("/", move |_| match pages.lock().unwrap().next().filter(|page| !page.is_empty()) {
        Some(page) => ([("etag", "\"same\"")], Html(page)).into_response(),
        None => StatusCode::BAD_GATEWAY.into_response(),
    });
}

#[tokio::test]
async fn the_second_answer_decides_about_a_fall_by_more_than_half() {
    for (prices, stored) in [
        (&["50"][..], "a 50.00"),
        (&["300"], "a 300.00"),
        (&["49.99", "49.99"], "a 49.99"),
        (&["1", "100"], "a 100.00"),
        (&["1", "90"], "a 90.00"),
        (&["1", ""], "a 100.00"),
    ] {
        let tracked = Tracked::new("").await;
        let page = |price: &&str| if price.is_empty() { String::new() } else { product("a", price) };
        answer_with(&tracked, ["100"].iter().chain(prices).map(page).collect());
        tracked.run().await;
        let published = tracked.run().await.published.len();
        assert_eq!((tracked.stored(), published), (vec![stored.to_owned()], usize::from(stored != "a 100.00")));
        assert_eq!(tracked.site.pages_hit(), 1 + prices.len(), "{prices:?}");
    }
}

#[tokio::test]
async fn a_fall_is_fetched_once_more_at_a_new_address_too() {
    let tracked = Tracked::new("").await;
    tracked.site.page("/", product("a", "100"));
    tracked.run().await;
    tracked.site.redirect("/", "/new").page("/new", product("a", "1"));
    tracked.run().await;
    assert_eq!((tracked.stored(), tracked.site.hits("/new")), (vec!["a 1.00".to_owned()], vec![200, 200]));
}

#[tokio::test]
async fn a_fall_that_only_the_second_answer_shows_waits_for_the_next_run() {
    let tracked = Tracked::new(LIST).await;
    let list = |[a, b]: [u32; 2]| format!("<li><b>a</b> <i class=price>€{a}</i><li><b>b</b> <i class=price>€{b}</i>");
    answer_with(&tracked, [[10, 10], [1, 10], [1, 2], [1, 2], [1, 2]].map(list).into());
    tracked.run().await;
    assert_eq!(tracked.run().await.gone(), 0);
    assert_eq!(tracked.stored(), ["a 1.00", "b 10.00"]);
    assert_eq!(tracked.site.pages_hit(), 3);
    tracked.run().await;
    assert_eq!(tracked.stored(), ["a 1.00", "b 2.00"]);
}
