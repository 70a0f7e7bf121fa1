//! Samples the resource use of the program.

use std::{
    collections::BTreeMap,
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use crate::{servers::process::status_figure, symphony::Visitor};

/// Linux counts the processor time of a process in this unit on every architecture of ours (`USER_HZ`).
const TICK: Duration = Duration::from_millis(10);

/// Unit of `st_blocks`, bytes.
const BLOCK: u64 = 512;

/// The resource use at one moment.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sample {
    /// Since the start of the watch.
    pub(super) at: Duration,
    /// Runs of the scraper since the start of the program; a run that goes on counts in part.
    pub(super) runs: f64,
    /// Processor time since the start of the program, user's and system's.
    pub(super) processor: Duration,
    /// Resident memory, bytes, without files that are mapped, such as the program itself: the system can drop those.
    pub(super) memory: u64,
    /// Open files.
    pub(super) files: u64,
    /// Threads.
    pub(super) threads: u64,
    /// Bytes that the data take on the disk.
    pub(super) disk: u64,
}

/// Samples one process.
pub(super) struct Sampler {
    id: u32,
    data: PathBuf,
    metrics: String,
    visitor: Visitor,
    begun: Instant,
    /// Items of one run.
    products: f64,
}

impl Sampler {
    /// Watches the `symphony dev` process `id`, which has its data in `data` and has printed the addresses in `table`.
    pub(super) async fn new(id: u32, data: PathBuf, table: &BTreeMap<String, String>) -> Self {
        let visitor = Visitor::new();
        let base = |name: &str| {
            let authority = table.get(name).and_then(|url| url.split('/').nth(2)).unwrap_or_default();
            format!("http://{authority}")
        };
        let products = visitor.products(&base("shop")).await as f64;
        let metrics = format!("{}/metrics", base("start"));
        Self { id, data, metrics, visitor, begun: Instant::now(), products }
    }

    /// Takes a sample. Returns `None` if the program does not answer or has exited.
    pub(super) async fn sample(&self) -> Option<Sample> {
        let metrics = self.visitor.try_get(&self.metrics).await?.text().await.ok()?;
        let process = PathBuf::from(format!("/proc/{}", self.id));
        Some(Sample {
            at: self.begun.elapsed(),
            runs: items_seen(&metrics)? / self.products,
            processor: processor_time(&fs::read_to_string(process.join("stat")).ok()?)?,
            memory: status_figure(self.id, "RssAnon")? * 1024,
            files: process.join("fd").read_dir().ok()?.count() as u64,
            threads: status_figure(self.id, "Threads")?,
            disk: disk_use(&self.data),
        })
    }
}

/// Returns the number of items that the scraper has seen, each once a run.
fn items_seen(metrics: &str) -> Option<f64> {
    metrics
        .lines()
        .find_map(|line| line.strip_prefix("symphony_scraper_items_seen_total{"))?
        .split(' ')
        .nth(1)?
        .parse()
        .ok()
}

/// Adds fields 14 and 15 of `/proc/PID/stat`. Field 2, the program's name, may contain any character, and ends at the
/// last parenthesis.
fn processor_time(stat: &str) -> Option<Duration> {
    let mut fields = stat.rsplit_once(") ")?.1.split(' ').skip(11);
    let ticks = fields.next()?.parse::<u32>().ok()? + fields.next()?.parse::<u32>().ok()?;
    Some(TICK * ticks)
}

/// Returns the disk space of a folder in bytes. Skips files that are deleted meanwhile.
fn disk_use(folder: &Path) -> u64 {
    let entries = folder.read_dir().into_iter().flatten().flatten();
    let sizes = entries.filter_map(|entry| {
        let metadata = entry.metadata().ok()?;
        Some(if metadata.is_dir() { disk_use(&entry.path()) } else { metadata.blocks() * BLOCK })
    });
    sizes.sum()
}
