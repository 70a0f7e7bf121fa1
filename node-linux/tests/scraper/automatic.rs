//! Sites that are given only by their address.

use std::{io::Read as _, time::Duration};

use axum::response::IntoResponse as _;
use serde_json::json;
use symphony_config as config;
use symphony_shop as shop;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use crate::tracked::{Tracked, links};

pub(crate) fn product(name: &str, price: &str) -> String {
    let data = json!({"@type": "Product", "name": name, "offers": {"price": price, "priceCurrency": "EUR"}});
    format!("<title>{name}</title><h1>{name}</h1><script type='application/ld+json'>{data}</script>")
}

pub(crate) fn sitemap(pages: &[(&str, &str)]) -> String {
    let entry = |(path, time): &(&str, &str)| format!("<url><loc>{path}</loc><lastmod>{time}</lastmod></url>");
    format!("<urlset>{}</urlset>", pages.iter().map(entry).collect::<String>())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_demonstration_shop_gives_the_same_prices_with_and_without_selectors() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let settings = config::Shop { products: 40, price_change_every: Duration::from_secs(3600), ..Default::default() };
    tokio::spawn(shop::serve(listener, settings, CancellationToken::new()));
    let (mut automatic, mut configured) = (Tracked::new("").await, Tracked::new("").await);
    automatic.settings.start = vec![url.clone()];
    configured.settings = shop::site(&url);
    assert_eq!((automatic.run().await.published.len(), configured.run().await.published.len()), (40, 40));
    assert_eq!(automatic.stored(), configured.stored());
    assert!(automatic.broker.items().iter().all(|item| item.fields["_sources"]["price"] == "json-ld"));
}

#[tokio::test]
async fn the_address_of_a_product_tracks_only_that_page_also_while_it_is_down() {
    let tracked = Tracked::new("").await;
    tracked.site.page("/", product("a", "1") + &links(&["/b"])).page("/b", product("b", "2"));
    tracked.site.page("/sitemap.xml", sitemap(&[("/b", "")]));
    tracked.run().await;
    tracked.site.page("/", format!("<h1>Back soon</h1>{}", links(&["/b"])));
    assert!(tracked.run().await.result.is_err());
    assert_eq!((tracked.stored(), tracked.site.pages_hit()), (vec!["a 1.00".to_owned()], 2));
}

#[tokio::test]
async fn one_of_several_named_products_is_gone_only_if_its_page_is_missing_twice() {
    for (statuses, gone) in [(&[404, 404][..], 1), (&[410, 410], 1), (&[404], 0), (&[403, 403], 0), (&[404, 403], 0)] {
        let mut tracked = Tracked::new("").await;
        tracked.settings.start = ["a", "b"].map(|name| format!("{}/{name}", tracked.site.url())).into();
        tracked.site.page("/a", product("a", "1")).page("/b", product("b", "2"));
        assert_eq!(tracked.run().await.published.len(), 2);

        tracked.site.trouble("/a", statuses);
        let run = tracked.run().await;
        assert_eq!(run.gone(), gone, "{statuses:?}");
        assert_ne!(run.statistics["complete"], true, "{statuses:?}");
    }
}

#[tokio::test]
async fn products_are_found_through_the_index_that_robots_txt_names() {
    let tracked = Tracked::new("").await;
    let mut packed = Vec::new();
    let plain = sitemap(&[("/a", ""), ("/about", "")]);
    flate2::read::GzEncoder::new(plain.as_bytes(), flate2::Compression::fast()).read_to_end(&mut packed).unwrap();
    let site = &tracked.site;
    site.page("/robots.txt", format!("Sitemap: {}/index.xml", site.url())).page("/", "");
    site.page(
        "/index.xml",
        "<sitemapindex><sitemap><loc>/1.gz</loc></sitemap><sitemap><loc>/2</loc></sitemap></sitemapindex>",
    );
    site.handle("/1.gz", move |_| packed.clone().into_response()).page("/2", sitemap(&[("/b", "")]));
    site.page("/a", product("a", "1")).page("/b", product("b", "2")).page("/about", "<h1>About us</h1>");
    tracked.run().await;
    assert_eq!(tracked.stored(), ["a 1.00", "b 2.00"]);
}

#[tokio::test]
async fn links_are_followed_if_no_sitemap_leads_to_a_product() {
    for listed in [None, Some(sitemap(&[("/garden", "")]))] {
        let tracked = Tracked::new("").await;
        tracked.site.page("/", links(&["/garden", "/cart"])).page("/garden", links(&["/a"]));
        tracked.site.page("/a", product("a", "1") + &links(&["/b"])).page("/b", product("b", "2"));
        listed.map(|listed| tracked.site.page("/sitemap.xml", listed));
        tracked.run().await;
        assert_eq!(
            (tracked.stored(), tracked.site.hits("/cart")),
            (vec!["a 1.00".to_owned(), "b 2.00".to_owned()], vec![])
        );
    }
}

#[tokio::test]
async fn a_page_is_not_requested_while_its_lastmod_stays_and_is_over() {
    let tracked = Tracked::new("").await;
    let site = &tracked.site;
    site.page("/", "").page("/a", product("a", "1")).page("/b", product("b", "1")).page("/c", product("c", "1"));
    site.page("/sitemap.xml", sitemap(&[("/a", "2020-01-01"), ("/b", "2020-01-01"), ("/c", "2999-01-01")]));
    tracked.run().await;
    site.page("/sitemap.xml", sitemap(&[("/a", "2020-01-01"), ("/b", "2020-01-02"), ("/c", "2999-01-01")]));
    site.page("/b", product("b", "2")).page("/c", product("c", "2"));
    assert_eq!(tracked.run().await.gone(), 0);
    assert_eq!(site.hits("/a"), [200]);
    assert_eq!(tracked.stored(), ["a 1.00", "b 2.00", "c 2.00"]);
}

#[tokio::test]
async fn a_product_of_a_list_is_stored_once_and_its_own_page_wins() {
    let tracked = Tracked::new("").await;
    let entry = |name: &str| {
        let offer = json!({"price": "9", "priceCurrency": "EUR"});
        json!({"@type": "ListItem", "item": {"@type": "Product", "name": name, "url": format!("/{name}"), "offers": offer}})
    };
    let list = json!({"@type": "ItemList", "itemListElement": [entry("a"), entry("b")]});
    tracked
        .site
        .page("/", format!("<h1>Garden</h1><script type='application/ld+json'>{list}</script><a href=/c>More</a>"));
    tracked.site.page("/c", product("c", "3"));
    tracked.site.page("/a", product("a", "1")).page("/b", "<div id=app></div>");
    tracked.run().await;
    tracked.site.trouble("/a", &[500]);
    tracked.run().await;
    assert_eq!(tracked.stored(), ["a 1.00", "b 9.00", "c 3.00"]);
}

#[tokio::test]
async fn the_address_of_a_sitemap_tracks_its_products() {
    let tracked = Tracked::new("").await;
    let answer = ([("content-type", "application/xml")], sitemap(&[("/a", "")]));
    tracked.site.handle("/", move |_| answer.clone().into_response()).page("/a", product("a", "1"));
    assert_eq!(tracked.run().await.statistics["complete"], true);
    assert_eq!(tracked.stored(), ["a 1.00"]);
}

#[tokio::test]
async fn a_price_that_vanishes_is_kept_unless_the_product_is_sold_out() {
    for (availability, stored, is_broken) in [("InStock", "a 1.00", true), ("OutOfStock", "a -", false)] {
        let tracked = Tracked::new("").await;
        tracked.site.page("/", product("a", "1"));
        tracked.run().await;
        tracked
            .site
            .page("/", product("a", "1").replace(r#""price":"1""#, &format!(r#""availability":"{availability}""#)));
        assert_eq!(tracked.run().await.error.is_some(), is_broken, "{availability}");
        assert_eq!(tracked.stored(), [stored]);
    }
}
