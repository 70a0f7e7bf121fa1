//! Benchmarks the pipeline from publication to committed row.
//!
//! It measures the rates of new items and changed prices, compared with the queue alone and the database alone; the
//! latency; the manager's memory with a long queue; response times with long tables; the memory of an export; price
//! lists; and the page Compare.
//!
//! RabbitMQ, PostgreSQL, the manager and the web node run as separate processes on this machine. The web node records
//! the history of the items, and checks each against a thousand alert rules. PostgreSQL syncs each commit.

mod bare;
mod list;
mod memory;
mod pages;
mod report;
mod rules;
mod stage;

use std::time::{Duration, Instant};

pub use report::Report;

use serde_json::json;
use stage::Stage;
use symphony_adapters::broker::Message;

use crate::{database::item, queue::item_message};

/// Settings of the benchmark.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Path of the program that runs the roles.
    pub program: String,
    /// Number of items in each measurement of a rate.
    pub items: usize,
    /// Number of rounds. Each round measures all four rates, and the report has the medians.
    pub rounds: usize,
    /// Duration of the latency measurement.
    pub latency_time: Duration,
    /// Messages in the long queue, and rows of the long table.
    pub large: usize,
}

/// Messages in the short queue, and rows of the short table.
const SMALL: (usize, usize) = (10_000, 1_000);

/// Measures everything.
///
/// # Panics
/// If the servers or the roles do not start, or items do not arrive.
pub async fn measure(settings: &Settings) -> Report {
    let mut stage = Stage::start(&settings.program).await;
    let [mut broker, mut database, mut pipeline, mut changed] = [const { Vec::new() }; 4];
    for _ in 0..settings.rounds.max(1) {
        stage.stop_manager();
        broker.push(rate(settings.items, bare::through_the_queue(&stage, settings.items)).await);
        stage.empty().await;
        database.push(rate(settings.items, bare::into_the_table(&stage, settings.items)).await);
        stage.empty().await;
        stage.start_manager().await;
        pipeline.push(rate(settings.items, through_the_pipeline(&stage, settings.items, item_message, 0)).await);
        stage.assert_history_and_alerts(settings.items).await;
        changed
            .push(rate(settings.items, through_the_pipeline(&stage, settings.items, repriced, settings.items)).await);
        stage.empty().await;
    }
    let rates @ [.., pipeline, _] = [broker, database, pipeline, changed].map(median);
    let interval = Duration::from_secs_f64(10.0 / pipeline);
    let latencies = latencies(&stage, interval, settings.latency_time).await;
    stage.empty().await;
    stage.stop_manager();
    let memory = [
        memory::with_messages_waiting(&mut stage, SMALL.0).await,
        memory::with_messages_waiting(&mut stage, settings.large).await,
    ];
    stage.empty().await;
    let list = list::measure(&mut stage, settings.large).await;
    let pages = [pages::with_rows(&stage, SMALL.1).await, pages::with_rows(&stage, settings.large).await];
    let export = pages::memory_of_export(&mut stage).await;
    let report = Report::new(rates, &latencies, (SMALL, settings.large), memory, &pages, export, list);
    stage.stop();
    report
}

async fn rate(items: usize, work: impl Future<Output = ()>) -> f64 {
    let begun = Instant::now();
    work.await;
    items as f64 / begun.elapsed().as_secs_f64()
}

pub(crate) fn median(mut values: Vec<f64>) -> f64 {
    values.sort_unstable_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or(f64::NAN)
}

/// Publishes items, and waits until their changes follow those from `before`.
async fn through_the_pipeline(stage: &Stage, items: usize, message: fn(usize) -> Message, before: usize) {
    stage.publish(items, message).await;
    stage.stored(before + items).await;
}

/// Returns the next message about an item. Half of the prices fall, and half rise.
fn repriced(number: usize) -> Message {
    let mut item = item(number);
    let amount = format!("{}.{:02}", 11 + number % 2 * 2, 10 + number % 89);
    item.fields.insert("price".into(), json!({"amount": amount, "currency": "EUR"}));
    item.scraped_at_ms += 1;
    Message { id: format!("repriced-{number}"), body: item.to_message().expect("JSON").into(), ..item_message(0) }
}

/// Publishes items at a steady rate. Returns the milliseconds from publication to commit, in ascending order.
async fn latencies(stage: &Stage, interval: Duration, time: Duration) -> Vec<f64> {
    let begun = Instant::now();
    let mut count = 0;
    while begun.elapsed() < time {
        stage.publish_in_the_background(count);
        count += 1;
        tokio::time::sleep((interval * count as u32).saturating_sub(begun.elapsed())).await;
    }
    stage.stored(count).await;
    stage.latencies().await
}
