//! One run over one site.

use std::{
    io,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicI64, Ordering},
    },
    time::{Duration, Instant},
};

use symphony_config::{Scraper, Site};
use symphony_model::run::RunResult;
use symphony_protocols::{broker::Broker, task, tls::Tls, unix_time::now_ms};
use time::OffsetDateTime;
use tokio::sync::{Notify, mpsc, watch};
use tokio_util::sync::CancellationToken;

use crate::{
    LatestFindings, ScrapeError,
    deliver::{
        again::SiteFolder,
        publish::{Publisher, QUEUE_MAX},
        report::Report,
        runs::{self, RunEnd, RunReporter},
        upload::Outgoing,
    },
    fetch::{
        client::Fetcher,
        crawl::{Crawl, CrawlLimits},
        visit::Tools,
    },
    hash::Hash128,
    plan::SitePlan,
    progress::{
        Meter, Progress,
        findings::{Finding, Findings, Severity},
        statistics::Statistics,
    },
    remember::{
        gone::{self, Unseen},
        journal::{self, Journal},
        ledger::Ledger,
        pages::Pages,
        routes::{Past, Routes},
        run_start,
        sort::{Sorted, Sorter},
    },
};

/// Pages between crawl and sorter. If they pile up, the crawl waits.
const HARVESTS_MAX: usize = 8;

/// A site, and what its runs need.
pub(crate) struct SiteRunner {
    plan: Arc<SitePlan>,
    fetcher: Arc<Fetcher>,
    limits: CrawlLimits,
    folder: PathBuf,
    meter: Meter,
    /// Whether a run has ended, and no other has begun.
    is_resting: watch::Sender<bool>,
    /// When the latest run started, for runs that cannot use the state folder.
    started_at_ms: AtomicI64,
    around: Arc<Surroundings>,
}

/// Shared by all sites.
pub(crate) struct Surroundings {
    pub(crate) settings: Scraper,
    pub(crate) tls: Tls,
    pub(crate) broker: Arc<dyn Broker>,
    pub(crate) progress: Arc<watch::Sender<Progress>>,
    pub(crate) findings: watch::Sender<LatestFindings>,
    pub(crate) arrived: Arc<Notify>,
    pub(crate) shutdown: CancellationToken,
}

/// A crawl whose items are all published.
struct Crawled {
    sorted: Sorted,
    tools: Arc<Tools>,
    past: Past,
    routes: Routes,
    statistics: Statistics,
    /// Why the run says nothing about the site: no page could be read, or no known item was found.
    failure: Option<ScrapeError>,
}

/// The state of a site at the start of a run.
struct Opened {
    journal: Journal,
    ledger: Ledger,
    pages: Pages,
}

/// A run that was not interrupted.
struct Finished {
    findings: Findings,
    failure: Option<ScrapeError>,
    end: RunEnd,
}

impl SiteRunner {
    /// # Errors
    /// [`ScrapeError::Configuration`].
    pub(crate) fn new(site: &Site, around: &Arc<Surroundings>) -> Result<Self, ScrapeError> {
        let plan = SitePlan::compile(site)?;
        Ok(Self {
            fetcher: Arc::new(Fetcher::new(site, &plan, &around.tls)?),
            limits: CrawlLimits::of(site),
            folder: around.settings.state.join(&plan.slug),
            meter: Meter::new(&site.name, Arc::clone(&around.progress)),
            is_resting: watch::Sender::default(),
            started_at_ms: AtomicI64::new(0),
            around: Arc::clone(around),
            plan: Arc::new(plan),
        })
    }

    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    pub(crate) fn site_folder(&self) -> SiteFolder {
        SiteFolder { name: self.plan.name.clone(), path: self.folder.clone() }
    }

    /// Waits for the end of the current run, or of the first. The next may have begun when this returns.
    pub(crate) async fn rested(&self) {
        let mut is_resting = self.is_resting.subscribe();
        if !*is_resting.borrow_and_update() {
            // `self` keeps the channel open.
            let _ = is_resting.changed().await;
        }
    }

    /// Scrapes the site once. The next run is due after `every`.
    pub(crate) async fn run(&self, every: Option<Duration>) -> Result<(), ScrapeError> {
        self.meter.started();
        self.is_resting.send_if_modified(std::mem::take);
        let Surroundings { settings, broker, shutdown, .. } = &*self.around;
        let started = (OffsetDateTime::now_utc(), Instant::now());
        let earliest_ms = now_ms().max(self.started_at_ms.load(Ordering::Relaxed).saturating_add(1));
        let opened = self.open(earliest_ms).await;
        let started_at_ms = opened.as_ref().map_or(earliest_ms, |opened| opened.ledger.run_start_ms);
        self.started_at_ms.store(started_at_ms, Ordering::Relaxed);
        let reporter = settings.run_messages.then(|| RunReporter::new(&**broker, &self.plan.name, started_at_ms));
        let (findings, result, mut end) = match self.run_metered(opened, started, reporter.as_ref()).await {
            Ok(Some(Finished { findings, failure, end })) => {
                (findings.into_list(), failure.map_or(Ok(()), Err), Some(end))
            }
            Ok(None) => (Vec::new(), Ok(()), None),
            Err(error) => {
                (Vec::new(), Err(ScrapeError::State { folder: self.folder.clone(), error }), Some(RunEnd::default()))
            }
        };
        if let Some(end) = &mut end {
            end.result.findings = runs::findings(&findings, result.as_ref().err());
        }
        for finding in &findings {
            tracing::warn!(site = self.plan.name, "{finding}");
        }
        let broken = findings.first().filter(|finding| finding.severity == Severity::Broken).map(Finding::to_string);
        self.around.findings.send_modify(|latest| drop(latest.insert(self.plan.name.clone(), findings)));
        self.meter.finished(result.as_ref().err(), broken.as_deref());
        // An interrupted run has not written its items.
        if !shutdown.is_cancelled() {
            self.is_resting.send_replace(true);
        }
        if let Some((reporter, end)) = reporter.zip(end) {
            reporter.end(end, every, shutdown).await;
        }
        result
    }

    /// Reads the state of the site, and notes the start of a run at `earliest_ms` or later.
    async fn open(&self, earliest_ms: i64) -> io::Result<Opened> {
        let (folder, fingerprint) = (self.folder.clone(), self.plan.fingerprint);
        task::blocking(move || {
            std::fs::create_dir_all(&folder)?;
            // The journal comes first, because it refuses a folder of a later format.
            let (journal, mut ledger) = Journal::open(&folder)?;
            ledger.run_start_ms = run_start::advance(&folder, &ledger, earliest_ms)?;
            Ok(Opened { journal, ledger, pages: Pages::open(&folder.join("pages"), fingerprint)? })
        })
        .await?
    }

    /// Returns none after a shutdown.
    async fn run_metered(
        &self,
        opened: io::Result<Opened>,
        started: (OffsetDateTime, Instant),
        reporter: Option<&RunReporter<'_>>,
    ) -> io::Result<Option<Finished>> {
        let opened = opened?;
        if let Some(reporter) = reporter {
            reporter.try_start(&self.around.shutdown).await;
        }
        let Some(crawled) = self.crawl(opened, reporter).await? else { return Ok(None) };
        let (folder, around) = (self.folder.clone(), Arc::clone(&self.around));
        task::blocking(move || crawled.settle(&folder, started, &around)).await?.map(Some)
    }

    /// Crawls the site, and publishes its news. Returns none after a shutdown.
    async fn crawl(&self, opened: Opened, reporter: Option<&RunReporter<'_>>) -> io::Result<Option<Crawled>> {
        let Surroundings { broker, shutdown, .. } = &*self.around;
        let publisher = Publisher { broker, reporter, meter: &self.meter, shutdown, away: AtomicBool::new(false) };
        let Opened { mut journal, mut ledger, pages } = opened;
        if !self.send_pending(&publisher, &mut journal, &mut ledger).await? {
            return Ok(None);
        }
        let (folder, plan, meter) = (self.folder.clone(), Arc::clone(&self.plan), self.meter.clone());
        let prepare =
            move || io::Result::Ok((Past::read(&folder, &ledger)?, Sorter::new(&folder, plan, ledger, meter)?));
        let (past, mut sorter) = task::blocking(prepare).await??;
        let tools = Arc::new(Tools {
            plan: Arc::clone(&self.plan),
            fetcher: Arc::clone(&self.fetcher),
            pages: Some(pages),
            sitemap_is_stale: AtomicBool::new(past.sitemap_is_stale),
        });

        // Each stage ends when the one before it has ended, or when the one after it has failed.
        let mut crawl = Crawl::new(Arc::clone(&tools), &past, self.limits, &self.meter, shutdown);
        let (harvests, mut harvested) = mpsc::channel(HARVESTS_MAX);
        let (queue, queued) = mpsc::channel(QUEUE_MAX);
        let crawling = async {
            let harvests = harvests;
            while let Some(harvest) = crawl.next().await
                && harvests.send(Some(harvest)).await.is_ok()
            {}
            // Held items are released only at the end of a crawl that was not interrupted.
            if !shutdown.is_cancelled() {
                let _ = harvests.send(None).await;
            }
        };
        let sorting = task::blocking(move || {
            while let Some(harvest) = harvested.blocking_recv() {
                match harvest {
                    Some(harvest) => sorter.offer(harvest, &queue)?,
                    None => sorter.release(&queue)?,
                }
            }
            io::Result::Ok(sorter.sorted)
        });
        let ((), sorted, settled) = tokio::join!(crawling, sorting, publisher.drain(&mut journal, queued));
        let settled = settled?;
        if shutdown.is_cancelled() {
            return Ok(None);
        }
        let mut sorted = sorted??;
        settled.into_iter().for_each(|settled| sorted.ledger.settle(settled));

        let failure = self.judge(&mut crawl, &mut sorted);
        let Crawl { frontier, statistics, findings, .. } = crawl;
        sorted.findings.append(findings);
        Ok(Some(Crawled { sorted, tools, routes: frontier.routes, past, statistics, failure }))
    }

    /// Adds the findings about the whole crawl. Returns why it says nothing about the site, if that is so.
    fn judge(&self, crawl: &mut Crawl<'_>, sorted: &mut Sorted) -> Option<ScrapeError> {
        let site = self.plan.name.clone();
        if let Some(reason) = crawl.failure() {
            sorted.findings.add(Severity::Broken, format!("nothing could be fetched: {reason}"));
            crawl.findings = Findings::default();
            return Some(ScrapeError::Unreachable { site, reason });
        }
        if sorted.statistics.items_seen > 0 {
            crawl.idle_settings().into_iter().for_each(|sentence| sorted.findings.add(Severity::Warning, sentence));
            return None;
        }
        sorted.findings.add(Severity::Broken, crawl.no_items());
        let known = sorted.ledger.present().count();
        (known > 0).then(|| ScrapeError::NoItems { site, known, folder: self.folder.clone() })
    }

    /// Publishes items that an earlier run did not see confirmed. Returns false if the shutdown came first.
    async fn send_pending(
        &self,
        publisher: &Publisher<'_>,
        journal: &mut Journal,
        ledger: &mut Ledger,
    ) -> io::Result<bool> {
        let pending: Vec<_> = ledger.pending.values().cloned().collect();
        self.meter.waiting(pending.len());
        for batch in pending.chunks(QUEUE_MAX) {
            tracing::info!(site = self.plan.name, items = batch.len(), "sending what an earlier run left over");
            let mut settled = Vec::new();
            if !publisher.publish(journal, batch, &mut settled).await? {
                return Ok(false);
            }
            settled.into_iter().for_each(|settled| ledger.settle(settled));
        }
        Ok(true)
    }
}

impl Crawled {
    /// Marks the items that are gone, and writes the state and the report. Blocks.
    fn settle(
        self,
        folder: &Path,
        (started_at, clock): (OffsetDateTime, Instant),
        around: &Surroundings,
    ) -> io::Result<Finished> {
        let Self { mut sorted, tools, past, routes, mut statistics, failure } = self;
        let (plan, complete) = (&*tools.plan, statistics.complete && failure.is_none());
        let Unseen { newly_gone: items_gone, unconfirmed: items_unconfirmed, gone } =
            gone::mark(&mut sorted, plan, (&past, &routes), complete, now_ms());
        let Sorted { ledger, seen, mut findings, statistics: items, .. } = sorted;
        let published = || seen.ids().filter_map(|id| ledger.published.get(&id));
        statistics = Statistics {
            complete: complete && items_unconfirmed == 0,
            duration_ms: u64::try_from(clock.elapsed().as_millis()).unwrap_or(u64::MAX),
            items_seen: items.items_seen,
            items_new: items.items_new,
            items_changed: items.items_changed,
            items_unchanged: items.items_unchanged,
            items_repeated: items.items_repeated,
            items_conflicting: items.items_conflicting,
            items_refused: published().filter(|published| published.refused.is_some()).count() as u64,
            items_gone,
            items_unconfirmed,
            ..statistics
        };
        statistics.log(&plan.name);

        let sitemap_is_stale = tools.sitemap_is_stale.load(Ordering::Relaxed);
        if sitemap_is_stale && !past.sitemap_is_stale {
            let sentence =
                "a page has changed although its `lastmod` has not: from now on, every run asks for every page";
            findings.add(Severity::Warning, sentence);
        }
        past.write(folder, &routes, &ledger, sitemap_is_stale)?;
        journal::compact(folder, &ledger)?;
        tools.pages.iter().try_for_each(|pages| pages.tidy(|place| routes.contains_key(&place), complete))?;

        let data = Hash128::of_members(["[", "]"], published().map(|published| format!("\"{}\"", published.content)));
        let (file, items, summary) = seen.finish(&ledger)?;
        let (site, finished_at) = (&plan.name, OffsetDateTime::now_utc());
        let report = Report {
            site,
            started_at,
            finished_at,
            statistics: &statistics,
            summary: &summary,
            file: &file,
            items: &items,
            has_byte_order_mark: around.settings.csv_byte_order_mark,
        };
        let reports = match failure {
            None => Outgoing::new(folder).put(&plan.slug, &report, data, ledger.hash())?,
            Some(_) => Vec::new(),
        };
        if !reports.is_empty() {
            around.arrived.notify_one();
        }
        Ok(Finished { findings, failure, end: RunEnd { result: RunResult { reports, ..statistics.result() }, gone } })
    }
}
