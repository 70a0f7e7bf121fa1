//! The first reading by another version tells the leader why an item differs.

use std::fs;

use axum::{
    http::StatusCode,
    response::{Html, IntoResponse as _},
};
use serde_json::{Value, json};
use symphony_model::text::fnv;

use crate::{
    automatic::product,
    tracked::{Tracked, links},
};

/// Makes the folder that of another version.
fn upgrade(tracked: &Tracked) {
    fs::write(tracked.state.path().join("test/pages/reader.json"), r#"{"version":0,"outdated":[]}"#).unwrap();
}

/// Returns the cause in each message of a run, by the title of its item.
async fn causes(tracked: &Tracked) -> Value {
    let before = tracked.broker.count();
    tracked.run().await;
    let messages = tracked.broker.messages().split_off(before);
    let bodies = messages.iter().map(|message| serde_json::from_slice::<Value>(&message.body).unwrap());
    bodies.map(|body| (body["title"].as_str().unwrap().to_owned(), body["reading"]["cause"].clone())).collect()
}

#[tokio::test]
async fn each_page_has_one_first_reading_and_its_bytes_tell_whether_it_is_unchanged() {
    let reader = |price| format!("follow='/p/'\nitems_on='/p/'\nfields.price={{selector='{price}',type='money'}}");
    let serve = |tracked: &Tracked, name: &str, price: u32| {
        let page = format!("<title>{name}</title><s>€20</s><b>€{price}</b>");
        tracked.site.handle(&format!("/p/{name}"), move |_| Html(page.clone()).into_response());
    };
    let mut tracked = Tracked::new(&reader("s")).await;
    tracked.site.page("/", links(&["/p/same", "/p/changed", "/p/late", "/p/new"]));
    ["same", "changed", "late"].into_iter().for_each(|name| serve(&tracked, name, 15));
    assert_eq!(causes(&tracked).await, json!({"same": null, "changed": null, "late": null}));

    // Another selector stands for the other reader.
    upgrade(&tracked);
    tracked.settings.fields = Tracked::new(&reader("b")).await.settings.fields;
    ["changed", "new"].into_iter().for_each(|name| serve(&tracked, name, 14));
    tracked.site.handle("/p/late", |_| StatusCode::BAD_GATEWAY.into_response());
    assert_eq!(causes(&tracked).await, json!({"same": "reader", "changed": "unknown", "new": null}));

    serve(&tracked, "same", 13);
    serve(&tracked, "late", 15);
    assert_eq!(causes(&tracked).await, json!({"same": null, "late": "reader"}));
}

#[tokio::test]
async fn a_page_is_recognised_by_the_hash_that_earlier_versions_have_cached() {
    let reader = |price| format!("fields.price={{selector='{price}',type='money'}}");
    let page = "<title>lamp</title><s>€20</s><b>€15</b>";
    for (cached_page, cause) in [(page, "reader"), ("another page", "unknown")] {
        let mut tracked = Tracked::new(&reader("s")).await;
        tracked.site.handle("/", move |_| Html(page).into_response());
        tracked.run().await;

        let mut files = tracked.state.path().join("test/pages").read_dir().unwrap().map(|entry| entry.unwrap().path());
        let cache = files.find(|path| path.extension().is_some_and(|it| it == "jsonl")).unwrap();
        let mut line: Value = serde_json::from_slice(&fs::read(&cache).unwrap()).unwrap();
        line[1]["evidence"] = json!({"body": fnv(cached_page.as_bytes()), "items": line[1]["evidence"]["items"]});
        fs::write(cache, format!("\n{line}")).unwrap();

        upgrade(&tracked);
        tracked.settings.fields = Tracked::new(&reader("b")).await.settings.fields;
        assert_eq!(causes(&tracked).await, json!({"lamp": cause}));
    }
}

#[tokio::test]
async fn a_further_variant_is_news_only_after_the_first_reading() {
    let shirt = |sizes: &[&str]| {
        let offer = json!({"price": "9", "priceCurrency": "EUR"});
        let variant = |size| json!({"@type": "Product", "name": format!("Shirt {size}"), "sku": size, "offers": offer});
        let variants: Vec<_> = sizes.iter().map(variant).collect();
        let data = json!({"@type": "ProductGroup", "name": "Shirt", "hasVariant": variants});
        format!("<h1>Shirt</h1><script type='application/ld+json'>{data}</script>")
    };
    let tracked = Tracked::new("").await;
    tracked.site.page("/", links(&["/shirt", "/lamp"])).page("/shirt", shirt(&["S", "M"]));
    tracked.run().await;

    upgrade(&tracked);
    tracked.site.page("/shirt", shirt(&["S", "M", "L"])).page("/lamp", product("Lamp", "5"));
    assert_eq!(causes(&tracked).await, json!({"Shirt L": "reader", "Lamp": null}));
    tracked.site.page("/shirt", shirt(&["S", "M", "L", "XL"]));
    assert_eq!(causes(&tracked).await, json!({"Shirt XL": null}));
}
