//! One run over one site, in four steps:
//!
//! 1. `begin` reads the site's state, which `baseline` compares with the database.
//! 2. `scrape` crawls the site, and publishes what differs.
//! 3. `finish` writes the state and the report. `route` then chooses the way of the result, and `baseline` hands the
//!    run's notes to the leader, for the next scraper of the site.
//! 4. `report_end` sends the result on that way. `next_run` adds when the site is due again.
//!
//! `job` has what the schedule gives to a run. If that says what the run should find, it is a *checked run*.
//!
//! A run compares with the database, because the scraper's folder can be lost or outdated. The start of a run, its gone
//! items and its result are internal messages in the queue of the items. The scraper waits until the start is stored,
//! so no earlier message about the site is still on its way. It then downloads the items that differ from its journal.
//!
//! A run checks a missing item again at once, instead of delaying every gone item by an interval. Doubtful items wait
//! in a file for the end of the run, which shows whether a field has vanished.
//!
//! A run that finds nothing new writes almost nothing. `serve` collects such results for up to two minutes, and repeats
//! those checks after a crash.
//!
//! An item that somebody has deleted by SQL comes back while its site has it.

mod baseline;
mod begin;
mod finish;
mod job;
mod next_run;
mod route;
mod scrape;

use std::{
    io,
    path::PathBuf,
    sync::{Arc, atomic::AtomicBool},
};

use symphony_adapters::{task, unix_time::now_ms};
use symphony_config::Site;

use self::{
    baseline::Baseline,
    begin::Begun,
    finish::{Finished, StartTime},
    job::Outcome,
    route::{ResultRoute, RunKind, RunYield},
};
pub(crate) use self::{
    baseline::Comparison,
    job::{IdleSites, Job, Shared},
};
use crate::{
    ScrapeError,
    fetch::{client::Fetcher, crawl::CrawlLimits, freshness::RunTimes},
    plan::SitePlan,
    progress::{
        Meter,
        findings::{Finding, Findings, Severity},
    },
    publish::{
        items::Publisher,
        run_messages::{self, RunEnd, RunReporter},
    },
    state::{journal, pending_removals},
};

/// Largest journal of a small run, in bytes. That is about a thousand items.
const SMALL_JOURNAL_SIZE_MAX: u64 = 400 * 1024;

/// A site, and what its run needs.
struct SiteRunner {
    plan: Arc<SitePlan>,
    fetcher: Arc<Fetcher>,
    limits: CrawlLimits,
    folder: PathBuf,
    /// Whether the site's journal is that of a large run.
    is_large: bool,
    meter: Meter,
    job: Arc<Job>,
    shared: Arc<Shared>,
}

/// A run that was not stopped.
struct Completed {
    finished: Finished,
    route: ResultRoute,
}

/// Scrapes a site once, and reports the result. An error in place of the site makes it broken.
pub(crate) async fn run(site: Result<Site, String>, job: Arc<Job>, shared: Arc<Shared>) -> Result<(), ScrapeError> {
    let name = &job.name;
    let meter = Meter::new(name, &job.label, Arc::clone(&shared.progress));
    meter.started();
    shared.idle_sites.send_if_modified(|idle_sites| idle_sites.sites.remove(name));
    let mut reporter = shared.settings.run_messages.then(|| RunReporter::new(&*shared.broker, name, now_ms()));

    let runner = SiteRunner::new(site, &meter, &job, &shared).await;
    let plan = runner.as_ref().ok().map(|runner| Arc::clone(&runner.plan));
    let completed = match runner {
        Ok(runner) => Box::pin(Arc::new(runner).run(reporter.as_mut()))
            .await
            .unwrap_or_else(|error| Some(Completed::with_unusable_state(&job, error))),
        Err(error) => Some(Completed::with_unusable_settings(error)),
    };
    let Some(Completed { finished: Finished { findings, failure, mut end }, route }) = completed else {
        meter.finished(None, None);
        return Ok(());
    };

    let findings = match plan {
        Some(plan) => findings.into_list_with(|text| plan.without_keys(text)),
        None => findings.into_list(),
    };
    end.result.findings = run_messages::findings(&findings, failure.as_ref());
    for finding in &findings {
        tracing::warn!(site = name, "{finding}");
    }

    let broken = findings.first().filter(|finding| finding.severity == Severity::Broken).map(Finding::to_string);
    if job.is_from_file {
        let findings = if end.result.complete { findings } else { explain_incomplete(findings, failure.as_ref()) };
        shared.findings.send_modify(|latest| drop(latest.insert(name.clone(), findings)));
        shared.idle_sites.send_modify(|idle_sites| _ = idle_sites.sites.insert(name.clone()));
    }

    meter.finished(failure.as_ref(), broken.as_deref());
    if let Some(reporter) = reporter {
        report_end(&job, &reporter, end, route).await;
    }
    failure.map_or(Ok(()), Err)
}

/// Sends the end of a run on its route, and sets the outcome of the job.
async fn report_end(job: &Job, reporter: &RunReporter<'_>, mut end: RunEnd, route: ResultRoute) {
    let started_at_ms = reporter.started_at_ms;
    let next_check = job.plan_next_run(reporter, &mut end.result);
    match route {
        ResultRoute::NextPoll => {
            job.outcome.get_or_init(|| Outcome { started_at_ms, unchanged: Some(end.result), next_check });
            return;
        }
        ResultRoute::Queue | ResultRoute::QueueAfterStart => {}
    }

    let lists_all_gone = !end.gone.is_empty();
    if !reporter.end(end, &job.stop).await {
        return;
    }
    job.outcome.get_or_init(|| Outcome { started_at_ms, unchanged: None, next_check });
    if lists_all_gone {
        let folder = job.folder.clone();
        // The queue has confirmed all gone items, so the file of pending removals is emptied. If that fails, a later run
        // repeats their messages, which changes nothing.
        let _ = task::blocking(move || pending_removals::write(&folder, &Vec::new())).await;
    }
}

/// Puts a finding first that says why a run is incomplete, if its other findings are only warnings.
fn explain_incomplete(mut findings: Vec<Finding>, failure: Option<&ScrapeError>) -> Vec<Finding> {
    if findings.iter().all(|finding| finding.severity == Severity::Warning) {
        let mut summary = Findings::default();
        let reason = failure.map_or("not every page could be read".to_owned(), ToString::to_string);
        summary.add(Severity::Cut, format!("the run is incomplete: {reason}"));
        findings.splice(..0, summary.into_list());
    }
    findings
}

impl Completed {
    fn with_unusable_settings(error: ScrapeError) -> Self {
        let mut findings = Findings::default();
        findings.add(Severity::Broken, format!("this scraper cannot use the settings: {error}"));
        Self::failed(findings, error)
    }

    fn with_unusable_state(job: &Job, error: io::Error) -> Self {
        Self::failed(Findings::default(), ScrapeError::State { folder: job.folder.clone(), error })
    }

    fn failed(findings: Findings, error: ScrapeError) -> Self {
        let finished = Finished { findings, failure: Some(error), end: RunEnd::default() };
        Self { finished, route: ResultRoute::Queue }
    }
}

impl SiteRunner {
    async fn new(
        site: Result<Site, String>,
        meter: &Meter,
        job: &Arc<Job>,
        shared: &Arc<Shared>,
    ) -> Result<Self, ScrapeError> {
        let name = job.name.clone();
        let wrong = |reason| ScrapeError::Configuration { site: name.clone(), reason };
        let site = site.map_err(wrong)?;
        let meter = meter.clone();
        let job = Arc::clone(job);
        let shared = Arc::clone(shared);
        let new = move || {
            let plan = SitePlan::compile(&site, shared.reader)?;
            let fetcher = Arc::new(Fetcher::sharing(&shared.hosts, &site, &plan, &shared.tls, Arc::clone(&job.pace))?);
            let limits = CrawlLimits::from_site(&site);
            let folder = job.folder.clone();
            let is_large = journal::size(&folder) > SMALL_JOURNAL_SIZE_MAX;
            Ok(Self { plan: Arc::new(plan), fetcher, limits, folder, is_large, meter, job, shared })
        };
        task::blocking(new).await.map_err(|error| wrong(error.to_string()))?
    }

    /// Returns none if the run was stopped.
    async fn run(self: Arc<Self>, mut reporter: Option<&mut RunReporter<'_>>) -> io::Result<Option<Completed>> {
        let started = StartTime::now();
        let Some(Begun { opened, compared, kind }) = self.begin(reporter.as_deref_mut()).await? else {
            return Ok(None);
        };

        let reporter = reporter.as_deref();
        let started_at_ms = opened.ledger.run_start_ms;
        let previous_start_ms =
            self.job.routine.as_ref().filter(|_| kind != RunKind::Full).map(|it| it.previous_start_ms);
        let times = RunTimes { now_ms: now_ms(), previous_start_ms, wanted_at_ms: self.job.wanted_at_ms };
        let Some(crawled) = Box::pin(self.crawl(opened, times, &self.publisher(reporter), compared.is_some())).await?
        else {
            return Ok(None);
        };

        let runner = Arc::clone(&self);
        let new_picture = crawled.checked.as_ref().and_then(|checked| checked.picture.clone());
        let dropped = Vec::from_iter(crawled.absent.dropped.iter().copied());
        let removals = reporter.map(RunReporter::unconfirmed_removals);
        let (finished, notes) = task::blocking(move || runner.finish(crawled, started, removals)).await??;
        if !finished.is_good() {
            self.fetcher.forget_robots();
        }

        let found = RunYield::new(&finished, reporter.is_some_and(RunReporter::has_published));
        let route = ResultRoute::choose(kind, found);
        let stop = &self.job.stop;
        if route == ResultRoute::QueueAfterStart
            && let Some((baseline, reporter)) = self.baseline().zip(reporter)
        {
            stop.run_until_cancelled(baseline.wait_for_start(reporter)).await;
        }

        if let Some((baseline, compared)) = self.baseline().zip(compared) {
            stop.run_until_cancelled(baseline.hand_over(compared, notes, &dropped, started_at_ms)).await;
            if let Some(source) = new_picture {
                stop.run_until_cancelled(Box::pin(baseline.hand_over_picture(source))).await;
            }
        }
        Ok(Some(Completed { finished, route }))
    }

    /// Returns none if the run compares with its folder.
    fn baseline(&self) -> Option<Baseline<'_>> {
        self.job.comparison.as_ref().map(|comparison| Baseline { runner: self, comparison })
    }

    fn publisher<'a>(&'a self, reporter: Option<&'a RunReporter<'a>>) -> Publisher<'a> {
        let broker = &self.shared.broker;
        let meter = &self.meter;
        let shutdown = &self.job.stop;
        Publisher { broker, reporter, meter, shutdown, is_failing: AtomicBool::new(false) }
    }
}
