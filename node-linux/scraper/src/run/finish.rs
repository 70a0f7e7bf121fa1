//! Ends a run: marks the items that are gone, and writes the state and the report.

use std::{io, sync::atomic::Ordering, time::Instant};

use symphony_model::run::RunResult;
use symphony_protocols::unix_time::now_ms;
use time::OffsetDateTime;

use super::{SiteRunner, scrape::Crawled};
use crate::{
    ScrapeError,
    hash::Hash128,
    progress::{
        findings::{Findings, Severity},
        statistics::Statistics,
    },
    publish::{report::Report, run_messages::RunEnd, upload::Outgoing},
    state::{
        diff::Sorted,
        gone::{self, Unseen},
        handover::Notes,
        journal,
        pending_removals::{self, Untold},
        seen::ItemFile,
    },
};

/// A run that was not interrupted.
pub(super) struct Finished {
    pub(super) findings: Findings,
    pub(super) failure: Option<ScrapeError>,
    pub(super) end: RunEnd,
}

/// When a run has started on this machine.
#[derive(Clone, Copy)]
pub(super) struct StartTime {
    utc: OffsetDateTime,
    monotonic: Instant,
}

impl StartTime {
    pub(super) fn now() -> Self {
        Self { utc: OffsetDateTime::now_utc(), monotonic: Instant::now() }
    }
}

impl SiteRunner {
    /// Adds the items that are newly gone to `untold`, if the run is reported. Blocks.
    pub(super) fn settle(
        &self,
        crawled: Crawled,
        started: StartTime,
        untold: Option<Untold>,
    ) -> io::Result<(Finished, Notes)> {
        let Crawled { mut sorted, tools, past, routes, mut statistics, absent, failure } = crawled;
        let plan = &*self.plan;
        let folder = &self.folder;
        let complete = statistics.complete && failure.is_none();
        let has_cut = !statistics.limits_reached.is_empty();
        let unread =
            if failure.is_none() { gone::unread(&sorted, plan, &past, &routes, &absent, has_cut) } else { Vec::new() };
        let Unseen { unconfirmed: items_unconfirmed, gone } =
            gone::mark(&mut sorted, plan, &absent, complete, now_ms());

        statistics = Statistics {
            complete: complete && items_unconfirmed == 0,
            duration_ms: u64::try_from(started.monotonic.elapsed().as_millis()).unwrap_or(u64::MAX),
            items_gone: absent.gone.len() as u64,
            items_unconfirmed,
            ..with_item_counts(statistics, &sorted)
        };
        statistics.log(&plan.name);

        let Sorted { ledger, seen, rereading, mut findings, .. } = sorted;
        let sitemap_is_stale = tools.sitemap_is_stale.load(Ordering::Relaxed);
        if sitemap_is_stale && !past.sitemap_is_stale {
            let sentence =
                "a page has changed although its `lastmod` has not: from now on, every run asks for every page";
            findings.add(Severity::Warning, sentence);
        }
        let ways = past.write(folder, &routes, &ledger, sitemap_is_stale)?;
        journal::compact(folder, &ledger)?;
        if let Some(mut untold) = untold {
            untold.extend((!absent.gone.is_empty()).then(|| (ledger.run_start_ms, absent.gone.into_iter().collect())));
            pending_removals::write(folder, &untold)?;
        }
        let reader = rereading.finish(&ledger, &seen)?;
        tools.pages.iter().try_for_each(|pages| pages.tidy(|place| routes.contains_key(&place), complete))?;

        let published = seen.ids().filter_map(|id| ledger.published.get(&id));
        let data = Hash128::of_members(["[", "]"], published.map(|published| format!("\"{}\"", published.content)));
        let item_file = seen.finish(&ledger)?;
        let mut reports = Vec::new();
        if failure.is_none() && self.job.is_from_file {
            let report = self.report(started, &statistics, &item_file);
            reports = Outgoing::new(folder).put(&plan.slug, &report, data, ledger.hash())?;
        }
        if !reports.is_empty() {
            self.around.waiting.add(folder.clone());
        }
        let end = RunEnd { result: RunResult { reports, unread, ..statistics.result() }, gone };
        Ok((Finished { findings, failure, end }, Notes::new(plan, &ledger, ways, reader)))
    }

    fn report<'a>(&'a self, started: StartTime, statistics: &'a Statistics, item_file: &'a ItemFile) -> Report<'a> {
        Report {
            site: &self.plan.name,
            started_at: started.utc,
            finished_at: OffsetDateTime::now_utc(),
            statistics,
            summary: &item_file.summary,
            file: &item_file.file,
            items: &item_file.items,
            has_byte_order_mark: self.around.settings.csv_byte_order_mark,
        }
    }
}

/// Adds the figures about the items that were seen to those of the crawl.
fn with_item_counts(crawl: Statistics, sorted: &Sorted) -> Statistics {
    let items = &sorted.statistics;
    let published = sorted.seen.ids().filter_map(|id| sorted.ledger.published.get(&id));
    Statistics {
        items_seen: items.items_seen,
        items_new: items.items_new,
        items_changed: items.items_changed,
        items_unchanged: items.items_unchanged,
        items_repeated: items.items_repeated,
        items_conflicting: items.items_conflicting,
        items_refused: published.filter(|published| published.refused.is_some()).count() as u64,
        ..crawl
    }
}
