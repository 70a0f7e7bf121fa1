//! The scraper stays within the memory that the deployments give it.

use std::{
    fs,
    io::Write as _,
    sync::{Arc, LazyLock},
};

use axum::{body::Bytes, response::IntoResponse as _};
use flate2::{Compression, write::GzEncoder};
use serde_json::Value;

use crate::{automatic::product, preview::symphony_with_progress, site::Site, tracked::links};

/// A member of a gzip file, which can be repeated.
static MEBIBYTE: LazyLock<Vec<u8>> = LazyLock::new(|| gzip(&[b'a'; 1024 * 1024]));

fn gzip(plain: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(plain).unwrap();
    encoder.finish().unwrap()
}

fn serve_packed(site: &Site, path: &str, body: Vec<u8>) {
    let body = Bytes::from(body);
    site.handle(path, move |_| {
        ([("content-encoding", "gzip"), ("content-type", "text/html")], body.clone()).into_response()
    });
}

/// Returns a site with one product, and a link to each of these paths.
async fn shop(paths: &[String]) -> Arc<Site> {
    let (site, paths) = (Site::start().await, Vec::from_iter(paths.iter().map(String::as_str)));
    site.page("/", links(&["/p/a"]) + &links(&paths)).page("/p/a", product("a", "1"));
    site
}

/// Runs all roles in one process, checks its memory, and returns its warnings.
async fn pass(sites: &[Arc<Site>], settings: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let table = |(index, site): (_, &Arc<Site>)| {
        format!("[[scraper.sites]]\nname='s{index}'\nstart=['{}']\n{settings}\n", site.url())
    };
    fs::write(folder.path().join("symphony.toml"), sites.iter().enumerate().map(table).collect::<String>()).unwrap();
    let requests = || sites.iter().map(|site| site.requests.lock().unwrap().len()).sum();
    let (_, figures, errors) = symphony_with_progress(folder.path(), &["dev", "--once", "--json"], requests).await;
    let figures: Value = serde_json::from_str(&figures).expect(&errors);
    assert!(figures["peak_rss_mb"].as_u64().unwrap() < 192 && figures["items_stored"] == sites.len(), "{figures}");
    errors
}

#[tokio::test]
async fn many_pages_that_unpack_beyond_the_limit_are_named() {
    let paths: Vec<_> = (0..16).map(|number| format!("/p/{number}")).collect();
    let site = shop(&paths).await;
    paths.iter().for_each(|path| serve_packed(&site, path, MEBIBYTE.repeat(9)));
    assert!(pass(&[site], "concurrency=16").await.contains("(16 times"));
}

#[tokio::test]
async fn several_sitemaps_of_the_largest_size_are_read() {
    let mut sites = Vec::new();
    for _ in 0..3 {
        let site = shop(&[]).await;
        let end = gzip(b"</x></url><url><loc>/b</loc></url></urlset>");
        serve_packed(&site, "/sitemap.xml", [gzip(b"<urlset><url><x>"), MEBIBYTE.repeat(49), end].concat());
        site.page("/", "").page("/b", product("b", "1"));
        sites.push(site);
    }
    assert_eq!(pass(&sites, "").await, "");
    assert!(sites.iter().all(|site| site.hits("/b") == [200]));
}

#[tokio::test]
async fn a_path_with_too_many_matches_is_named() {
    let (site, path) = (Site::start().await, "$..items..[?@ != 0]");
    site.page("/", r#"{"items": [{"id": "a"}], "next": "/2"}"#);
    site.page("/2", format!("{}[{}1]{}", r#"{"items":"#.repeat(120), "1,".repeat(300_000), "}".repeat(120)));
    let settings = format!("item='{path}'\nnext='$.next'\nkey='id'\nfields.id={{selector='$.id'}}");
    assert!(pass(&[site], &settings).await.contains(path));
}
