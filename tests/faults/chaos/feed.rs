//! Runs a scraper in a loop.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering::SeqCst},
    },
    time::Duration,
};

use serde_json::Value;
use symphony_test_support::{Wait, until};
use tokio::{sync::watch, task::JoinHandle, time::sleep};

use crate::{cluster::Cluster, servers::disk::Disk, symphony::Symphony};

/// Most runs after a fault, until one has reported its end.
const LAST_RUNS_MAX: u32 = 10;

/// Bytes of the scraper's disk: its journal, and files that could not be uploaded yet.
const DISK_SIZE: usize = 16 * 1024 * 1024;

/// Where the scraper keeps its state, on its disk.
const STATE: &str = "disk-scraper/state";

/// The scraper logs this if the broker was away for the end of a run.
const END_NOT_REPORTED: &str = "has not taken the end of this run";

/// The scraper, its disk, and the results of its runs.
pub(super) struct Scraper {
    cluster: Arc<Cluster>,
    pub(super) disk: Disk,
    program: PathBuf,
    /// The item of each message that was published, by the message's id.
    published: Mutex<BTreeMap<String, String>>,
    /// The items whose latest message is from a run that has failed, and so has written no report.
    unreported: Mutex<BTreeSet<String>>,
    may_fail: AtomicBool,
    succeeded: AtomicU64,
    failed: AtomicU64,
}

impl Scraper {
    pub(super) fn new(cluster: Arc<Cluster>) -> Self {
        let disk = Disk::mount(&cluster.folder().join("disk-scraper"), DISK_SIZE);
        let program = cluster.folder().join("on-disk-scraper");
        disk.write_program(&program, cluster.program());
        Self {
            cluster,
            disk,
            program,
            published: Mutex::default(),
            unreported: Mutex::default(),
            may_fail: AtomicBool::new(false),
            succeeded: AtomicU64::new(0),
            failed: AtomicU64::new(0),
        }
    }

    /// Returns the item of each message that was published, by the message's id.
    pub(super) fn published(&self) -> BTreeMap<String, String> {
        self.published.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Returns when the latest run started, and the items that are gone by the journal.
    pub(super) fn latest_run(&self) -> (i64, BTreeSet<String>) {
        let read = |name| fs::read_to_string(self.disk.path().join("state/shop").join(name)).unwrap_or_default();
        let journal = read("journal.jsonl");
        let lines = journal.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
        let gone = lines.filter(|line| line["sent"]["gone"] == true);
        let gone = gone.map(|line| line["sent"]["id"].as_str().expect("an id").to_owned());
        (read("run-start").trim().parse().unwrap_or_default(), gone.collect())
    }

    /// Returns those of the `gone` items whose last state is in no report: they have left right after a failed run.
    pub(super) fn unreported(&self, gone: &BTreeSet<String>) -> BTreeSet<String> {
        &*self.unreported.lock().unwrap_or_else(PoisonError::into_inner) & gone
    }

    /// Allows runs to fail, and waits until one has failed.
    pub(super) async fn fails(&self) {
        self.may_fail.store(true, SeqCst);
        let before = self.failed.load(SeqCst);
        until("a run to fail", async || (self.failed.load(SeqCst) > before).then_some(())).await;
    }

    /// Waits until a run succeeds that began after this call. From then on, a failed run is an error again.
    pub(super) async fn recovers(&self) {
        // The run under way may have begun before.
        let before = self.succeeded.load(SeqCst) + 1;
        until("a run to succeed", async || (self.succeeded.load(SeqCst) > before).then_some(())).await;
        self.may_fail.store(false, SeqCst);
    }

    /// Returns whether the queue has the end of the run.
    async fn run(&self) -> Result<bool, String> {
        let state = [("SYMPHONY_SCRAPER__STATE", STATE.to_owned())];
        let program = self.program.display().to_string();
        let scraper = self.cluster.start_by(&program, "scraper", "scraper", &["--once"], &state);
        let result = ended(scraper).await;
        self.read_journal(result.is_ok());
        let is_reported = result.as_ref().is_ok_and(|log| !log.contains(END_NOT_REPORTED));
        match result {
            Ok(_) => self.succeeded.fetch_add(1, SeqCst),
            Err(_) if self.may_fail.load(SeqCst) => self.failed.fetch_add(1, SeqCst),
            Err(error) => return Err(error),
        };
        Ok(is_reported)
    }

    /// Collects the message ids from the journal. A run publishes an item once, and first sends the messages that the
    /// previous run could not. So reading the journal after each run, failed or not, finds every id.
    fn read_journal(&self, has_report: bool) {
        let state = self.disk.path().join("state");
        let sites = fs::read_dir(state).into_iter().flatten().flatten();
        let mut published = self.published.lock().unwrap_or_else(PoisonError::into_inner);
        let mut unreported = self.unreported.lock().unwrap_or_else(PoisonError::into_inner);
        for (message, item) in sites.flat_map(|site| messages(&site.path().join("journal.jsonl"))) {
            if published.insert(message, item.clone()).is_none() {
                if has_report {
                    unreported.remove(&item)
                } else {
                    unreported.insert(item)
                };
            }
        }
    }
}

/// Returns the message id and item id of each line of a journal. Skips a torn line: its message was never published.
fn messages(journal: &Path) -> Vec<(String, String)> {
    let journal = fs::read_to_string(journal).unwrap_or_default();
    let message = |line: &str| {
        let line: Value = serde_json::from_str(line).ok()?;
        let (about, item) = match line.get("sent") {
            Some(sent) => (sent, sent.get("id")),
            None => (line.get("sending")?, line.pointer("/sending/item/id")),
        };
        Some((about.get("message_id")?.as_str()?.to_owned(), item?.as_str()?.to_owned()))
    };
    journal.lines().filter_map(message).collect()
}

/// Runs of a scraper, one after the other, each a process.
pub(super) struct Feed {
    stop: watch::Sender<bool>,
    task: JoinHandle<Result<(), String>>,
}

impl Feed {
    pub(super) fn start(scraper: Arc<Scraper>) -> Self {
        let (stop, stopped) = watch::channel(false);
        let task = tokio::spawn(async move {
            let mut last_runs = 0;
            while last_runs < LAST_RUNS_MAX {
                let is_reported = scraper.run().await?;
                last_runs += u32::from(*stopped.borrow());
                // Only the second run brings changed prices.
                if is_reported && last_runs > 0 && scraper.succeeded.load(SeqCst) > 1 {
                    return Ok(());
                }
            }
            Err(format!("none of {LAST_RUNS_MAX} runs after the fault has reported its end"))
        });
        Self { stop, task }
    }

    /// Waits for the current run to end, and starts another only if the queue lacks that end.
    ///
    /// # Errors
    /// A run failed, or none reports its end.
    pub(super) async fn finish(self) -> Result<(), String> {
        self.stop.send_replace(true);
        self.task.await.unwrap_or_else(|error| Err(error.to_string()))
    }
}

/// Returns the log of a run that has succeeded.
async fn ended(mut scraper: Symphony) -> Result<String, String> {
    let wait = Wait::start();
    while scraper.is_running() {
        if wait.has_stalled() {
            return Err(format!("a run of the scraper does not end:\n{}", scraper.own_log()));
        }
        sleep(Duration::from_millis(20)).await;
    }
    match scraper.wait() {
        Some(0) => Ok(scraper.own_log()),
        code => Err(format!("the scraper ended with {code:?}:\n{}", scraper.own_log())),
    }
}
