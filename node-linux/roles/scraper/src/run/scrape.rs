//! Crawls a site, and publishes its new and changed items. If known items are missing, a second crawl checks them,
//! because a list may shift while it is read, and a page may be missing for a moment.

use std::{
    io,
    ops::ControlFlow::{Break, Continue},
    sync::Arc,
};

use symphony_adapters::{task, unix_time::now_ms};
use symphony_model::run::UnreadPage;
use tokio::sync::mpsc;

use super::{SiteRunner, begin::Opened};
use crate::{
    ScrapeError,
    fetch::{
        browser::Browser,
        crawl::Crawl,
        freshness::{Freshness, RunTimes},
        steep_falls::SteepFalls,
        visit::VisitContext,
    },
    hash::Hash128,
    page_reader::{Checked, CrawlCheck, CrawlEnd},
    progress::{
        findings::{Findings, Severity},
        statistics::Statistics,
    },
    publish::items::{BATCH_LEN_MAX, Publisher},
    state::{
        backlog::Backlog,
        cache_check::CacheCheck,
        diff::{Differ, RunDiff},
        folder::Ids,
        gone::{self, Absent},
        identity::PageStates,
        journal::Journal,
        known_pages::{Addresses, KnownPages},
        ledger::Ledger,
        reader_upgrade::ReaderUpgrade,
        routes::{RouteHistory, Routes},
    },
};

/// Pages between the crawl and the comparison. If they pile up, the crawl waits. Each may have 4 MiB of items.
const PAGES_QUEUED_MAX: usize = 2;

/// A crawl whose items are all published.
pub(super) struct Crawled {
    pub(super) diff: RunDiff,
    pub(super) context: Arc<VisitContext>,
    pub(super) history: RouteHistory,
    pub(super) routes: Routes,
    pub(super) statistics: Statistics,
    pub(super) absent: Absent,
    /// Why the run says nothing about the site: no page could be read, or no known item was found.
    pub(super) failure: Option<ScrapeError>,
    pub(super) unread_pages: Vec<UnreadPage>,
    /// Whether the crawl has reason to think that it has seen only a part of the site.
    pub(super) is_partial: bool,
    /// None unless a limit has cut the crawl of a shop.
    pub(super) backlog: Option<Backlog>,
    /// None unless the application has checked the crawl.
    pub(super) checked: Option<Checked>,
}

impl Crawled {
    /// Moves the items that only another version of the reader finds from `gone` to `dropped`. They have not left the site.
    /// Blocks.
    fn with_misread_items_dropped(mut self) -> Self {
        let RunDiff { ledger, upgrade, .. } = &mut self.diff;
        let misread = self.absent.gone.extract_if(|id| upgrade.has_dropped(*id, ledger, &self.routes));
        self.absent.dropped.extend(misread);
        self
    }
}

/// The parts of a crawl that is ready to start.
struct Prepared {
    differ: Differ,
    context: Arc<VisitContext>,
    history: RouteHistory,
}

impl SiteRunner {
    /// Crawls the site. Returns none if the run was stopped. Items that the start pages no longer lead to are gone,
    /// unless the run has a leader that retires them. The ledger `is_compared` if it agrees with the database.
    pub(super) async fn crawl(
        &self,
        opened: Opened,
        times: RunTimes,
        publisher: &Publisher<'_>,
        is_compared: bool,
    ) -> io::Result<Option<Crawled>> {
        let Opened { mut journal, ledger, upgrade, history, addresses, backlog, .. } = opened;
        let Prepared { differ, context, history } =
            self.prepare(ledger, upgrade, history, addresses, times, is_compared).await?;
        let may_retire = self.job.comparison.is_some();

        let mut crawl = Crawl::new(Arc::clone(&context), &history, self.limits, &self.meter, &self.job.stop);
        crawl.resume(backlog);
        let mut check = self.begin_check();
        let Some(mut differ) = self.crawl_and_publish(&mut crawl, &mut check, differ, publisher, &mut journal).await?
        else {
            return Ok(None);
        };
        let checked = check.map(|check| check.finish(crawl_end(&crawl, &differ.diff)));
        crawl.judge_coverage();
        let failure = self.check_crawl(&mut crawl, &mut differ.diff);
        let mut absent = Absent::default();
        if failure.is_none() {
            absent = gone::absent(&differ.diff, &crawl.evidence(), may_retire);
        }

        // An item is gone only if a second crawl misses it too.
        if !absent.gone.is_empty() {
            let mut second_pass = if self.plan.explores() {
                let published = |id: &Hash128| differ.diff.ledger.published.get(id);
                crawl.recheck(&absent.gone.iter().filter_map(|id| history.known.page_of(*id, published(id)?)).collect())
            } else {
                crawl.second_pass(gone::skippable_pages(&differ.diff, &history, &crawl.frontier.routes, &absent.gone))
            };
            differ.only = Some(absent.gone.clone());
            let mut second_check = self.begin_check();
            let Some(updated) =
                self.crawl_and_publish(&mut second_pass, &mut second_check, differ, publisher, &mut journal).await?
            else {
                return Ok(None);
            };
            differ = updated;
            second_pass.frontier.add_skipped();
            let still = gone::absent(&differ.diff, &second_pass.evidence(), may_retire).gone;
            absent.gone.retain(|id| still.contains(id));
            let routes = second_pass.frontier.routes;
            routes.into_iter().for_each(|(page_id, route)| _ = crawl.frontier.routes.entry(page_id).or_insert(route));
        }

        let backlog = crawl.take_backlog();
        let Crawl { frontier, statistics, findings, unread_pages, is_partial, .. } = crawl;
        let mut diff = differ.diff;
        diff.findings.append(findings);
        let crawled = Crawled {
            diff,
            context,
            routes: frontier.routes,
            history,
            statistics,
            absent,
            failure,
            unread_pages,
            is_partial,
            backlog,
            checked,
        };
        if may_retire && !crawled.absent.gone.is_empty() {
            return task::blocking(move || Some(crawled.with_misread_items_dropped())).await;
        }
        Ok(Some(crawled))
    }

    /// Derives what the crawl needs from the state of the site.
    async fn prepare(
        &self,
        ledger: Ledger,
        upgrade: ReaderUpgrade,
        mut history: RouteHistory,
        addresses: Addresses,
        times: RunTimes,
        is_compared: bool,
    ) -> io::Result<Prepared> {
        let cache_check = CacheCheck::new(&ledger, !is_compared && self.has_had_leader().await?);
        let cache = upgrade.cache();
        let has_former_cache = upgrade.has_former_cache();
        history.learn(&ledger);
        history.distrust.validators |= self.plan.start.iter().any(|url| self.shared.hosts.has_stale_validators(url));
        let steep_falls = Some(SteepFalls::new(self.folder.clone(), &ledger));

        let folder = self.folder.clone();
        let plan = Arc::clone(&self.plan);
        let meter = self.meter.clone();
        let prepare = move || {
            history.known = KnownPages::new(&plan, &history, &ledger, addresses);
            (Differ::new(&folder, plan, ledger, upgrade, meter), history)
        };
        let (mut differ, history) = task::blocking(prepare).await?;
        differ.is_uncompared = !is_compared && self.shared.settings.run_messages;
        differ.is_correction = self.job.expected.as_ref().is_some_and(|expected| expected.is_correction);

        let context = Arc::new(VisitContext {
            plan: Arc::clone(&self.plan),
            fetcher: Arc::clone(&self.fetcher),
            cache: Some(cache),
            cache_check,
            has_former_cache,
            avoids_cache_writes: self.job.routine.is_some(),
            steep_falls,
            browser: self
                .plan
                .has_browser
                .then(|| Browser::new(self.shared.settings.browser.as_deref(), &self.fetcher, self.limits.concurrency)),
            freshness: Freshness::new(times, history.distrust),
            budget: Arc::clone(&self.job.budget),
        });
        Ok(Prepared { differ, context, history })
    }

    /// Returns the application's check of a crawl, if the grant says what the run should find.
    fn begin_check(&self) -> Option<Box<dyn CrawlCheck>> {
        self.plan.reader.check(self.job.expected.as_ref()?)
    }

    /// Returns whether a leader has ever answered this scraper, so that others may have had its sites.
    async fn has_had_leader(&self) -> io::Result<bool> {
        let state = self.shared.settings.state.clone();
        task::blocking(move || Ids::read(&state).scraper.is_some()).await
    }

    /// Compares and publishes the items of a crawl. Returns none if the run was stopped.
    async fn crawl_and_publish(
        &self,
        crawl: &mut Crawl<'_>,
        check: &mut Option<Box<dyn CrawlCheck>>,
        mut differ: Differ,
        publisher: &Publisher<'_>,
        journal: &mut Journal,
    ) -> io::Result<Option<Differ>> {
        // Each stage ends when the one before it has ended, or when the one after it has failed.
        let (sender, mut receiver) = mpsc::channel(PAGES_QUEUED_MAX);
        let (to_publisher, from_differ) = mpsc::channel(BATCH_LEN_MAX);
        let crawling = async {
            // Moves the sender into this block, so that the channel closes when the crawl ends.
            let sender = sender;
            while let Some(page_items) = crawl.next().await {
                let is_admitted = check.as_mut().is_none_or(|check| check.admits(&page_items.plain_items()));
                if is_admitted && sender.send(Continue(page_items)).await.is_err() {
                    break;
                }
            }
            // Postponed items are compared only at the end of a crawl that was not interrupted.
            if !self.job.stop.is_cancelled() {
                let pages = self
                    .plan
                    .is_automatic()
                    .then(|| PageStates::from_routes(&crawl.frontier.routes, crawl.statistics.complete));
                let _ = sender.send(Break(pages.unwrap_or_default())).await;
            }
        };
        let diffing = task::blocking(move || {
            while let Some(message) = receiver.blocking_recv() {
                match message {
                    Continue(page_items) => differ.compare_page(page_items, &to_publisher)?,
                    Break(pages) => differ.compare_postponed(&pages, &to_publisher)?,
                }
            }
            io::Result::Ok(differ)
        });

        let ((), differ, confirmations) = tokio::join!(crawling, diffing, publisher.drain(journal, from_differ));
        let confirmations = confirmations?;
        if self.job.stop.is_cancelled() {
            return Ok(None);
        }
        let mut differ = differ??;
        for confirmation in confirmations {
            differ.diff.ledger.confirm(confirmation);
        }
        Ok(Some(differ))
    }

    /// Adds the findings about the whole crawl. Returns why it says nothing about the site, if that is so.
    fn check_crawl(&self, crawl: &mut Crawl<'_>, diff: &mut RunDiff) -> Option<ScrapeError> {
        let site = self.plan.name.clone();
        if let Some(reason) = crawl.failure() {
            diff.findings.add(Severity::Broken, format!("nothing could be fetched: {reason}"));
            crawl.findings = Findings::default();
            return Some(ScrapeError::Unreachable { site, reason });
        }
        if diff.statistics.items_seen > 0 {
            crawl.unmatched_settings().into_iter().for_each(|sentence| diff.findings.add(Severity::Warning, sentence));
            return None;
        }
        diff.findings.add(Severity::Broken, crawl.no_items());
        let known = diff.ledger.present().count();
        (known > 0).then(|| ScrapeError::NoItems { site, known, folder: self.folder.clone() })
    }
}

fn crawl_end(crawl: &Crawl<'_>, diff: &RunDiff) -> CrawlEnd {
    CrawlEnd {
        no_item: (diff.statistics.items_seen == 0).then(|| crawl.why_no_item()),
        is_broken: diff.findings.is_broken(),
        named_variant: diff.named_variant.map(|id| id.to_string()),
        at_ms: now_ms(),
    }
}
