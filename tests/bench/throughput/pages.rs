//! Measures how the web node's response times depend on the length of the tables, and the memory of an export.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use sha2::{Digest as _, Sha256};
use sqlx::AssertSqlSafe;
use tokio::time::sleep;

use super::{
    median,
    stage::{Stage, TAKE_TOKEN},
};

/// Number of requests for each page.
const LOOKS: usize = 21;

/// The leader leaves fewer items than this out of the search index.
const SEGMENT_LEN: i64 = 4096;

/// Median response times in milliseconds, by the name of the query.
pub(super) type Pages = BTreeMap<&'static str, f64>;

/// Fills the tables for this many items, and times each query of the API and each page.
pub(super) async fn with_rows(stage: &Stage, rows: usize) -> Pages {
    let one = rows / 2 + 1;
    let fill = include_str!("rows.sql").replace("$ROWS", &rows.to_string()).replace("$ONE", &one.to_string());
    let mut session = stage.session().await;
    for script in [format!("BEGIN; {TAKE_TOKEN}; {fill} COMMIT"), "VACUUM ANALYZE".to_owned()] {
        sqlx::raw_sql(AssertSqlSafe(script)).execute(&mut session).await.expect("rows");
    }
    let tail =
        "SELECT COUNT(*) FROM items WHERE stored_at_ms > (SELECT COALESCE(MAX(last_at_ms), 0) FROM search_segments)";
    while sqlx::query_scalar::<_, i64>(tail).fetch_one(&mut session).await.expect("the tail") >= SEGMENT_LEN {
        sleep(Duration::from_secs(1)).await;
    }
    let id = hex::encode(&Sha256::digest(one.to_string())[..8]);
    // Cursors that point to the middle of their lists.
    let deep = format!("cursor={}", hex::encode(format!("items.{one}.{id}")));
    let deep_price = hex::encode(format!("price_asc.500000000.EUR\0{id}"));
    let mut pages = Pages::new();
    for (what, path) in [
        ("API items", "/v1/items".to_owned()),
        ("API items, middle page", format!("/v1/items?{deep}")),
        ("search for a common word", "/v1/items?search=lamps".to_owned()),
        ("search for a common word, middle page", format!("/v1/items?search=lamps&{deep}")),
        ("search for a word of 1 % of the items", "/v1/items?search=airship".to_owned()),
        ("search for a rare word", "/v1/items?search=zeppelin".to_owned()),
        ("search for a rare number", format!("/v1/items?search=product+{one}")),
        ("search for a price", "/v1/items?search=777".to_owned()),
        ("search without a match", "/v1/items?search=dirigible".to_owned()),
        ("search for two letters without a match", "/v1/items?search=qq".to_owned()),
        ("filter by a common value of a field", "/v1/items?field=category&value=Lamps".to_owned()),
        ("filter by a rare value of a field", format!("/v1/items?field=serial&value=serial-{one}")),
        ("filter by a field that one item has", "/v1/items?field=odd+one".to_owned()),
        ("filter by a field that no item has", "/v1/items?field=colour".to_owned()),
        ("Items", "/app/".to_owned()),
        ("Items, with gone ones", "/app/?gone=true".to_owned()),
        ("Items, small site", "/app/?site=tiny".to_owned()),
        ("Items, by title", "/app/?sort=title&gone=true".to_owned()),
        ("Items, by price", "/app/?sort=price_desc".to_owned()),
        ("Items, by price, middle page", format!("/app/?sort=price_asc&cursor={deep_price}")),
        ("Items with a common word, by price", "/app/?sort=price_asc&search=lamps".to_owned()),
        ("Items with a rare word, by price", "/app/?sort=price_asc&search=zeppelin".to_owned()),
        ("Items, by fall", "/app/?sort=change_asc".to_owned()),
        ("Items, by fall, one site", "/app/?sort=change_asc&site=other".to_owned()),
        ("Item", format!("/app/items/{id}")),
        ("Changes", "/app/changes".to_owned()),
        ("Changes, middle page", format!("/app/changes?cursor={}", rows * 5)),
        ("Changes, small site", "/app/changes?site=tiny".to_owned()),
        ("Changes, large site", "/app/changes?site=shop".to_owned()),
        ("Changes of one kind, middle page", format!("/app/changes?kind=changed&cursor={}", rows * 5)),
        ("Changes of a site, without a match", "/app/changes?site=shop&kind=gone".to_owned()),
        ("API changes of a site, late page", format!("/v1/changes?site=shop&cursor={}", rows * 9)),
        ("Changes, rare kind", "/app/changes?kind=gone".to_owned()),
        ("Sites", "/app/sites".to_owned()),
        ("Files", "/app/files".to_owned()),
        ("Files, reports", "/app/files?reports=true".to_owned()),
        ("Problems", "/app/problems".to_owned()),
        ("Pipeline", "/app/pipeline".to_owned()),
        ("Cluster", "/app/cluster".to_owned()),
        ("API description", "/app/api".to_owned()),
    ] {
        pages.insert(what, time(stage, &format!("{}{path}", stage.node())).await);
    }
    pages
}

/// Exports all items through a new manager, and returns the peak memory of that whole process in bytes.
///
/// The formats read the items alike, and XLSX has the most to do with them.
pub(super) async fn memory_of_export(stage: &mut Stage) -> u64 {
    stage.start_manager().await;
    let client = reqwest::Client::builder().no_proxy().build().expect("a client");
    let answer =
        client.get(format!("{}/v1/export/items.xlsx", stage.manager())).bearer_auth(crate::cluster::TOKEN).send().await;
    let mut answer = answer.and_then(reqwest::Response::error_for_status).expect("an export");
    let mut most = 0;
    while answer.chunk().await.expect("a complete export").is_some() {
        most = stage.memory_of_manager().max(most);
    }
    stage.stop_manager();
    most
}

/// Returns the median response time in milliseconds.
pub(super) async fn time(stage: &Stage, url: &str) -> f64 {
    let mut samples = Vec::new();
    for _ in 0..LOOKS {
        let begun = Instant::now();
        let answer = stage.visitor.get(url).await;
        assert!(answer.status().is_success(), "{url}: {}", answer.status());
        answer.bytes().await.expect("a page");
        samples.push(begun.elapsed().as_secs_f64() * 1e3);
    }
    median(samples)
}
