//! Small pages, and what the scraper makes of them with the [`ProductReader`].

use std::time::Duration;

use serde_json::{Value, json};
use symphony_adapters::tls::{self, Tls};
use symphony_config::Site;
use symphony_extract::{
    html::{Deadline, parse},
    locale::{Locale, Settings},
};
use symphony_scraper::{
    page_reader::{Draft, SitePlan},
    preview::{self, Preview},
};

use super::*;

const URL: &str = "http://h.example/lamp";

const HINTED: &str = "products_only=true\nprice_hint='.pick'";
const PICKED: &str = "products_only=true\nauto=true\nfields.price={selector='.pick',type='money'}";

fn site(toml: &str) -> Site {
    toml::from_str(&format!("name='s'\nstart=['{URL}']\n{toml}")).unwrap()
}

/// Reads a saved page, without any request.
fn preview(toml: &str, body: &str) -> Preview {
    tls::install_provider();
    let site = site(toml);
    let tls = Tls::new(None).unwrap();
    let reading = preview::run(&site, &ProductReader, &tls, None, 1, Some(body.into()));
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(reading).unwrap()
}

/// Returns the fields of all items.
fn fields(toml: &str, body: &str) -> Value {
    preview(toml, body).items.iter().map(|item| json!(item.fields)).collect()
}

fn drafts(toml: &str, body: &str) -> Vec<Draft> {
    let plan = SitePlan::compile(&site(toml), &ProductReader).unwrap();
    let url = Url::parse(URL).unwrap();
    let deadline = Deadline::after(Duration::from_hours(24));
    let html = parse(body, deadline).unwrap();
    let locale = Locale::from_page(&html, &url, Settings::default());
    let page = Page { plan: &plan, url: &url, page_url: &url, html: &html, locale: &locale, deadline };
    ProductReader.read_page(&page).unwrap().drafts
}

#[test]
fn automatic_fields_are_added_to_selectors_only_on_request() {
    let body = r#"<h1>Own name</h1><script type="application/ld+json">{"@type": "Product", "name": "Mug", "sku": "M1",
                  "offers": {"price": "4.5", "priceCurrency": "EUR"}}</script>"#;
    assert_eq!(fields("fields.name={selector='h1'}", body), json!([{"name": "Own name"}]));
    assert_eq!(
        fields("auto=true\nfields.name={selector='h1'}", body),
        json!([{"name": "Own name", "sku": "M1", "price": {"amount": "4.50", "currency": "EUR"},
                "_sources": {"name": "selector", "sku": "json-ld", "price": "json-ld"}}])
    );
}

#[test]
fn a_hint_keeps_the_id_of_the_item() {
    for offers in [json!({"price": 40}), json!([{"sku": "A", "price": 40}, {"sku": "B", "price": 50}])] {
        let data = json!({"@type": "Product", "name": "Lamp", "offers": offers});
        let page = format!("<script type=application/ld+json>{data}</script><h1>Lamp</h1><p>€40<p class=pick>€45");
        let [hinted] = &drafts(HINTED, &page)[..] else { panic!("{page}") };
        let automatic = &drafts("products_only=true", &page)[0].suffix;

        assert_eq!(hinted.fields["price"]["amount"], "45.00");
        assert_eq!(preview(HINTED, &page).items[0].id, preview(PICKED, &page).items[0].id);
        assert!(hinted.suffix == *automatic || hinted.former_suffixes.contains(automatic));
    }
}

#[test]
fn a_selected_price_that_is_crossed_out_or_of_another_product_is_in_doubt() {
    for (main, is_doubted) in [
        ("<p class=price>€30<p class=pick>€40", false),
        ("<s><b class=pick>€40</b></s> <b class=price>€30</b>", true),
        ("<p>Sold out<div class=related><b class=pick>€40</b></div>", true),
    ] {
        let item = &fields(PICKED, &format!("<h1>Lamp</h1>{main}"))[0];
        assert_eq!(item["price"]["amount"], "40.00");
        assert_eq!(item["_doubts"]["price"].is_object(), is_doubted, "{main}");
    }
}

#[test]
fn the_search_follows_a_carried_currency_and_no_switch() {
    let body = "<a href=/a?cur=EUR>Sofas</a><a href=/b?cur=EUR>Rugs</a><a href=?cur=USD>US</a><a href=/c>CHF</a>";
    let mut links: Vec<_> = preview("", body).links.iter().map(Url::to_string).collect();
    links.sort();
    assert_eq!(links, ["http://h.example/a?cur=EUR", "http://h.example/b?cur=EUR"]);
}
