//! The messages about runs, as the role publishes them.

use std::sync::{Arc, atomic::Ordering};

use symphony_adapters::tls::Tls;
use symphony_config::Scraper;
use symphony_model::item::sent::SentItem;
use symphony_model::{
    item::Item,
    run::{RunMessage, RunResult},
};
use symphony_prices_scraper::ProductReader;
use symphony_scraper::Connections;
use symphony_test_support::in_time;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::{
    recorder::Folder,
    tracked::{LIST, Tracked, list},
};

/// The messages of one run.
struct Told {
    /// A letter for each message: start, item, gone or result.
    order: String,
    started_at_ms: i64,
    items: Vec<(String, Item)>,
    gone: Vec<String>,
    result: RunResult,
    uploaded: Vec<String>,
}

async fn run(tracked: &Tracked) -> Told {
    symphony_adapters::tls::install_provider();
    let (before, folder) = (tracked.broker.count(), Folder::new());
    let connections = Connections {
        reader: &ProductReader,
        tls: Tls::new(None).unwrap(),
        broker: Arc::clone(&tracked.broker) as _,
        leader: None,
        upload: Arc::clone(&folder) as _,
        progress: watch::Sender::default(),
        findings: watch::Sender::default(),
        shutdown: CancellationToken::new(),
    };
    let settings = Scraper {
        state: tracked.state.path().to_owned(),
        sites: vec![tracked.settings.clone()],
        run_messages: true,
        ..Scraper::default()
    };
    let running = symphony_scraper::run(&settings, connections);
    // The result of the run tells of a failure.
    let _ = in_time(running).await.expect("ends in time");
    let (mut order, mut items, mut runs) = (String::new(), Vec::new(), Vec::<RunMessage>::new());
    for message in tracked.broker.messages().split_off(before) {
        if let Ok(item) = Item::from_message(&message.content_type, &message.body).map(SentItem::into_item) {
            order.push('i');
            items.push((message.id, item));
            continue;
        }
        assert_eq!(message.content_type, RunMessage::CONTENT_TYPE);
        runs.push(serde_json::from_slice(&message.body).unwrap());
        let RunMessage { gone, result, .. } = runs.last().unwrap();
        order.push(if result.is_some() {
            'r'
        } else if gone.is_empty() {
            's'
        } else {
            'g'
        });
    }
    let is_of_run = |run: &RunMessage| run.started_at_ms == runs[0].started_at_ms;
    let is_untold = |run: &RunMessage| run.started_at_ms < runs[0].started_at_ms && !run.gone.is_empty();
    assert!(runs.iter().all(|run| run.site == "test" && (is_of_run(run) || is_untold(run))));
    Told {
        order,
        started_at_ms: runs.first().map_or(0, |run| run.started_at_ms),
        items,
        gone: runs.iter().flat_map(|run| run.gone.clone()).collect(),
        result: runs.pop().and_then(|run| run.result).unwrap_or_default(),
        uploaded: folder.names(),
    }
}

async fn showing(names: &[&str]) -> Tracked {
    let tracked = Tracked::new(LIST).await;
    tracked.site.page("/", list(names, None));
    tracked
}

#[tokio::test]
async fn the_start_precedes_the_items_and_the_result_names_the_reports() {
    let tracked = showing(&["a", "b"]).await;
    // The broker is away at the start.
    tracked.broker.refusals.store(3, Ordering::SeqCst);
    let Told { order, mut result, uploaded, .. } = run(&tracked).await;
    assert_eq!(order, "siir");
    assert_eq!((result.complete, result.items_seen, result.items_new, result.next_at_ms), (true, 2, 2, None));
    result.reports.sort();
    assert_eq!((uploaded.len(), result.reports), (2, uploaded));
}

#[tokio::test]
async fn every_complete_run_lists_all_gone_items_in_chunks() {
    let names: Vec<_> = (0..=RunMessage::GONE_MAX + 1).map(|number| format!("item {number}")).collect();
    let tracked = showing(&names.iter().map(String::as_str).collect::<Vec<_>>()).await;
    let first = run(&tracked).await;
    let left = first.items.iter().filter(|(_, item)| item.fields["name"] != "item 0");
    let mut expected: Vec<_> = left.map(|(_, item)| item.id.clone()).collect();
    expected.sort();
    tracked.site.page("/", list(&["item 0"], None));
    for newly_gone in [501, 0] {
        let Told { order, gone, result, .. } = run(&tracked).await;
        assert_eq!((order.as_str(), &gone, result.items_gone), ("sggr", &expected, newly_gone));
    }
}

#[tokio::test]
async fn an_item_that_is_back_is_later_than_its_absence_although_the_clock_was_set_back() {
    let tracked = showing(&["a", "b"]).await;
    let first = run(&tracked).await;
    // This is how the folder looks after a run with a clock that was an hour ahead.
    let ahead_ms = first.started_at_ms + 3_600_000;
    std::fs::write(tracked.state.path().join("test/run-start"), ahead_ms.to_string()).unwrap();
    tracked.site.page("/", list(&["a"], None));
    let absence = run(&tracked).await;
    tracked.site.page("/", list(&["a", "b"], None));
    let back = run(&tracked).await;
    assert_eq!((back.order.as_str(), back.result.items_changed), ("sir", 1));
    let (message_id, item) = &back.items[0];
    assert_eq!(absence.gone, [item.id.as_str()]);
    assert!(first.items.iter().all(|(earlier, _)| earlier != message_id));
    assert!([ahead_ms, absence.started_at_ms, back.started_at_ms, item.scraped_at_ms].is_sorted_by(|a, b| a < b));
    assert_eq!(run(&tracked).await.order, "sr");
}

#[tokio::test]
async fn a_failed_run_is_broken_and_lists_no_gone_items() {
    let tracked = showing(&["a", "b"]).await;
    run(&tracked).await;
    tracked.site.page("/", list(&["a"], None));
    run(&tracked).await;
    tracked.site.page("/", "<h1>Back soon</h1>");
    let Told { order, result, .. } = run(&tracked).await;
    assert_eq!((order.as_str(), result.is_broken(), result.complete), ("sr", true, false));
}

#[tokio::test]
async fn a_run_without_its_state_folder_has_a_result() {
    let tracked = showing(&["a"]).await;
    std::fs::write(tracked.state.path().join("test"), "a file is in the way").unwrap();
    let Told { order, result, .. } = run(&tracked).await;
    assert_eq!((order.as_str(), result.is_broken()), ("r", true));
}

#[tokio::test]
async fn a_run_without_news_ends_although_the_broker_is_away() {
    let tracked = showing(&["a", "b"]).await;
    run(&tracked).await;
    tracked.site.page("/", list(&["a"], None));
    tracked.broker.refusals.store(u64::MAX, Ordering::SeqCst);
    assert_eq!(run(&tracked).await.order, "");
    tracked.broker.refusals.store(0, Ordering::SeqCst);
    assert_eq!(run(&tracked).await.gone.len(), 1);
}

#[tokio::test]
async fn an_item_that_leaves_and_returns_while_the_broker_is_away_is_gone_before_it_is_back() {
    let tracked = showing(&["a", "b"]).await;
    run(&tracked).await;
    tracked.site.page("/", list(&["a"], None));
    tracked.broker.refusals.store(u64::MAX, Ordering::SeqCst);
    run(&tracked).await;
    tracked.broker.refusals.store(0, Ordering::SeqCst);
    tracked.site.page("/", list(&["a", "b"], None));
    let back = run(&tracked).await;
    assert_eq!((back.order.as_str(), back.gone), ("sgir", vec![back.items[0].1.id.clone()]));
    tracked.site.page("/", list(&["a", "b", "c"], None));
    assert_eq!(run(&tracked).await.order, "sir");
}
