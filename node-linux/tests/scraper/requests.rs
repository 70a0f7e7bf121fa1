//! Cookies, headers, proxies, pauses and intervals.

use std::{net::Ipv4Addr, sync::Arc, time::Duration};

use axum::{
    http::{HeaderMap, StatusCode, header},
    response::{Html, IntoResponse as _},
};
use symphony_adapters::tls;
use symphony_config as config;
use symphony_scraper::{Progress, ScrapeError};
use symphony_test_support::in_time;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::{
    recorder::Folder,
    site::Site,
    tracked::{PRODUCTS, Tracked, links, product},
};

fn header_of(site: &Site, target: &str, name: &str) -> Option<String> {
    let requests = site.requests.lock().unwrap();
    let (_, headers) = requests.iter().rfind(|(at, _)| at == target).unwrap();
    headers.get(name).map(|value| value.to_str().unwrap().to_owned())
}

#[tokio::test]
async fn cookies_last_for_a_run_and_never_replace_configured_ones() {
    let tracked = Tracked::new(&format!("headers.Cookie='currency=EUR'\n{PRODUCTS}")).await;
    let has_cookie = |headers: &HeaderMap| headers[header::COOKIE].to_str().unwrap().contains("seen=1");
    tracked.site.handle("/", move |headers| match has_cookie(headers) {
        true => ([(header::SET_COOKIE, "currency=USD")], Html(links(&["/p/a"]))).into_response(),
        false => (StatusCode::FOUND, [(header::LOCATION, "/greet")]).into_response(),
    });
    let greeting = (StatusCode::FOUND, [(header::LOCATION, "/"), (header::SET_COOKIE, "seen=1; Path=/")]);
    tracked.site.handle("/greet", move |_| greeting.clone().into_response()).page("/p/a", product("a", "€1"));
    for _ in 0..2 {
        tracked.run().await.result.unwrap();
    }
    assert_eq!(tracked.site.hits("/"), [302, 200, 302, 200]);
    assert_eq!(header_of(&tracked.site, "/p/a", "cookie").unwrap(), "currency=EUR; seen=1");
}

#[tokio::test]
async fn headers_go_only_to_the_hosts_of_start() {
    let settings = "user_agent='Buyer/1'\nheaders.Authorization='Bearer secret'\nfollow='^http://'\nfields.name={}";
    let (tracked, other) = (Tracked::new(settings).await, Site::start().await);
    tracked.site.page("/", links(&[&format!("{}/linked", other.url())]));
    tracked.run().await;
    tracked.site.redirect("/", &format!("{}/moved", other.url()));
    tracked.run().await;
    assert_eq!(header_of(&tracked.site, "/", "authorization").unwrap(), "Bearer secret");
    for target in ["/robots.txt", "/linked", "/moved"] {
        let headers = ["authorization", "user-agent"].map(|name| header_of(&other, target, name));
        assert_eq!(headers, [None, Some("Buyer/1".to_owned())], "{target}");
    }
}

#[tokio::test]
async fn a_proxy_gets_every_request_and_links_to_twins_of_the_host_are_followed() {
    let mut tracked = Tracked::new(PRODUCTS).await;
    tracked.settings.proxy = Some(tracked.site.url().into());
    tracked.settings.start = vec!["http://shop.test/".to_owned()];
    tracked.site.page("/", links(&["http://www.shop.test/p/a", "https://shop.test/p/b", "/p/b", "//other.test/p/c"]));
    tracked.site.page("/p/a", product("a", "€1")).page("/p/b", product("b", "€2"));
    assert_eq!(tracked.run().await.statistics["links_off_site"], 1);
    assert_eq!(tracked.stored(), ["a 1.00", "b 2.00"]);
    assert!(tracked.site.requests.lock().unwrap().iter().all(|(target, _)| target.starts_with("http://shop.test/")));
}

#[tokio::test]
#[cfg_attr(target_os = "macos", ignore = "needs the loopback address 127.0.0.2")]
async fn neither_a_proxy_nor_a_sitemap_nor_a_refresh_leads_to_a_private_address() {
    let private = Site::start_at((Ipv4Addr::new(127, 0, 0, 2), 0).into()).await;
    let tracked = Tracked::new("").await;
    tracked.site.page("/", "").page("/robots.txt", format!("Sitemap: {}/sitemap.xml", private.url()));
    tracked.run().await;
    tracked.site.page("/", format!("<meta http-equiv=refresh content='0;url={}/'>", private.url()));
    assert!(matches!(tracked.run().await.result, Err(ScrapeError::Unreachable { .. })));
    assert!(private.requests.lock().unwrap().is_empty());

    for target in [private.url(), private.url().replace("127.0.0.2", "localhost")] {
        let mut tracked = Tracked::new("").await;
        tracked.settings.proxy = Some(tracked.site.url().into());
        tracked.settings.start = vec!["http://shop.test/".to_owned()];
        tracked.site.redirect("/", &target);
        assert!(matches!(tracked.run().await.result, Err(ScrapeError::Unreachable { .. })));
        assert_eq!(tracked.site.requests.lock().unwrap().len(), 2, "robots.txt and the start page");
    }
}

#[tokio::test]
async fn a_long_pause_ends_the_run_for_all_pages() {
    let tracked = Tracked::new(&format!("concurrency=1\n{PRODUCTS}")).await;
    tracked.site.page("/", links(&["/p/a", "/p/b", "/p/c"])).page("/p/a", product("a", "€1"));
    tracked.site.handle("/p/b", |_| (StatusCode::SERVICE_UNAVAILABLE, [(header::RETRY_AFTER, "600")]).into_response());
    let statistics = tracked.run().await.statistics;
    assert_eq!((tracked.site.hits("/p/c"), &statistics["limits_reached"][0]), (vec![], &"retry_after".into()));
}

#[tokio::test]
async fn a_site_with_an_interval_of_its_own_runs_again_while_the_others_wait() {
    let (slow, mut quick) = (Tracked::new(PRODUCTS).await, Tracked::new("every='1ms'").await);
    quick.settings.name = "quick".to_owned();
    slow.site.page("/", "");
    quick.site.page("/", crate::automatic::product("a", "1"));
    tls::install_provider();
    let every = Some(Duration::from_secs(3600));
    let scraper = config::Scraper { every, state: slow.state.path().to_owned(), ..config::Scraper::default() };
    let sites = [slow.settings.clone(), quick.settings.clone()];
    let (sender, mut progress) = watch::channel(Progress::default());
    let broker = Arc::clone(&slow.broker);
    let running = crate::run_sites(&scraper, &sites, broker, Folder::new(), sender, CancellationToken::new());
    let often = progress.wait_for(|_| quick.site.hits("/").len() >= 3 && !slow.site.hits("/").is_empty());
    tokio::select! {
        result = running => unreachable!("{result:?}"),
        waited = in_time(often) => drop(waited.unwrap()),
    }
    assert_eq!(slow.site.hits("/").len(), 1);
}
