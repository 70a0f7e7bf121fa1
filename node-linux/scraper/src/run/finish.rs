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
    },
};

/// A run that was not interrupted.
pub(super) struct Finished {
    pub(super) findings: Findings,
    pub(super) failure: Option<ScrapeError>,
    pub(super) end: RunEnd,
}

impl SiteRunner {
    /// Adds the items that are newly gone to `untold`, if the run is reported. Blocks.
    pub(super) fn settle(
        &self,
        Crawled { mut sorted, tools, past, routes, mut statistics, absent, failure }: Crawled,
        (started_at, clock): (OffsetDateTime, Instant),
        untold: Option<Untold>,
    ) -> io::Result<(Finished, Notes)> {
        let (plan, folder, complete) = (&*self.plan, &self.folder, statistics.complete && failure.is_none());
        let has_cut = !statistics.limits_reached.is_empty();
        let unread = if failure.is_none() {
            gone::unread(&sorted, (plan, &past, &routes), &absent, has_cut)
        } else {
            Vec::new()
        };
        let Unseen { unconfirmed: items_unconfirmed, gone } =
            gone::mark(&mut sorted, plan, &absent, complete, now_ms());
        let Sorted { ledger, seen, rereading, mut findings, statistics: items, .. } = sorted;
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
            items_gone: absent.gone.len() as u64,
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
        let ways = past.write(folder, &routes, &ledger, sitemap_is_stale)?;
        journal::compact(folder, &ledger)?;
        if let Some(mut untold) = untold {
            untold.extend((!absent.gone.is_empty()).then(|| (ledger.run_start_ms, absent.gone.into_iter().collect())));
            pending_removals::write(folder, &untold)?;
        }
        let reader = rereading.finish(&ledger, &seen)?;
        tools.pages.iter().try_for_each(|pages| pages.tidy(|place| routes.contains_key(&place), complete))?;

        let data = Hash128::of_members(["[", "]"], published().map(|published| format!("\"{}\"", published.content)));
        let (file, items, summary) = seen.finish(&ledger)?;
        let mut reports = Vec::new();
        if failure.is_none() && self.job.is_from_file {
            let report = Report {
                site: &plan.name,
                started_at,
                finished_at: OffsetDateTime::now_utc(),
                statistics: &statistics,
                summary: &summary,
                file: &file,
                items: &items,
                has_byte_order_mark: self.around.settings.csv_byte_order_mark,
            };
            reports = Outgoing::new(folder).put(&plan.slug, &report, data, ledger.hash())?;
        }
        if !reports.is_empty() {
            self.around.waiting.add(folder.clone());
        }
        let end = RunEnd { result: RunResult { reports, unread, ..statistics.result() }, gone };
        Ok((Finished { findings, failure, end }, Notes::new(plan, &ledger, ways, reader)))
    }
}
