//! One product at several addresses, several variants at one, and values in doubt.

use serde_json::{Value, json};

use crate::tracked::{Tracked, links};

fn page(name: &str, data: Value, rest: &str) -> String {
    let mut product = json!({"@type": "Product", "name": name, "offers": {"price": 10, "priceCurrency": "EUR"}});
    product.as_object_mut().unwrap().extend(data.as_object().unwrap().clone());
    format!("<title>{name}</title><script type='application/ld+json'>{product}</script><h1>{name}</h1>{rest}")
}

fn sitemap(paths: &[&str]) -> String {
    format!("<urlset>{}</urlset>", paths.iter().map(|path| format!("<url><loc>{path}</loc></url>")).collect::<String>())
}

async fn shop(paths: &[&str]) -> Tracked {
    let tracked = Tracked::new("").await;
    tracked.site.page("/", "<h1>Welcome</h1>").page("/sitemap.xml", sitemap(paths));
    tracked
}

#[tokio::test]
async fn a_product_that_moves_keeps_its_id_but_a_copy_gets_its_own() {
    let tracked = shop(&["/old"]).await;
    tracked.site.page("/old", page("Mug", json!({"sku": "M-1"}), ""));
    tracked.run().await;
    tracked.site.page("/sitemap.xml", sitemap(&["/new"])).page("/new", page("Cup", json!({"sku": "M-1"}), ""));
    assert_eq!((tracked.run().await.gone(), tracked.stored()), (0, vec!["Cup 10.00".to_owned()]));
    assert_eq!(tracked.run().await.published, []);

    tracked.site.page("/sitemap.xml", sitemap(&["/copy", "/new"])).trouble("/new", &[500]);
    tracked.site.page("/copy", page("Jug", json!({"sku": "M-1"}), ""));
    tracked.run().await;
    assert_eq!(tracked.stored(), ["Cup 10.00", "Jug 10.00"]);
}

#[tokio::test]
async fn a_redirect_to_another_product_is_no_move() {
    let tracked = shop(&["/a", "/b"]).await;
    tracked.site.page("/a", page("Mug", json!({}), "")).page("/b", page("Jug", json!({}), ""));
    tracked.run().await;
    tracked.site.redirect("/a", "/mug").page("/mug", page("Mug", json!({}), ""));
    tracked.site.redirect("/b", "/pot").page("/pot", page("Pot", json!({}), ""));
    tracked.run().await;
    assert_eq!(tracked.stored(), ["Jug 10.00", "Mug 10.00", "Pot 10.00"]);
}

#[tokio::test]
async fn a_product_in_several_languages_is_one_item_for_each_price() {
    let tracked = shop(&["/de/mug", "/ch/mug", "/mug"]).await;
    let others = "<link rel=alternate hreflang=en href=/mug><link rel=alternate hreflang=de href=/de/mug>\
                  <link rel=alternate hreflang=de-CH href=/ch/mug>";
    tracked.site.page("/mug", page("Mug", json!({}), others)).page("/de/mug", page("Becher", json!({}), others));
    tracked.site.page("/ch/mug", page("Tasse", json!({"offers": {"price": 12, "priceCurrency": "CHF"}}), others));
    tracked.run().await;
    tracked.site.trouble("/mug", &[500]);
    tracked.run().await;
    assert_eq!(tracked.stored(), ["Mug 10.00", "Tasse 12.00"]);
}

#[tokio::test]
async fn a_linked_variant_is_still_read_when_its_link_vanishes() {
    let tracked = shop(&["/mug"]).await;
    let parent = |paths| page("Mug", json!({}), &format!("<h2>Variants:</h2>{}", links(paths)));
    tracked.site.page("/mug", parent(&["/small"])).page("/small", page("Small mug", json!({}), "<p>In stock</p>"));
    tracked.run().await;
    tracked.site.page("/mug", parent(&[])).page("/small", page("Small mug", json!({}), "<p>Sold out</p>"));
    let run = tracked.run().await;
    assert_eq!((run.gone(), &run.published[0].fields["availability"]), (0, &json!("out_of_stock")));
}

#[tokio::test]
async fn a_stored_product_continues_as_the_variant_with_its_price() {
    let tracked = Tracked::new("").await;
    tracked.site.page("/", page("Mug", json!({}), ""));
    tracked.run().await;
    let sizes = "<select name=id><option value=1>L - €12<option value=2>S - €10</select>";
    tracked.site.page("/", page("Mug", json!({}), sizes));
    assert_eq!(tracked.run().await.gone(), 0);
    assert_eq!(tracked.stored(), ["Mug – L 12.00", "Mug – S 10.00"]);
}

#[tokio::test]
async fn an_address_may_stand_for_the_variant_that_it_names() {
    let mut tracked = Tracked::new("variants='named'").await;
    tracked.settings.start = vec![format!("{}/mug?sku=L", tracked.site.url())];
    let offers =
        json!([{"sku": "S", "price": 10, "priceCurrency": "EUR"}, {"sku": "L", "price": 12, "priceCurrency": "EUR"}]);
    tracked.site.page("/mug?sku=L", page("Mug", json!({"offers": offers}), ""));
    tracked.run().await;
    assert_eq!(tracked.stored(), ["Mug 12.00"]);
}

#[tokio::test]
async fn a_doubt_is_published_but_not_counted_as_a_change() {
    let tracked = Tracked::new("").await;
    tracked.site.page("/", page("Mug", json!({}), ""));
    tracked.run().await;
    tracked.site.page("/", page("Mug", json!({}), "<p class=price>€1</p>"));
    let run = tracked.run().await;
    assert_eq!(run.published[0].fields["_doubts"]["price"]["other"]["amount"], "1.00");
    assert_eq!(run.statistics["items_changed"].as_u64().unwrap_or_default(), 0);
}
