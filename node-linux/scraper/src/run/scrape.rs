//! Crawls a site and publishes its news. If known items are missing, it looks a second time: a list may shift while it
//! is read.

use std::{
    io,
    ops::ControlFlow::{Break, Continue},
    sync::{Arc, atomic::AtomicBool},
};

use symphony_protocols::task;
use tokio::sync::mpsc;

use super::{Opened, SiteRunner};
use crate::{
    ScrapeError,
    fetch::{browser::Browser, crawl::Crawl, price_drops::Falls, visit::Tools},
    progress::{
        findings::{Findings, Severity},
        statistics::Statistics,
    },
    publish::items::{Publisher, QUEUE_MAX},
    state::{
        cache_check::Agreement,
        diff::{Sorted, Sorter},
        folder::Ids,
        gone::{self, Absent},
        identity::Whereabouts,
        journal::Journal,
        ledger::Ledger,
        reader_upgrade::Rereading,
        routes::{Past, Routes},
    },
};

/// Pages between crawl and sorter. If they pile up, the crawl waits. Each may have 4 MiB of items.
const HARVESTS_MAX: usize = 2;

/// A crawl whose items are all published.
pub(super) struct Crawled {
    pub(super) sorted: Sorted,
    pub(super) tools: Arc<Tools>,
    pub(super) past: Past,
    pub(super) routes: Routes,
    pub(super) statistics: Statistics,
    pub(super) absent: Absent,
    /// Why the run says nothing about the site: no page could be read, or no known item was found.
    pub(super) failure: Option<ScrapeError>,
}

impl Crawled {
    /// Has the items retired that only another version finds. They have not left the site. Blocks.
    fn with_misread_items_dropped(mut self) -> Self {
        let Sorted { ledger, rereading, .. } = &mut self.sorted;
        let misread = self.absent.gone.extract_if(|id| rereading.has_dropped(*id, ledger, &self.routes));
        self.absent.dropped.extend(misread);
        self
    }
}

/// The parts of a crawl that is ready to start.
struct Prepared {
    sorter: Sorter,
    tools: Arc<Tools>,
    past: Past,
}

impl SiteRunner {
    /// Returns none if the run was stopped. Items that the start pages no longer lead to are gone, unless the run
    /// has a leader that retires them. The ledger `is_compared` if it agrees with the database.
    pub(super) async fn crawl(
        &self,
        opened: Opened,
        publisher: &Publisher<'_>,
        is_compared: bool,
    ) -> io::Result<Option<Crawled>> {
        let Opened { mut journal, ledger, rereading, past } = opened;
        let Prepared { sorter, tools, past } = self.prepare(ledger, rereading, past, is_compared).await?;
        let may_retire = self.job.comparison.is_some();

        let mut crawl = Crawl::new(Arc::clone(&tools), &past, self.limits, &self.meter, &self.job.stop);
        let Some(mut sorter) = self.look(&mut crawl, sorter, publisher, &mut journal).await? else { return Ok(None) };
        let failure = self.judge(&mut crawl, &mut sorter.sorted);
        let mut absent = Absent::default();
        if crawl.statistics.complete && failure.is_none() {
            absent = gone::absent(&sorter.sorted, &past, &crawl.frontier.routes, may_retire);
        }
        // An item is gone only if a second crawl misses it too.
        if !absent.gone.is_empty() {
            let mut again =
                crawl.again(gone::settled_pages(&sorter.sorted, &past, &crawl.frontier.routes, &absent.gone));
            sorter.only = Some(absent.gone.clone());
            let Some(looked) = self.look(&mut again, sorter, publisher, &mut journal).await? else { return Ok(None) };
            sorter = looked;
            let is_complete = again.statistics.complete;
            let routes = again.frontier.into_routes();
            let still = gone::absent(&sorter.sorted, &past, &routes, may_retire).gone;
            absent.gone.retain(|id| is_complete && still.contains(id));
            routes.into_iter().for_each(|(place, route)| _ = crawl.frontier.routes.entry(place).or_insert(route));
        }
        let Crawl { frontier, statistics, findings, .. } = crawl;
        let mut sorted = sorter.sorted;
        sorted.findings.append(findings);
        let crawled = Crawled { sorted, tools, routes: frontier.routes, past, statistics, absent, failure };
        if may_retire && !crawled.absent.gone.is_empty() {
            return task::blocking(move || Some(crawled.with_misread_items_dropped())).await;
        }
        Ok(Some(crawled))
    }

    /// Derives what the crawl needs from the state of the site.
    async fn prepare(
        &self,
        ledger: Ledger,
        rereading: Rereading,
        mut past: Past,
        is_compared: bool,
    ) -> io::Result<Prepared> {
        let agreement = Agreement::new(&ledger, !is_compared && self.has_had_leader().await?);
        let pages = rereading.pages();
        past.learn(&ledger);
        let falls = Some(Falls::new(self.folder.clone(), &ledger));
        let folder = self.folder.clone();
        let plan = Arc::clone(&self.plan);
        let meter = self.meter.clone();
        let prepare = move || {
            if plan.explores() {
                past.find_children(&folder, &ledger)?;
            }
            io::Result::Ok((Sorter::new(&folder, plan, ledger, rereading, meter)?, past))
        };
        let (mut sorter, past) = task::blocking(prepare).await??;
        sorter.is_uncompared = !is_compared && self.around.settings.run_messages;
        let tools = Arc::new(Tools {
            plan: Arc::clone(&self.plan),
            fetcher: Arc::clone(&self.fetcher),
            pages: Some(pages),
            agreement,
            falls,
            browser: self
                .plan
                .has_browser
                .then(|| Browser::new(self.around.settings.browser.as_deref(), &self.fetcher, self.limits.concurrency)),
            sitemap_is_stale: AtomicBool::new(past.sitemap_is_stale),
            room: Arc::clone(&self.job.room),
        });
        Ok(Prepared { sorter, tools, past })
    }

    /// Returns whether a leader has ever answered this scraper, so that others may have had its sites.
    async fn has_had_leader(&self) -> io::Result<bool> {
        let state = self.around.settings.state.clone();
        task::blocking(move || Ids::read(&state).scraper.is_some()).await
    }

    /// Sorts and publishes the items of a crawl. Returns none if the run was stopped.
    async fn look(
        &self,
        crawl: &mut Crawl<'_>,
        mut sorter: Sorter,
        publisher: &Publisher<'_>,
        journal: &mut Journal,
    ) -> io::Result<Option<Sorter>> {
        // Each stage ends when the one before it has ended, or when the one after it has failed.
        let (harvests, mut harvested) = mpsc::channel(HARVESTS_MAX);
        let (queue, queued) = mpsc::channel(QUEUE_MAX);
        let crawling = async {
            let harvests = harvests;
            while let Some(harvest) = crawl.next().await
                && harvests.send(Continue(harvest)).await.is_ok()
            {}
            // Held items are released only at the end of a crawl that was not interrupted.
            if !self.job.stop.is_cancelled() {
                let pages = self
                    .plan
                    .is_automatic()
                    .then(|| Whereabouts::of(&crawl.frontier.routes, crawl.statistics.complete));
                let _ = harvests.send(Break(pages.unwrap_or_default())).await;
            }
        };
        let sorting = task::blocking(move || {
            while let Some(harvest) = harvested.blocking_recv() {
                match harvest {
                    Continue(harvest) => sorter.offer(harvest, &queue)?,
                    Break(pages) => sorter.release(&pages, &queue)?,
                }
            }
            io::Result::Ok(sorter)
        });
        let ((), sorter, settled) = tokio::join!(crawling, sorting, publisher.drain(journal, queued));
        let settled = settled?;
        if self.job.stop.is_cancelled() {
            return Ok(None);
        }
        let mut sorter = sorter??;
        settled.into_iter().for_each(|settled| sorter.sorted.ledger.settle(settled));
        Ok(Some(sorter))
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
}
