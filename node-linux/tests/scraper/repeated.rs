//! What the runs of one scraper share: robots.txt and connections.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use axum::{
    http::{HeaderMap, StatusCode, header},
    response::{IntoResponse as _, Response},
};
use symphony_adapters::tls;
use symphony_config as config;
use symphony_scraper::Progress;
use symphony_test_support::in_time;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    net::{TcpListener, TcpStream},
    sync::watch,
};
use tokio_util::sync::CancellationToken;

use crate::{
    automatic::{product, sitemap},
    recorder::Folder,
    tracked::Tracked,
};

/// Lets one scraper read a site until at least three runs have ended.
async fn three_runs(tracked: &Tracked) {
    tls::install_provider();
    let every = Some(Duration::from_millis(1));
    let scraper = config::Scraper { every, state: tracked.state.path().to_owned(), ..config::Scraper::default() };
    let sites = [tracked.settings.clone()];
    let (sender, mut progress) = watch::channel(Progress::default());
    let broker = Arc::clone(&tracked.broker);
    tokio::select! {
        result = crate::run_sites(&scraper, &sites, broker, Folder::new(), sender, CancellationToken::new()) => unreachable!("{result:?}"),
        waited = in_time(progress.wait_for(|it| it.runs_finished >= 3)) => drop(waited.unwrap()),
    }
}

#[tokio::test]
async fn robots_txt_is_kept_unless_it_is_refused_sets_a_cookie_or_excludes_the_start() {
    for (status, cookie, rules, is_kept) in [
        (StatusCode::OK, None, "User-agent: *\nDisallow: /cart", true),
        (StatusCode::NOT_FOUND, None, "", true),
        (StatusCode::FORBIDDEN, None, "", false),
        (StatusCode::OK, Some("session=1"), "", false),
        (StatusCode::OK, None, "User-agent: *\nDisallow: /", false),
    ] {
        let tracked = Tracked::new("").await;
        tracked.site.page("/", product("a", "1"));
        tracked.site.handle("/robots.txt", move |_| {
            (status, cookie.map(|it| [(header::SET_COOKIE, it)]), rules).into_response()
        });
        three_runs(&tracked).await;
        assert_eq!(tracked.site.hits("/robots.txt").len() == 1, is_kept, "{status} {cookie:?} {rules}");
    }
}

#[tokio::test]
async fn sitemaps_that_are_split_renamed_or_added_count_in_the_next_run() {
    for (later, first_part, second_part) in [
        ("Sitemap: /1.xml\nSitemap: /2.xml", &["/a"][..], &["/b", "/c"][..]),
        ("Sitemap: /2.xml", &[], &["/a", "/b", "/c"]),
        ("Sitemap: /1.xml\nSitemap: /2.xml", &["/a", "/b"], &["/c"]),
    ] {
        let listing = |paths: &[&str]| sitemap(&Vec::from_iter(paths.iter().map(|path| (*path, ""))));
        let tracked = Tracked::new("").await;
        let site = &tracked.site;
        site.page("/", "<h1>Welcome</h1>").page("/2.xml", listing(second_part));
        site.page("/a", product("a", "1")).page("/b", product("b", "2")).page("/c", product("c", "3"));
        site.handle("/robots.txt", first_and_later("Sitemap: /1.xml".to_owned(), later.to_owned()));
        site.handle("/1.xml", first_and_later(listing(&["/a", "/b"]), listing(first_part)));

        three_runs(&tracked).await;

        assert_eq!(tracked.stored(), ["a 1.00", "b 2.00", "c 3.00"], "{first_part:?}");
        assert_eq!(tracked.broker.items().len(), 3, "{first_part:?}: no product was gone in between");
        assert!(site.hits("/robots.txt").len() <= site.hits("/").len() + 1, "one request for each run");
    }
}

/// Returns a handler that gives one answer to its first request, and another to all later ones.
fn first_and_later(first: String, later: String) -> impl Fn(&HeaderMap) -> Response {
    let first = Mutex::new(Some(first));
    move |_| first.lock().unwrap().take().unwrap_or_else(|| later.clone()).into_response()
}

#[tokio::test]
async fn a_connection_that_has_died_between_two_runs_fails_no_run() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut tracked = Tracked::new("").await;
    tracked.settings.start = vec![format!("http://{}/", listener.local_addr().unwrap())];
    tracked.settings.retries = 0;
    let paths = watch::Sender::new(Vec::new());
    let serve = async {
        loop {
            tokio::spawn(answer_one_page(listener.accept().await.unwrap().0, paths.clone()));
        }
    };
    tokio::select! {
        () = serve => {}
        () = three_runs(&tracked) => {}
    }
    assert_eq!(paths.borrow()[..4], ["/robots.txt", "/", "/", "/"]);
}

/// Answers requests until it has sent the page, and closes the connection at the request after that.
async fn answer_one_page(stream: TcpStream, paths: watch::Sender<Vec<String>>) {
    let (reader, mut writer) = stream.into_split();
    let mut lines = BufReader::new(reader).lines();
    let mut is_used_up = false;
    while let Ok(Some(line)) = lines.next_line().await {
        let Some(path) = line.strip_prefix("GET ").and_then(|rest| rest.split(' ').next()) else { continue };
        if std::mem::replace(&mut is_used_up, path == "/") {
            return;
        }
        paths.send_modify(|paths| paths.push(path.to_owned()));
        let page = product("a", "1");
        let response =
            format!("HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: {}\r\n\r\n{page}", page.len());
        let _ = writer.write_all(response.as_bytes()).await;
    }
}
