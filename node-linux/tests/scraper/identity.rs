//! One item has one id, however its page is linked, and keeps the id that a release has stored.

use serde_json::json;
use sha2::{Digest as _, Sha256};

use crate::tracked::{LIST, PRODUCTS, Tracked, links, list, product};

fn canonical(path: &str, name: &str, price: &str) -> String {
    format!("<link rel=canonical href={path}>{}", product(name, price))
}

/// Writes a journal of release 0.1 with an item for this key. Returns its id.
fn store_as_released(tracked: &Tracked, key: &str) -> String {
    let id = hex::encode(&Sha256::digest(json!(["test", key]).to_string())[..16]);
    let line = json!({"sent": {"id": id, "content": "0".repeat(32), "message_id": "1".repeat(32), "scraped_at_ms": 1}});
    let folder = tracked.state.path().join("test");
    std::fs::create_dir(&folder).unwrap();
    std::fs::write(folder.join("journal.jsonl"), format!("{line}\n")).unwrap();
    id
}

#[tokio::test]
async fn tracking_parameters_and_sessions_change_nothing() {
    let tracked = Tracked::new(&format!("{PRODUCTS}\nfields.link={{selector='a',type='url'}}")).await;
    for (query, published) in [("utm_source=mail", 1), ("PHPSESSID=1f", 0), ("gclid=7&utm_term=x", 0)] {
        let path = format!("/p/a?{query}");
        tracked.site.page("/", links(&[&path, "/p/a?fbclid=2"])).page(&path, product("a", "€1") + &links(&[&path]));
        assert_eq!(tracked.run().await.published.len(), published, "{query}");
    }
    assert_eq!(tracked.broker.items()[0].url, format!("{}/p/a", tracked.site.url()));
}

#[tokio::test]
async fn an_item_that_moves_to_the_next_page_has_not_changed() {
    let tracked = Tracked::new(LIST).await;
    tracked.site.page("/", list(&["a", "b"], None));
    tracked.run().await;
    tracked
        .site
        .page("/", list(&["new"], Some("/2")))
        .page("/2", list(&["a"], Some("/3")))
        .page("/3", list(&["b"], None));
    for published in [1, 0] {
        assert_eq!(tracked.run().await.published.len(), published);
    }
    tracked.site.page("/", list(&["new", "b"], None).replace("€1", "€2"));
    assert_eq!(tracked.run().await.published.len(), 2);
}

#[tokio::test]
async fn of_two_items_with_one_key_the_known_page_wins_in_any_order() {
    let tracked = Tracked::new(&format!("{PRODUCTS}\nkey='name'\nconcurrency=1")).await;
    tracked.site.page("/p/1", product("a", "€1")).page("/p/2", product("a", "€2"));
    tracked.site.page("/", links(&["/p/1", "/p/2"]));
    assert_eq!(tracked.run().await.statistics["items_conflicting"], 1);
    tracked.site.page("/", links(&["/p/2", "/p/1"]));
    tracked.run().await;
    assert_eq!(tracked.stored(), ["a 1.00"]);
}

#[tokio::test]
async fn pages_with_one_canonical_link_are_one_item_unless_they_differ() {
    let tracked = Tracked::new(PRODUCTS).await;
    for path in ["/p/sale/a", "/p/new/a", "/p/later/a"] {
        tracked.site.page(path, canonical("/p/a", "a", "€1"));
    }
    tracked.site.page("/p/b?size=s", canonical("/p/b", "b", "€2")).page("/p/b?size=l", canonical("/p/b", "b", "€3"));
    for (of_a, published) in
        [(&["/p/sale/a", "/p/new/a"][..], 3), (&["/p/new/a", "/p/sale/a"], 0), (&["/p/later/a"], 0)]
    {
        tracked.site.page("/", links(of_a) + &links(&["/p/b?size=s", "/p/b?size=l"]));
        let run = tracked.run().await;
        assert_eq!((run.published.len(), run.gone()), (published, 0), "{of_a:?}");
    }
    assert_eq!(tracked.stored(), ["a 1.00", "b 2.00", "b 3.00"]);
}

#[tokio::test]
async fn an_item_that_was_stored_under_its_link_keeps_that_id() {
    let tracked = Tracked::new(PRODUCTS).await;
    let id = store_as_released(&tracked, &format!("{}/p/sale/a?utm_source=1", tracked.site.url()));
    for (path, price) in [("/p/sale/a?utm_source=1", "€1"), ("/p/sale/a?utm_source=2", "€2")] {
        tracked.site.page("/", links(&[path])).page(path, canonical("/p/a", "a", price));
        assert_eq!(tracked.run().await.published[0].id, id, "{path}");
    }
}

#[tokio::test]
async fn an_item_whose_key_was_misread_keeps_its_id() {
    for (body, misread, right) in [
        (&b"<h1><svg><title>New</title></svg> Mug</h1><p class=price>$1"[..], "New Mug", "Mug"),
        (
            b"<h1>Th\xe9i\xe8re \xe9maill\xe9e</h1><p class=price>$1",
            "Th\u{fffd}i\u{fffd}re \u{fffd}maill\u{fffd}e",
            "Théière émaillée",
        ),
    ] {
        let tracked = Tracked::new(&format!("{PRODUCTS}\nkey='name'")).await;
        let id = store_as_released(&tracked, misread);
        let page = move |_: &_| axum::response::IntoResponse::into_response(([("content-type", "text/html")], body));
        tracked.site.page("/", links(&["/p/1"])).handle("/p/1", page);
        let item = tracked.run().await.published.remove(0);
        assert_eq!((item.id, &item.fields["name"]), (id, &right.into()));
    }
}

#[tokio::test]
async fn an_item_whose_number_was_misread_keeps_its_id() {
    for (text, misread) in [("No.120", "0.12"), ("Size - 120", "-120")] {
        let tracked = Tracked::new("key='number'\nfields.number={selector='h1',type='number'}").await;
        let id = store_as_released(&tracked, misread);
        tracked.site.page("/", format!("<h1>{text}</h1>"));
        assert_eq!(tracked.run().await.published[0].id, id, "{text}");
    }
}
