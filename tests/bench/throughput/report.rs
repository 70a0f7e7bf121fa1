//! The results of the benchmark, and their targets.

use std::{collections::BTreeMap, ops::RangeInclusive};

use serde::Serialize;

use super::{list::ListResult, pages::Pages, rules::RULES};

/// Longest median time from publication to commit at a tenth of the full rate, in milliseconds.
const LATENCY_P50_MAX_MS: f64 = 8.0;

/// Allowed range of [`Report::memory_ratio`].
const MEMORY_RATIO: RangeInclusive<f64> = 0.9..=1.1;

/// Longest time for a page of the long table, and for the page Compare, in milliseconds.
const PAGE_MS_MAX: f64 = 50.0;
const COMPARE_MS_MAX: f64 = 100.0;

/// Most memory of a process that exports the long table, in bytes.
const EXPORT_MEMORY_MAX: u64 = 50_000_000;

/// Longest time of a price list, as a multiple of the time of a tenth of its rows.
const LIST_RATIO_MAX: f64 = 12.0;

/// Longest time of a scraped item or a page meanwhile, in milliseconds.
const DELAY_MS_MAX: f64 = 1000.0;

/// Most memory of the web node that reads it, in bytes.
const LIST_MEMORY_MAX: u64 = 192 << 20;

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
    /// A description of each missed target.
    pub missed: Vec<String>,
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
        let mut report = Self {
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
            missed: Vec::new(),
        };
        report.missed = report.missed();
        report
    }

    /// Returns the missed targets.
    fn missed(&self) -> Vec<String> {
        let mut missed = Vec::new();
        // No range contains NaN, so a missing result misses its target.
        if !(..=LATENCY_P50_MAX_MS).contains(&self.latency_p50_ms) {
            let median = self.latency_p50_ms;
            missed.push(format!("the median latency is {median:.1} ms, more than {LATENCY_P50_MAX_MS} ms"));
        }
        if !MEMORY_RATIO.contains(&self.memory_ratio) {
            let (min, max) = (MEMORY_RATIO.start(), MEMORY_RATIO.end());
            missed.push(format!("the manager's memory changes by {:.2}, not {min} to {max}", self.memory_ratio));
        }
        for (what, [short, long]) in &self.pages_ms {
            if !(..=PAGE_MS_MAX).contains(long) {
                missed.push(format!("{what}: {long:.1} ms in the long table, {short:.1} ms in the short one"));
            }
        }
        if self.export_memory >= EXPORT_MEMORY_MAX {
            missed.push(format!("the export takes {} bytes, not less than {EXPORT_MEMORY_MAX}", self.export_memory));
        }
        let ListResult { ratio, memory, item_ms_max, page_ms_max, compare_ms: [_, compare_ms], .. } = self.list;
        if !(..=LIST_RATIO_MAX).contains(&ratio) || memory > LIST_MEMORY_MAX {
            missed.push(format!("the long list takes {ratio:.1} times as long as a tenth of it, and {memory} bytes"));
        }
        if [item_ms_max, page_ms_max].iter().any(|ms| !(..=DELAY_MS_MAX).contains(ms)) {
            missed.push(format!("during a list, an item waits {item_ms_max:.0} ms, and a page {page_ms_max:.0} ms"));
        }
        if !(..=COMPARE_MS_MAX).contains(&compare_ms) {
            missed.push(format!("Compare takes {compare_ms:.0} ms"));
        }
        missed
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

#[cfg(test)]
mod tests {
    use super::*;

    fn report(pipeline: f64, latency: f64, memory: u64, page: f64) -> Report {
        let pages = |time| Pages::from([("list", 2.0), ("search", time)]);
        Report::new(
            [9_000.0, 5_000.0, pipeline, pipeline],
            &[latency],
            ((1, 1), 10),
            [1_000, memory],
            &[pages(2.0), pages(page)],
            0,
            ListResult::default(),
        )
    }

    #[test]
    fn a_target_that_is_missed_is_named() {
        assert_eq!(report(4_250.0, 8.0, 1_100, 50.0).missed, [""; 0]);
        assert_eq!(report(4_500.0, 1.0, 900, 1.0).missed, [""; 0]);
        let with = |list| Report { list, ..report(5_000.0, 1.0, 1_000, 2.0) };
        for (report, words) in [
            (report(5_000.0, 8.1, 1_000, 2.0), "the median latency is 8.1 ms"),
            (report(5_000.0, f64::NAN, 1_000, 2.0), "the median latency"),
            (report(5_000.0, 1.0, 1_101, 2.0), "memory"),
            (report(5_000.0, 1.0, 899, 2.0), "memory"),
            (report(5_000.0, 1.0, 1_000, 50.1), "search: 50.1 ms"),
            (with(ListResult { ratio: 12.1, ..ListResult::default() }), "list"),
            (with(ListResult { item_ms_max: 1001.0, ..ListResult::default() }), "an item waits"),
            (with(ListResult { compare_ms: [1.0, 101.0], ..ListResult::default() }), "Compare"),
            (Report { export_memory: 50_000_000, ..report(5_000.0, 1.0, 1_000, 2.0) }, "the export"),
        ] {
            assert!(matches!(report.missed().as_slice(), [one] if one.contains(words)), "{:?}", report.missed());
        }
    }
}
