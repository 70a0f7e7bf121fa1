//! The results of the benchmark.

use std::collections::BTreeMap;

use serde::Serialize;

use super::{list::ListResult, pages::Pages, rules::RULES};

/// The results. Rates are in items per second, times in milliseconds, and memory in bytes.
#[derive(Clone, Debug, Serialize)]
pub struct Report {
    /// Rate of the queue alone: publish, confirm, consume, and acknowledge each message by itself.
    pub broker_rate: f64,
    /// Rate of the table alone, with batched inserts.
    pub database_rate: f64,
    /// Rate from publication to committed row, through the manager and the web node, with history and rules.
    pub pipeline_rate: f64,
    /// The same for changed prices of these items.
    pub changed_rate: f64,
    /// Median time from publication to commit, at a tenth of the pipeline's rate.
    pub latency_p50_ms: f64,
    /// The 99th percentile of that time.
    pub latency_p99_ms: f64,
    /// Messages in the short and in the long queue.
    pub messages: [usize; 2],
    /// Peak memory of the manager with the short and with the long queue.
    pub memory: [u64; 2],
    /// Memory with the long queue divided by memory with the short one.
    pub memory_ratio: f64,
    /// Items in the short and in the long table. There are ten times as many changes.
    pub rows: [usize; 2],
    /// Response times with the short and with the long table, by the name of the query.
    pub pages_ms: BTreeMap<&'static str, [f64; 2]>,
    /// Peak memory of a manager that exports the long table.
    pub export_memory: u64,
    /// A price list with as many rows as the long table.
    pub list: ListResult,
}

impl Report {
    pub(super) fn new(
        [broker_rate, database_rate, pipeline_rate, changed_rate]: [f64; 4],
        latencies: &[f64],
        (small, large): ((usize, usize), usize),
        memory: [u64; 2],
        [short, long]: &[Pages; 2],
        export_memory: u64,
        list: ListResult,
    ) -> Self {
        let rank = |share: f64| {
            let index = (latencies.len() as f64 * share).ceil() as usize;
            latencies.get(index.saturating_sub(1)).copied().unwrap_or(f64::NAN)
        };
        let pages = short.iter().map(|(what, time)| (*what, [*time, long.get(what).copied().unwrap_or(f64::NAN)]));
        Self {
            broker_rate,
            database_rate,
            pipeline_rate,
            changed_rate,
            latency_p50_ms: rank(0.5),
            latency_p99_ms: rank(0.99),
            messages: [small.0, large],
            memory,
            memory_ratio: memory[1] as f64 / memory[0] as f64,
            rows: [small.1, large],
            pages_ms: pages.collect(),
            export_memory,
            list,
        }
    }

    /// Formats the results as a table.
    #[must_use]
    pub fn text(&self) -> String {
        let mut lines = Vec::new();
        let mut row = |what: &str, figures: String| lines.push(format!("{what:<42} {figures}"));

        row("queue alone", format!("{:>9.0} items/s", self.broker_rate));
        row("table alone", format!("{:>9.0} items/s", self.database_rate));
        row("new items", format!("{:>9.0} items/s, with history and {RULES} rules", self.pipeline_rate));
        let ratio = self.changed_rate / self.pipeline_rate;
        row("changed prices", format!("{:>9.0} items/s, {ratio:.2} relative to new items", self.changed_rate));
        let latency = format!("{:>9.1} ms p50, {:.1} ms p99", self.latency_p50_ms, self.latency_p99_ms);
        row("latency at a tenth of the full rate", latency);

        row("messages waiting", format!("{:>9} {:>9}", self.messages[0], self.messages[1]));
        row("manager's memory", format!("{:>9} {:>9} kB", self.memory[0] / 1024, self.memory[1] / 1024));

        row("items in the table", format!("{:>9} {:>9}", self.rows[0], self.rows[1]));
        for (what, [short, long]) in &self.pages_ms {
            row(what, format!("{short:>9.1} {long:>9.1} ms, ratio {:.1}", long / short));
        }
        row("manager's memory during an export", format!("{:>19} kB", self.export_memory / 1024));

        let ListResult { seconds, ratio, memory, again_seconds, item_ms_max, page_ms_max, compare_ms: [first, then] } =
            self.list;
        row("price list", format!("{seconds:>19.1} s, {ratio:.1} relative to a list with a tenth of the rows"));
        row("the same list with one row changed", format!("{again_seconds:>19.1} s"));
        row("longest wait of an item meanwhile", format!("{item_ms_max:>19.0} ms"));
        row("longest wait for a page meanwhile", format!("{page_ms_max:>19.0} ms"));
        let compare = format!("Compare, {} products in two sources", self.rows[1] / 10);
        row(&compare, format!("{first:>19.1} ms at first, {then:.1} ms afterwards"));
        row("web node's peak memory", format!("{:>19} kB", memory / 1024));
        lines.join("\n")
    }
}
