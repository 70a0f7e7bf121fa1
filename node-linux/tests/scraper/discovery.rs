//! In a shop that is read automatically, lists and sitemaps only discover. A product's own page decides.

use std::{fs, ops::Range};

use axum::{
    Json,
    http::{HeaderMap, StatusCode, header},
    response::{Html, IntoResponse as _, Redirect},
};
use serde_json::{Value, json};

use crate::{
    automatic::{product, sitemap},
    site::Site,
    tracked::{Tracked, links},
};

fn paths(numbers: Range<usize>) -> Vec<String> {
    numbers.map(|number| format!("/product/{number}")).collect()
}

fn list(numbers: Range<usize>, rest: &str) -> String {
    format!("<h1>Range</h1>{}{rest}", paths(numbers).iter().map(|path| links(&[path])).collect::<String>())
}

fn listing(numbers: Range<usize>) -> String {
    sitemap(&Vec::from_iter(paths(numbers).iter().map(|path| (path.as_str(), ""))))
}

fn stock(site: &Site, numbers: Range<usize>, price: &str) {
    for path in paths(numbers) {
        site.page(&path, product(&path, price));
    }
}

/// Returns a shop with six products in a list of three pages.
async fn listed_shop(settings: &str) -> Tracked {
    let tracked = Tracked::new(settings).await;
    let site = &tracked.site;
    site.page("/", links(&["/range"])).page("/range", list(0..2, &links(&["/range?page=2"])));
    site.page("/range?page=2", list(2..4, &links(&["/range?page=3"]))).page("/range?page=3", list(4..6, ""));
    stock(site, 0..6, "10");
    tracked
}

/// Returns a shop with six products that only two sitemaps list.
async fn mapped_shop(settings: &str) -> Tracked {
    let tracked = Tracked::new(settings).await;
    tracked.site.page("/", "<h1>Welcome</h1>").page("/robots.txt", "Sitemap: /1.xml\nSitemap: /2.xml");
    tracked.site.page("/1.xml", listing(0..3)).page("/2.xml", listing(3..6));
    stock(&tracked.site, 0..6, "10");
    tracked
}

/// Expects a run to read new prices of five products, to find the sixth gone, and to call itself incomplete.
async fn assert_own_pages_decide(tracked: Tracked, trouble: fn(&Site), case: usize) {
    assert_eq!(tracked.run().await.statistics["complete"], true);
    trouble(&tracked.site);
    stock(&tracked.site, 0..5, "9");
    tracked.site.trouble("/product/5", &[404, 404]);

    let run = tracked.run().await;
    assert_eq!((run.published.len(), run.gone(), &run.statistics["complete"]), (5, 1, &json!(false)), "{case}");
}

#[tokio::test]
async fn known_products_are_read_and_end_at_their_own_pages_while_a_list_is_broken() {
    let troubles: [fn(&Site); 6] = [
        |site| _ = site.trouble("/range", &[404]),
        |site| _ = site.trouble("/range?page=2", &[404]),
        |site| _ = site.trouble("/range?page=3", &[403]),
        |site| _ = site.page("/range?page=2", list(0..1, "Nothing found")),
        |site| _ = site.page("/range", list(0..2, "<button>Load more</button>")),
        |site| _ = site.trouble("/", &[500]),
    ];
    for (case, trouble) in troubles.into_iter().enumerate() {
        assert_own_pages_decide(listed_shop("").await, trouble, case).await;
    }
}

#[tokio::test]
async fn known_products_are_read_and_end_at_their_own_pages_while_a_sitemap_is_broken() {
    let troubles: [fn(&Site); 5] = [
        |site| _ = site.page("/2.xml", listing(3..4)),
        |site| _ = site.page("/2.xml", "<h1>Back soon</h1>"),
        |site| _ = site.trouble("/2.xml", &[404]),
        |site| _ = site.page("/robots.txt", "Sitemap: /1.xml"),
        |site| _ = site.trouble("/robots.txt", &[403; 3]),
    ];
    for (case, trouble) in troubles.into_iter().enumerate() {
        assert_own_pages_decide(mapped_shop("").await, trouble, case).await;
    }
}

#[tokio::test]
async fn an_unlisted_product_is_gone_only_by_a_clear_answer() {
    type Answer = fn(&Site);
    let answers: [(Answer, u64); 6] = [
        (|site| _ = site.trouble("/product/5", &[410, 410]), 1),
        (|site| _ = site.handle("/product/5", |_| Redirect::permanent("/").into_response()), 1),
        (|site| _ = site.trouble("/product/5", &[404]), 0),
        (|site| _ = site.trouble("/product/5", &[503, 503]), 0),
        (|site| _ = site.redirect("/product/5", "/"), 0),
        (|site| _ = site.page("/product/5", "<h1>Back soon</h1>"), 0),
    ];
    for (case, (answer, gone)) in answers.into_iter().enumerate() {
        let tracked = mapped_shop("").await;
        tracked.run().await;
        answer(tracked.site.page("/2.xml", listing(3..5)));
        assert_eq!(tracked.run().await.gone(), gone, "{case}");
    }
}

#[tokio::test]
async fn a_shop_that_is_down_is_not_asked_for_each_product() {
    let tracked = mapped_shop("concurrency=1").await;
    tracked.run().await;
    let before = tracked.site.pages_hit();
    for path in paths(0..6).iter().map(String::as_str).chain(["/"]) {
        tracked.site.trouble(path, &[503]);
    }
    assert!(tracked.run().await.result.is_err());
    assert_eq!(tracked.site.pages_hit() - before, 3);
}

#[tokio::test]
async fn many_products_of_a_sitemap_in_start_can_go_at_once() {
    let tracked = mapped_shop("concurrency=1").await;
    let answer = ([(header::CONTENT_TYPE, "text/xml")], listing(0..6));
    tracked.site.handle("/", move |_| answer.clone().into_response());
    tracked.run().await;
    for path in paths(0..5) {
        tracked.site.trouble(&path, &[404, 404]);
    }
    assert_eq!(tracked.run().await.gone(), 5);
}

#[tokio::test]
async fn an_outdated_sitemap_hides_no_linked_product_and_copies_are_not_fetched() {
    let tracked = listed_shop("").await;
    let copies = ["/sale/product/0", "/product/0?colour=red"];
    tracked.site.page("/sitemap.xml", listing(0..1)).page("/range?page=3", list(4..6, &links(&copies)));
    let run = tracked.run().await;
    assert_eq!((run.published.len(), &run.statistics["complete"]), (6, &json!(true)));
    assert!(copies.iter().all(|path| tracked.site.hits(path).is_empty()));
}

#[tokio::test]
async fn endless_filters_beside_a_sitemap_get_a_share_and_count_only_if_it_lacks_a_product() {
    for (listed, is_complete) in [(0..2, true), (0..1, false)] {
        let mut tracked = Tracked::new("").await;
        tracked.site = Site::start_endless(|path| {
            list(0..2, &links(&[&format!("/range?f={}", path.len() + 1), &format!("{path}x")]))
        })
        .await;
        tracked.settings.start = vec![format!("{}/range?f=", tracked.site.url())];
        stock(tracked.site.page("/sitemap.xml", listing(listed)), 0..2, "10");
        let run = tracked.run().await;
        assert_eq!((run.published.len(), &run.statistics["complete"]), (2, &json!(is_complete)));
        assert!(tracked.site.pages_hit() < 120);
    }
}

#[tokio::test]
async fn a_first_run_that_meets_a_broken_way_is_incomplete() {
    let troubles: [fn(&Site); 4] = [
        |site| _ = site.trouble("/range?page=2", &[404]),
        |site| _ = site.page("/range", list(0..2, "<button class=js-load-more>Mehr</button>")),
        |site| _ = site.page("/robots.txt", "Sitemap: /missing.xml"),
        |site| _ = site.page("/robots.txt", "Sitemap: /map.xml").page("/map.xml", "<h1>Back soon</h1>"),
    ];
    for (case, trouble) in troubles.into_iter().enumerate() {
        let tracked = listed_shop("").await;
        trouble(&tracked.site);
        assert_eq!(tracked.run().await.statistics["complete"], false, "{case}");
    }
}

#[tokio::test]
async fn a_sitemap_with_the_status_404_is_read() {
    let tracked = mapped_shop("").await;
    let answer = (StatusCode::NOT_FOUND, [(header::CONTENT_TYPE, "text/xml")], listing(3..6));
    tracked.site.handle("/2.xml", move |_| answer.clone().into_response());
    assert_eq!(tracked.run().await.published.len(), 6);
}

#[tokio::test]
async fn the_header_link_continues_a_list() {
    let next = [(header::LINK, "</more>; rel=\"next\"")];
    let shop = listed_shop("").await;
    let first = (next.clone(), Html(list(0..2, "")));
    shop.site.handle("/range", move |_| first.clone().into_response()).page("/more", list(2..6, ""));
    assert_eq!(shop.run().await.published.len(), 6);

    let api = Tracked::new("item='$[*]'\nkey='name'\nfields.name={selector='$.name'}").await;
    api.site.handle("/", move |_| (next.clone(), Json(json!([{"name": "a"}]))).into_response());
    api.site.page("/more", r#"[{"name": "b"}]"#);
    assert_eq!(api.run().await.published.len(), 2);
}

#[tokio::test]
async fn runs_that_pages_max_cuts_take_turns_through_the_shop() {
    for (tracked, runs) in [(mapped_shop("pages_max=3").await, 3), (listed_shop("pages_max=3").await, 8)] {
        for price in ["10", "9"] {
            stock(&tracked.site, 0..6, price);
            for _ in 0..runs {
                assert_eq!(tracked.run().await.gone(), 0);
            }
            let expected: Vec<_> = paths(0..6).iter().map(|path| format!("{path} {price}.00")).collect();
            assert_eq!(tracked.stored(), expected, "{runs}");
        }
    }
}

#[tokio::test]
async fn endless_pages_do_not_keep_known_products_from_being_read() {
    let mut tracked = Tracked::new("pages_max=10").await;
    tracked.site = Site::start_endless(|path| list(0..2, &links(&[&format!("{path}a"), &format!("{path}b")]))).await;
    tracked.settings.start = vec![tracked.site.url()];
    for price in ["10", "9", "8"] {
        stock(&tracked.site, 0..2, price);
        assert_eq!(tracked.run().await.published.len(), 2, "{price}");
    }
}

#[tokio::test]
async fn no_link_switches_the_currency() {
    let tracked = listed_shop("concurrency=1").await;
    let named = ["/range?wmc-currency=USD", "/currency/set/2", "/choose/2"];
    let switches = format!("{}<a href={}>$ USD</a>", links(&named[..2]), named[2]);
    tracked.site.page("/", switches + &links(&["/us", "/range"]));
    tracked.site.handle("/us", |_| ([(header::SET_COOKIE, "market=2")], Redirect::to("/")).into_response());
    let by_cookie = |headers: &HeaderMap| {
        let currency = if headers.contains_key(header::COOKIE) { "USD" } else { "EUR" };
        Html(product("a", "10").replace("EUR", currency)).into_response()
    };
    tracked.site.handle("/product/5", by_cookie);

    let published = tracked.run().await.published;
    assert_eq!(Vec::from_iter(published.iter().map(|item| &item.fields["price"]["currency"])), [&json!("EUR"); 6]);
    assert!(named.iter().all(|path| tracked.site.hits(path).is_empty()));
}

#[tokio::test]
async fn products_that_an_earlier_version_has_overlooked_are_no_news() {
    let tracked = listed_shop("").await;
    tracked.site.page("/", "<h1>Welcome</h1>").page("/sitemap.xml", listing(0..1));
    tracked.run().await;
    fs::remove_file(tracked.state.path().join("test/pages/reader.json")).unwrap();
    let corrections = || {
        let messages = tracked.broker.messages();
        let bodies = messages.iter().map(|message| serde_json::from_slice::<Value>(&message.body).unwrap());
        bodies.filter(|body| body["reading"]["cause"] == "reader").count()
    };

    tracked.site.page("/", links(&["/range"]));
    assert_eq!((tracked.run().await.published.len(), corrections()), (5, 5));
    stock(tracked.site.page("/range?page=3", list(4..7, "")), 6..7, "10");
    assert_eq!((tracked.run().await.published.len(), corrections()), (1, 5));
}

#[tokio::test]
async fn a_return_after_the_upgrade_is_no_news_until_a_run_has_seen_the_whole_shop() {
    for (is_list_broken, expected) in [(true, "reader"), (false, "")] {
        let tracked = listed_shop("").await;
        tracked.run().await;
        tracked.site.page("/range?page=3", list(4..5, "")).trouble("/product/5", &[404, 404]);
        assert_eq!(tracked.run().await.gone(), 1);

        fs::remove_file(tracked.state.path().join("test/pages/reader.json")).unwrap();
        if is_list_broken {
            tracked.site.trouble("/range?page=3", &[404]);
        }
        tracked.run().await;
        tracked.site.page("/range?page=3", list(4..6, ""));
        assert_eq!(tracked.run().await.published.len(), 1);
        let body: Value = serde_json::from_slice(&tracked.broker.messages().last().unwrap().body).unwrap();
        assert_eq!(body["reading"]["cause"].as_str().unwrap_or_default(), expected);
    }
}

#[tokio::test]
async fn a_product_whose_former_addresses_still_answer_stays_one_item() {
    for sku in ["", r#""sku":"L-1","#] {
        let tracked = Tracked::new("").await;
        for run in 0..4 {
            let path = format!("/product/lamp?visit={run}");
            let page = product("Lamp", "10").replace(r#""name""#, &format!(r#"{sku}"name""#));
            tracked.site.page("/", links(&[&path, "/about"])).page(&path, page).trouble("/about", &[500]);
            assert_eq!(tracked.run().await.statistics["items_new"], u8::from(run == 0), "{sku} {run}");
        }
    }
}

#[tokio::test]
async fn a_currency_that_all_links_carry_is_no_switch() {
    let tracked = Tracked::new("").await;
    let carrying = ["/product/0?cur=EUR", "/product/1?cur=EUR"];
    tracked.site.page("/", links(&carrying) + &links(&["/?cur=USD"]));
    for price in ["10", "9"] {
        for path in carrying {
            tracked.site.page(path, product(path, price));
        }
        assert_eq!(tracked.run().await.published.len(), 2);
        tracked.site.page("/", links(&["/?cur=USD"]));
    }
    assert!(tracked.site.hits("/?cur=USD").is_empty());
}
