//! What the schedule gives to its runs, and what it gets back.

use std::{
    collections::HashSet,
    path::PathBuf,
    sync::{Arc, OnceLock},
    time::Duration,
};

use symphony_adapters::{broker::Broker, tls::Tls};
use symphony_config::Scraper;
use symphony_model::{
    run::{RunResult, check::Expectation},
    schedule::Cadence,
    work::Routine,
};
use tokio::{
    sync::{Notify, watch},
    time::Instant,
};
use tokio_util::sync::CancellationToken;

use super::{Comparison, next_run::NextCheck};
use crate::{
    LatestFindings,
    fetch::{host_cache::HostCache, rate_limit::RateLimiter},
    memory::MemoryBudget,
    page_reader::PageReader,
    preview::api::PreviewPolicy,
    progress::Progress,
    publish::upload::WaitingFolders,
};

/// The settings, connections and signals that all runs share.
pub(crate) struct Shared {
    /// Without the sites.
    pub(crate) settings: Scraper,
    pub(crate) reader: &'static dyn PageReader,
    pub(crate) tls: Tls,
    pub(crate) hosts: Arc<HostCache>,
    pub(crate) broker: Arc<dyn Broker>,
    pub(crate) progress: Arc<watch::Sender<Progress>>,
    pub(crate) findings: watch::Sender<LatestFindings>,
    pub(crate) waiting: Arc<WaitingFolders>,
    pub(crate) idle_sites: watch::Sender<IdleSites>,
    /// Asks for a run of every site of the file.
    pub(crate) run_all: Notify,
    /// How long the start of the latest run took to be stored.
    pub(crate) queue_time: watch::Sender<Duration>,
    /// Receives what the latest orders say about previews.
    pub(crate) preview_policy: watch::Sender<Option<PreviewPolicy>>,
}

/// Tells when the items in a folder may be published again.
#[derive(Default)]
pub(crate) struct IdleSites {
    /// Whether a leader has answered. Runs compare with the database then, and find what it lacks.
    pub(crate) has_leader: bool,
    /// The sites of the file whose run has ended, and that have no other yet.
    pub(crate) sites: HashSet<String>,
}

/// What the schedule gives to a run, beside its site.
pub(crate) struct Job {
    pub(crate) name: String,
    pub(crate) folder: PathBuf,
    /// Time between runs.
    pub(crate) every: Option<Duration>,
    /// Whether the site comes from this scraper's file, and not from the API.
    pub(crate) is_from_file: bool,
    /// Whether a run with changes writes a report.
    pub(crate) writes_reports: bool,
    /// The value of the label `site` in metrics.
    pub(crate) label: String,
    /// How the run reaches the database. None if it compares only with the ledger in its folder.
    pub(crate) comparison: Option<Comparison>,
    /// What the run should find, if its grant says so. It is a *checked run* then.
    pub(crate) expected: Option<Expectation>,
    /// The rounds of the site's host, and when they came with the grant. None unless the run is checked.
    pub(crate) cadence: Option<(Cadence, Instant)>,
    pub(crate) pace: Arc<RateLimiter>,
    pub(crate) budget: Arc<MemoryBudget>,
    pub(crate) stop: CancellationToken,
    pub(crate) routine: Option<Routine>,
    /// When a run was last asked for; none if no leader has given this one.
    pub(crate) wanted_at_ms: Option<i64>,
    /// Set by a run that has come to its end.
    pub(crate) outcome: OnceLock<Outcome>,
}

/// What the next poll tells the leader about a run.
pub(crate) struct Outcome {
    pub(crate) started_at_ms: i64,
    /// Its result, if that has not gone into the queue.
    pub(crate) unchanged: Option<RunResult>,
    /// None if the next run is due after the interval.
    pub(crate) next_check: Option<NextCheck>,
}
