//! Runs the whole pipeline under constant load for minutes or days, and checks that a run of the scraper costs as much
//! at the end as at the beginning.

mod log;
mod report;
mod usage;

use std::time::{Duration, Instant};

pub use log::{Complaint, Complaints};
pub use report::{SoakFigures, SoakReport};

use crate::symphony::Symphony;
use log::Log;
use symphony_test_support::until;
use usage::Sampler;

/// The settings of a soak test.
#[derive(Clone, Debug)]
pub struct SoakSettings {
    /// The program that runs every role.
    pub program: String,
    /// Time measured, after the warm-up.
    pub time: Duration,
    /// Further arguments of `symphony dev`.
    pub arguments: Vec<String>,
}

/// Time before the measurement: caches fill, and retention begins to delete.
const WARM_UP: Duration = Duration::from_secs(60);

/// Time between two samples.
const SAMPLE_EVERY: Duration = Duration::from_secs(1);

/// One scrape and some price changes a second, with retention limits that are reached during the warm-up. Election
/// timeouts are long, because the machine may be busy.
const SETTINGS: [&str; 11] = [
    "scraper.every=1s",
    "shop.price_change_every=1s",
    // A report leaves the FTP server only while the database has its content.
    "retention.ftp=10s",
    "retention.files=20s",
    "retention.history=20s",
    "retention.changes=20s",
    "retention.dead=20s",
    "node.election_timeout_min=1500ms",
    "node.election_timeout_max=3s",
    "log.filter=warn",
    "log.format=json",
];

/// Runs `symphony dev` and measures it.
///
/// # Panics
/// If the program does not start, or ends before it is asked to.
pub async fn run(settings: &SoakSettings) -> SoakReport {
    let folder = tempfile::tempdir().expect("a folder");
    let set = SETTINGS.iter().flat_map(|setting| ["--set", setting]);
    let arguments =
        ["dev", "--data", "data"].into_iter().chain(set).chain(settings.arguments.iter().map(String::as_str));
    let mut dev = Symphony::start(&settings.program, folder.path(), "dev", arguments, &[]);
    let table = until("the table of addresses", || {
        assert!(dev.is_running(), "{}{}", dev.output(), dev.log());
        let table = dev.table();
        async move { table }
    })
    .await;
    let sampler = Sampler::new(dev.id(), folder.path().join("data"), &table).await;
    until("the first run of the scraper", || async { sampler.sample().await.filter(|sample| sample.runs >= 1.0) })
        .await;
    tokio::time::sleep(WARM_UP).await;

    let (begun, mut samples) = (Instant::now(), Vec::new());
    while begun.elapsed() < settings.time {
        assert!(dev.is_running(), "the program has ended:\n{}", dev.log());
        samples.extend(sampler.sample().await);
        tokio::time::sleep(SAMPLE_EVERY).await;
    }
    dev.stop();
    SoakReport::new(&samples, Log::read(&dev.log()))
}
