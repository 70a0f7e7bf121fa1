//! Starts and tracks the runs in progress: at most `scraper.runs_max`, and one on each host.

use std::{
    collections::{HashMap, HashSet},
    sync::{Arc, OnceLock},
    time::Duration,
};

use symphony_config::Site;
use symphony_model::{
    lease::RunProgress,
    work::{Ended, Grant, Running, SiteRef},
};
use tokio::{
    sync::Semaphore,
    task::{Id, JoinSet},
    time::Instant,
};
use tokio_util::sync::CancellationToken;

use crate::{
    ScrapeError, SiteProgress,
    fetch::rate_limit::RateLimiter,
    memory::MemoryBudget,
    run::{self, Comparison, Job, Shared},
    state::folder,
};

/// One in this many runs may be large: see `memory`.
const RUNS_PER_LARGE_RUN: usize = 8;

/// Sites from the API that get a label of their own in metrics. The others share `.other`, which is no site's name.
const LABELS_MAX: usize = 100;

/// A run to start.
pub(super) struct Start {
    pub(super) site: SiteRef,
    /// The settings, or why they cannot be read.
    pub(super) settings: Result<Site, String>,
    pub(super) every: Option<Duration>,
    pub(super) is_from_file: bool,
    pub(super) comparison: Option<Comparison>,
    /// None if no leader has given it.
    pub(super) grant: Option<Grant>,
}

/// A run in progress, or one that has ended.
pub(super) struct Slot {
    pub(super) site: SiteRef,
    pub(super) job: Arc<Job>,
    hosts: Vec<String>,
    grant: Option<Grant>,
}

/// Runs sites, one at a time on each host.
pub(super) struct Slots {
    shared: Arc<Shared>,
    shutdown: CancellationToken,
    tasks: JoinSet<Result<(), ScrapeError>>,
    slots: HashMap<Id, Slot>,
    large_runs: Arc<Semaphore>,
    /// Until when each host gets no request.
    paused_until: HashMap<String, Instant>,
    labels: HashSet<String>,
}

impl Slots {
    pub(super) fn new(shared: Arc<Shared>, shutdown: CancellationToken) -> Self {
        let large_runs = Arc::new(Semaphore::new(large_runs_max(&shared)));
        Self {
            shared,
            shutdown,
            tasks: JoinSet::new(),
            slots: HashMap::new(),
            large_runs,
            paused_until: HashMap::new(),
            labels: HashSet::new(),
        }
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Slot> {
        self.slots.values()
    }

    /// Describes the runs to the leader.
    pub(super) fn running(&self) -> Vec<Running> {
        let current = &self.shared.progress.borrow().current;
        let describe = |slot: &Slot| {
            let SiteProgress { pages_visited, pages_waiting, items_seen, .. } =
                current.get(&slot.job.name).copied().unwrap_or_default();
            Running { progress: RunProgress { pages_visited, pages_waiting, items_seen }, ..slot.running() }
        };
        self.all().map(describe).collect()
    }

    /// Returns how many more runs may start.
    pub(super) fn free(&self) -> usize {
        self.shared.settings.runs_max.saturating_sub(self.slots.len())
    }

    /// Returns how many more large runs may start.
    pub(super) fn free_for_large(&self) -> usize {
        let is_large = |slot: &&Slot| slot.job.budget.is_large() || slot.grant.as_ref().is_some_and(|it| it.is_large);
        large_runs_max(&self.shared).saturating_sub(self.all().filter(is_large).count())
    }

    /// Returns whether a run on these hosts may start.
    pub(super) fn has_capacity(&self, hosts: &[String]) -> bool {
        self.free() > 0 && !self.all().any(|slot| slot.hosts.iter().any(|host| hosts.contains(host)))
    }

    /// Starts a run that may fetch until `lease_end`. Does nothing if its folder or one of its hosts is in use.
    pub(super) fn start(&mut self, start: Start, lease_end: Option<Instant>) {
        let Start { site, settings, every, is_from_file, comparison, mut grant } = start;
        let hosts = settings.as_ref().map(Site::hosts).unwrap_or_default();
        let folder = folder::site_path(&self.shared.settings.state, &site.id, is_from_file);
        if !self.has_capacity(&hosts) || self.all().any(|slot| slot.job.folder == folder || slot.site.name == site.name)
        {
            return;
        }

        let pace = Arc::new(RateLimiter::default());
        pace.lease(lease_end);
        for until in hosts.iter().filter_map(|host| self.paused_until.get(host)) {
            pace.pause(until.saturating_duration_since(Instant::now()));
        }
        if !is_from_file && self.labels.len() < LABELS_MAX {
            self.labels.insert(site.name.clone());
        }

        let label = if is_from_file || self.labels.contains(&site.name) { &site.name } else { ".other" }.to_owned();
        let budget = Arc::new(MemoryBudget::new(Arc::clone(&self.large_runs)));
        let stop = self.shutdown.child_token();
        let name = site.name.clone();
        let expected = grant.as_ref().and_then(|grant| grant.expectation.clone());
        let cadence = grant.as_ref().and_then(|grant| Some((grant.cadence?, Instant::now())));
        let routine = grant.as_mut().and_then(|grant| grant.routine.take());
        let writes_reports = settings.as_ref().is_ok_and(|site| site.reports.unwrap_or(is_from_file));
        let job = Arc::new(Job {
            name,
            folder,
            every,
            is_from_file,
            writes_reports,
            label,
            comparison,
            expected,
            cadence,
            pace,
            budget,
            stop,
            routine,
            wanted_at_ms: grant.as_ref().map(|grant| grant.wanted_at_ms),
            outcome: OnceLock::new(),
        });
        let settings = settings.map(|mut settings| {
            settings.id = Some(site.id.clone());
            settings
        });
        let task = self.tasks.spawn(Box::pin(run::run(settings, Arc::clone(&job), Arc::clone(&self.shared))));
        self.slots.insert(task.id(), Slot { site, job, hosts, grant });
    }

    /// Waits for the end of a run; none if there is no run. Cancel safe.
    pub(super) async fn next_end(&mut self) -> Option<(Slot, Result<(), ScrapeError>)> {
        let (id, result) = match self.tasks.join_next_with_id().await? {
            Ok(ended) => ended,
            Err(error) => std::panic::resume_unwind(error.try_into_panic().ok()?),
        };
        let slot = self.slots.remove(&id)?;
        let now = Instant::now();
        self.paused_until.retain(|_, until| *until > now);
        self.paused_until.extend(slot.hosts.iter().map(|host| (host.clone(), now + slot.job.pace.delay_left())));
        Some((slot, result))
    }
}

impl Slot {
    /// Describes the run to the leader, without its progress.
    fn running(&self) -> Running {
        let version = self.grant.as_ref().map(|grant| grant.version);
        let rest_ms = millis(self.job.pace.delay_left());
        Running {
            site: self.site.id.clone(),
            hosts: self.hosts.clone(),
            version,
            rest_ms,
            progress: RunProgress::default(),
        }
    }

    /// Describes the run to the leader, at its end.
    pub(super) fn ended(&self) -> Ended {
        let outcome = self.job.outcome.get();
        // The leader acts on a checked run only when it has the result. So a check that has delivered no result is
        // reported as stopped.
        let is_lost_check = self.job.expected.is_some() && outcome.is_none();
        let next_check = outcome.and_then(|outcome| outcome.next_check);
        Ended {
            started_at_ms: outcome.map(|outcome| outcome.started_at_ms),
            unchanged: outcome.and_then(|outcome| outcome.unchanged.clone()),
            run: self.running(),
            was_stopped: self.job.stop.is_cancelled() || is_lost_check,
            wanted_at_ms: self.grant.as_ref().map(|grant| grant.wanted_at_ms),
            due_in_ms: next_check.map(|next| next.wait_left()).or(self.job.every).map(millis),
            due_at_ms: next_check.map(|next| next.at_ms),
            is_large: self.job.budget.is_large(),
        }
    }
}

pub(super) fn millis(duration: Duration) -> u64 {
    duration.as_millis().try_into().unwrap_or(u64::MAX)
}

fn large_runs_max(shared: &Shared) -> usize {
    shared.settings.runs_max.div_ceil(RUNS_PER_LARGE_RUN)
}
