//! An item is gone only if the place where it was found has been read properly.

use std::sync::atomic::{AtomicBool, Ordering::SeqCst};

use axum::{
    Json,
    http::StatusCode,
    response::{Html, IntoResponse as _, Redirect},
};

use crate::{
    site::Site,
    tracked::{LIST, PRODUCTS, Tracked, links, list, product},
};

const MAINTENANCE: &str = "<title>Sorry</title><h1>Back soon</h1><a href=/>Home</a> <a href=/c/2>Garden</a>";

/// Ways in which a page fails without an error status that is retried.
const FAILURES: [fn(&Site, &str); 5] = [
    |site, path| _ = site.page(path, MAINTENANCE),
    |site, path| _ = site.redirect(path, "http://queue.invalid/"),
    |site, path| _ = site.redirect(path, "/wait").page("/wait", MAINTENANCE),
    |site, path| _ = site.handle(path, |_| Json("busy").into_response()),
    |site, path| _ = site.page("/robots.txt", format!("User-agent: *\nDisallow: {path}")),
];

async fn three_pages() -> Tracked {
    let tracked = Tracked::new(LIST).await;
    tracked.site.page("/", list(&["a", "b"], Some("/2"))).page("/2", list(&["c", "d"], Some("/3")));
    tracked.site.page("/3", list(&["e"], None));
    assert_eq!(tracked.run().await.published.len(), 5);
    tracked
}

async fn two_categories() -> Tracked {
    let tracked = Tracked::new(PRODUCTS).await;
    tracked.site.page("/", links(&["/c/1", "/c/2"])).page("/c/1", links(&["/c/1a"]));
    tracked.site.page("/c/1a", links(&["/p/a", "/p/b"])).page("/c/2", links(&["/p/c"]));
    for name in ["a", "b", "c"] {
        tracked.site.page(&format!("/p/{name}"), product(name, "€1"));
    }
    assert_eq!(tracked.run().await.published.len(), 3);
    tracked
}

#[tokio::test]
async fn a_page_of_a_list_that_fails_hides_its_items_those_behind_it_and_those_that_moved_there() {
    let missing: fn(&Site, &str) = |site, path| _ = site.trouble(path, &[404]);
    for (index, failure) in FAILURES.into_iter().chain([missing]).enumerate() {
        let tracked = three_pages().await;
        tracked.site.page("/", list(&["new", "a"], Some("/2")));
        failure(&tracked.site, "/2");
        let statistics = tracked.run().await.statistics;
        assert_eq!((&statistics["items_gone"], &statistics["items_unconfirmed"]), (&0.into(), &4.into()), "{index}");
        assert_eq!(statistics["complete"], false, "{index}");
    }
}

#[tokio::test]
async fn a_product_or_a_category_that_fails_hides_its_products() {
    for (index, failure) in FAILURES.into_iter().enumerate() {
        for path in ["/p/a", "/c/1a", "/c/1"] {
            let tracked = two_categories().await;
            failure(&tracked.site, path);
            assert_eq!(tracked.run().await.gone(), 0, "{index} at {path}");
            assert_eq!(tracked.stored(), ["a 1.00", "b 1.00", "c 1.00"], "{index} at {path}");
        }
    }
}

#[tokio::test]
async fn a_link_that_is_too_long_to_follow_hides_its_items() {
    let tracked = three_pages().await;
    tracked.site.page("/2", list(&["c", "d", "new"], Some(&format!("/3?{}", "x".repeat(3000)))));
    let run = tracked.run().await;
    assert_eq!((run.gone(), &run.statistics["limits_reached"][0]), (0, &"page_size".into()));
}

#[tokio::test]
async fn items_are_gone_when_a_list_becomes_shorter() {
    let tracked = three_pages().await;
    tracked.site.page("/2", list(&["d"], None));
    let run = tracked.run().await;
    assert_eq!((run.gone(), &run.statistics["complete"]), (2, &true.into()));
}

#[tokio::test]
async fn a_product_is_gone_when_it_is_missing_unlinked_or_redirected_for_good() {
    let endings: [fn(&Site); 3] = [
        |site| _ = site.handle("/p/a", |_| StatusCode::GONE.into_response()),
        |site| _ = site.page("/c/1a", links(&["/p/b"])),
        |site| _ = site.handle("/p/a", |_| Redirect::permanent("/c/1a").into_response()),
    ];
    for (index, ending) in endings.into_iter().enumerate() {
        let tracked = two_categories().await;
        // A page that fails elsewhere does not matter.
        tracked.site.page("/p/c", MAINTENANCE);
        ending(&tracked.site);
        assert_eq!(tracked.run().await.gone(), 1, "{index}");
    }
}

#[tokio::test]
async fn an_item_that_has_lost_its_key_or_a_required_field_is_not_gone() {
    for (changed, broken) in [("<b>b</b>", "<u>b</u>"), ("b</b> <i class=price>", "b</b> <i class=cost>")] {
        let tracked = Tracked::new(&LIST.replace("type='money'", "type='money',required=true")).await;
        tracked.site.page("/", list(&["a", "b"], None));
        tracked.run().await;
        tracked.site.page("/", list(&["a", "b"], None).replace(changed, broken));
        for _ in 0..2 {
            assert_eq!(tracked.run().await.gone(), 0, "{broken}");
        }
    }
}

#[tokio::test]
async fn an_item_that_slides_to_a_page_that_was_read_is_not_gone() {
    let tracked = three_pages().await;
    let is_read = AtomicBool::new(false);
    // `a` leaves just after the first page was read, and `c` takes its place.
    let first = move |_: &_| Html(list(if is_read.swap(true, SeqCst) { &["b", "c"] } else { &["a", "b"] }, Some("/2")));
    tracked.site.handle("/", move |headers| first(headers).into_response()).page("/2", list(&["d"], Some("/3")));
    let run = tracked.run().await;
    assert_eq!((run.gone(), run.published.len()), (0, 0));
    assert_eq!(tracked.run().await.gone(), 1);
}

#[tokio::test]
async fn a_second_look_asks_again_for_lists_and_the_missing_page_only() {
    let tracked = two_categories().await;
    tracked.site.trouble("/p/a", &[404]);
    assert_eq!(tracked.run().await.gone(), 0);
    assert_eq!(["/c/1a", "/p/a", "/p/b"].map(|path| tracked.site.hits(path).len()), [3, 3, 2]);
}

#[tokio::test]
async fn nothing_is_gone_if_the_second_look_fails() {
    let tracked = three_pages().await;
    let is_read = AtomicBool::new(false);
    tracked.site.handle("/3", move |_| match is_read.swap(true, SeqCst) {
        true => StatusCode::BAD_GATEWAY.into_response(),
        false => Html(list(&["f"], None)).into_response(),
    });
    let run = tracked.run().await;
    assert_eq!((run.gone(), &run.statistics["items_unconfirmed"]), (0, &1.into()));
}
