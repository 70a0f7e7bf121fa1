//! The results of the benchmark, and their targets.

use std::{collections::BTreeMap, ops::RangeInclusive};

use serde::Serialize;

use super::{list::ListResult, pages::Pages, rules::RULES};

/// Lowest rate of the pipeline, as a share of the slower baseline (queue alone or table alone).
const SHARE_MIN: f64 = 0.85;

/// Longest median time from publication to commit at a tenth of the full rate, in milliseconds.
const LATENCY_P50_MAX_MS: f64 = 8.0;

/// Allowed range of [`Report::memory_ratio`].
const MEMORY_RATIO: RangeInclusive<f64> = 0.9..=1.1;

/// A page of the long table may take this many times as long as one of the short table, plus [`PAGE_MORE_MS_MAX`].
const PAGE_RATIO_MAX: f64 = 3.0;

/// Extra milliseconds allowed for a page of the long table. Noise alone can double a time of 2 ms. Also, a search
/// without an index scans 10,000 items for a page, but the short table has only 1,000.
const PAGE_MORE_MS_MAX: f64 = 25.0;

/// Most memory of a process that exports the long table, in bytes.
const EXPORT_MEMORY_MAX: u64 = 50_000_000;

/// Longest time of a price list, as a multiple of the time of the same rows in the table alone.
const LIST_RATIO_MAX: f64 = 2.0;

/// Most memory of the web node that reads it, in bytes.
const LIST_MEMORY_MAX: u64 = 300_000_000;

/// The results. Rates are in items per second, times in milliseconds, and memory in bytes.
#[derive(Clone, Debug, Serialize)]
pub struct Report {
    /// Rate of the queue alone: publish, confirm, consume, and acknowledge each message by itself.
    pub broker_rate: f64,
    /// Rate of the table alone, with batched inserts.
    pub database_rate: f64,
    /// Rate from publication to committed row, through the manager and the web node, with history and rules.
    pub pipeline_rate: f64,
    /// The pipeline's rate divided by the lower of the other two rates.
    pub share: f64,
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
        [broker_rate, database_rate, pipeline_rate]: [f64; 3],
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
            share: pipeline_rate / broker_rate.min(database_rate),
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

    /// Returns the missed targets. All but the latency compare two results of one run, so they also suit a slow
    /// machine.
    fn missed(&self) -> Vec<String> {
        let mut missed = Vec::new();
        // No range contains NaN, so a missing result misses its target.
        if !(SHARE_MIN..).contains(&self.share) {
            missed.push(format!("the pipeline has {:.2} of the slower part's rate, less than {SHARE_MIN}", self.share));
        }
        if !(..=LATENCY_P50_MAX_MS).contains(&self.latency_p50_ms) {
            let median = self.latency_p50_ms;
            missed.push(format!("the median latency is {median:.1} ms, more than {LATENCY_P50_MAX_MS} ms"));
        }
        if !MEMORY_RATIO.contains(&self.memory_ratio) {
            let (min, max) = (MEMORY_RATIO.start(), MEMORY_RATIO.end());
            missed.push(format!("the manager's memory changes by {:.2}, not {min} to {max}", self.memory_ratio));
        }
        for (what, [short, long]) in &self.pages_ms {
            if !(..=short * PAGE_RATIO_MAX + PAGE_MORE_MS_MAX).contains(long) {
                missed.push(format!("{what}: {long:.1} ms in the long table, {short:.1} ms in the short one"));
            }
        }
        if self.export_memory >= EXPORT_MEMORY_MAX {
            missed.push(format!("the export takes {} bytes, not less than {EXPORT_MEMORY_MAX}", self.export_memory));
        }
        let ListResult { ratio, memory, .. } = self.list;
        if !(..=LIST_RATIO_MAX).contains(&ratio) || memory >= LIST_MEMORY_MAX {
            missed
                .push(format!("the price list takes {ratio:.2} times as long as the table alone, and {memory} bytes"));
        }
        missed
    }

    /// Formats the results as a table.
    #[must_use]
    pub fn text(&self) -> String {
        let mut lines = vec![
            format!("queue alone                {:>9.0} items/s", self.broker_rate),
            format!("table alone                {:>9.0} items/s", self.database_rate),
            format!("pipeline                   {:>9.0} items/s, with history and {RULES} rules", self.pipeline_rate),
            format!("pipeline/slower            {:>9.2}", self.share),
            format!(
                "latency at a tenth         {:>9.1} ms p50, {:.1} ms p99",
                self.latency_p50_ms, self.latency_p99_ms
            ),
            format!("messages waiting           {:>9} {:>9}", self.messages[0], self.messages[1]),
            format!("manager's memory           {:>9} {:>9} kB", self.memory[0] / 1024, self.memory[1] / 1024),
            format!("rows                       {:>9} {:>9}", self.rows[0], self.rows[1]),
        ];
        let pages = self.pages_ms.iter();
        lines.extend(
            pages.map(|(what, [short, long])| {
                format!("{what:<26} {short:>9.1} {long:>9.1} ms, ratio {:.1}", long / short)
            }),
        );
        lines.push(format!("memory during an export    {:>19} kB", self.export_memory / 1024));
        let ListResult { seconds, ratio, memory, again_seconds } = self.list;
        lines.push(format!("price list                 {seconds:>19.1} s, ratio {ratio:.2} to the table alone"));
        lines.push(format!("with one row changed       {again_seconds:>19.1} s"));
        lines.push(format!("web node's peak memory     {:>19} kB", memory / 1024));
        lines.join("\n")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(pipeline: f64, latency: f64, memory: u64, page: f64) -> Report {
        let pages = |time| Pages::from([("list", 2.0), ("search", time)]);
        Report::new(
            [9_000.0, 5_000.0, pipeline],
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
        assert_eq!(report(4_250.0, 8.0, 1_100, 30.9).missed, [""; 0]);
        assert_eq!(report(4_500.0, 1.0, 900, 1.0).missed, [""; 0]);
        for (report, words) in [
            (report(4_249.0, 1.0, 1_000, 2.0), "0.85 of the slower part's rate"),
            (report(f64::NAN, 1.0, 1_000, 2.0), "slower part's rate"),
            (report(5_000.0, 8.1, 1_000, 2.0), "the median latency is 8.1 ms"),
            (report(5_000.0, f64::NAN, 1_000, 2.0), "the median latency"),
            (report(5_000.0, 1.0, 1_101, 2.0), "memory"),
            (report(5_000.0, 1.0, 899, 2.0), "memory"),
            (report(5_000.0, 1.0, 1_000, 31.1), "search: 31.1 ms"),
            (
                Report { list: ListResult { ratio: 2.1, ..ListResult::default() }, ..report(5_000.0, 1.0, 1_000, 2.0) },
                "list",
            ),
            (Report { export_memory: 50_000_000, ..report(5_000.0, 1.0, 1_000, 2.0) }, "the export"),
        ] {
            assert!(matches!(report.missed().as_slice(), [one] if one.contains(words)), "{:?}", report.missed());
        }
    }
}
