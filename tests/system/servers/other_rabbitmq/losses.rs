//! A queue that loses the items it has confirmed. The site does not change, and its next run is an hour away.

use std::time::Duration;

use symphony_model::pipeline::{PipelineReport, StageName};
use symphony_test_support::until;
use symphony_tests::queue::{ready, settles_at};
use tokio::net::TcpListener;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::*;

const PRODUCTS: usize = 12;
const AGAIN: &str = "symphony_scraper_items_published_again_total";

pub(super) async fn a_scraper_notices_that_its_queue_was_deleted_and_declared_again(node: &RabbitMq) {
    let url = node.url_of("guest", "deleted");
    let (roles, mut scraper, _shop) = scraped(&url).await;
    let (_connection, channel) = channel(&url).await;
    let marks = async || std::fs::read(roles.cluster.folder().join("scraper/queue-mark")).ok();
    let first = until("a mark", marks).await;
    channel.queue_delete(QUEUE.into(), Default::default()).await.unwrap();
    let queue = ready(&url, QUEUE).await;
    settles_at(&queue, PRODUCTS as u64, 0).await;
    until("the next mark", async || marks().await.filter(|mark| *mark != first)).await;

    // It also notices what has happened while it did not run.
    scraper.kill();
    channel.queue_delete(QUEUE.into(), Default::default()).await.unwrap();
    queue.close().await;
    let _manager = roles.start_manager();
    roles.letters(0).await;
    let _scraper = roles.cluster.start("scraper", &[]);
    roles.stores(PRODUCTS).await;
    roles.letters(0).await;
}

pub(super) async fn a_manager_asks_its_scrapers_for_what_the_database_lacks(node: &RabbitMq) {
    const LOST: usize = 5;
    let url = node.url_of("guest", "purged");
    let (roles, _scraper, _shop) = scraped(&url).await;
    let (_connection, channel) = channel(&url).await;
    // The first message is the start of the run.
    for _ in 0..=LOST {
        channel.basic_get(QUEUE.into(), lapin::options::BasicGetOptions { no_ack: true }).await.unwrap().unwrap();
    }
    let scrapers = [("SYMPHONY_MANAGER__SCRAPERS", format!("[{:?}]", roles.cluster.scraper))];
    let _manager = roles.cluster.start_as("manager", "manager", &[], &scrapers);
    let report = format!("{}/v1/pipeline", roles.cluster.manager);
    let diagnosis = async || {
        let report: PipelineReport = roles.visitor.try_json(&report).await?;
        Some(report.stage(StageName::Queue)?.diagnosis.clone())
    };
    until("a report of the loss", async || diagnosis().await?.filter(|it| it.reason.contains("lacks 5 items"))).await;
    roles.stores(PRODUCTS).await;
    until("the end of that report", async || diagnosis().await.filter(Option::is_none)).await;
    assert_eq!(roles.counter(&roles.cluster.scraper, AGAIN).await, LOST);
}

/// Starts a shop and a scraper, and returns when the whole run is in the queue.
async fn scraped(url: &str) -> (Roles, Symphony, DropGuard) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let roles = Roles::with_site(url, shop::site(&format!("http://{}", listener.local_addr().unwrap())));
    let price_change_every = Duration::from_secs(1000 * 86_400);
    let settings = config::Shop { products: PRODUCTS, price_change_every, ..config::Shop::default() };
    let closing = CancellationToken::new();
    tokio::spawn(shop::serve(listener, settings, closing.clone()));
    let scraper = roles.cluster.start("scraper", &[]);
    let published = async || roles.counter(&roles.cluster.scraper, "symphony_scraper_items_published_total").await;
    until("the products in the queue", async || (published().await == PRODUCTS).then_some(())).await;
    // The start and the result of the run are messages too.
    let queue = ready(url, QUEUE).await;
    settles_at(&queue, PRODUCTS as u64 + 2, 0).await;
    queue.close().await;
    (roles, scraper, closing.drop_guard())
}
