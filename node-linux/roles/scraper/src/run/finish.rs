//! Ends a run: marks the items that are gone, and writes the state and the report.

use std::{io, time::Instant};

use symphony_adapters::unix_time::now_ms;
use symphony_model::run::RunResult;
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
        absence::Evidence,
        backlog::Backlog,
        diff::RunDiff,
        gone::{self, Unseen},
        handover::Notes,
        journal,
        pending_removals::{self, PendingRemovals},
        routes::Distrust,
        seen::ItemFile,
        seen_time,
    },
};

/// A run that was not interrupted.
pub(super) struct Finished {
    pub(super) findings: Findings,
    pub(super) failure: Option<ScrapeError>,
    pub(super) end: RunEnd,
}

impl Finished {
    /// Returns whether neither the result nor a finding shows a fault.
    pub(super) fn is_good(&self) -> bool {
        self.end.result.is_good() && !self.findings.is_broken()
    }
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
    /// Writes the results of a crawl. Adds the newly gone items to `removals`, if the run is reported. Blocks.
    pub(super) fn finish(
        &self,
        crawled: Crawled,
        started: StartTime,
        removals: Option<PendingRemovals>,
    ) -> io::Result<(Finished, Notes)> {
        let Crawled {
            mut diff, context, history, routes, mut statistics, absent, failure, unread_pages, checked, ..
        } = crawled;
        let plan = &*self.plan;
        let folder = &self.folder;
        let complete = statistics.complete && failure.is_none();
        let has_cut = !statistics.limits_reached.is_empty();
        let evidence = Evidence { plan, history: &history, routes: &routes, is_complete: complete, has_cut };
        let unread = if failure.is_none() { gone::unread(&diff, &evidence, &absent) } else { Vec::new() };
        let seen_at_ms = seen_time::rounded(&diff.ledger, |id| diff.seen.values(id).is_some(), now_ms());
        let Unseen { unconfirmed: items_unconfirmed, mut gone } =
            gone::mark(&mut diff, plan, &absent, complete, seen_at_ms);

        statistics = Statistics {
            complete: complete && items_unconfirmed == 0 && !crawled.is_partial,
            duration_ms: u64::try_from(started.monotonic.elapsed().as_millis()).unwrap_or(u64::MAX),
            items_gone: absent.gone.len() as u64,
            items_unconfirmed,
            ..with_item_counts(statistics, &diff)
        };
        statistics.log(&plan.name);

        let RunDiff { ledger, seen, upgrade, mut findings, .. } = diff;
        let distrust = context.freshness.distrust();
        self.report_distrust(history.distrust, distrust, &mut findings);

        match crawled.backlog {
            Some(backlog) => backlog.write(folder, plan)?,
            None if plan.explores() && failure.is_none() => Backlog::remove(folder)?,
            None => {}
        }
        let stored_routes = history.write(folder, &routes, &ledger, distrust)?;
        let has_new_journal = journal::compact(folder, &ledger)?;
        if let Some(mut removals) = removals {
            if !complete && !gone.is_empty() {
                // Once the queue has confirmed a result with gone items, `report_end` drops all pending removals. An
                // incomplete run lists only the items that it has found gone itself, so add the pending ones that are still
                // gone.
                let is_gone = |id: &&Hash128| ledger.published.get(id).is_some_and(|published| published.gone);
                gone.extend(removals.iter().flat_map(|(_, ids)| ids).filter(is_gone));
            }
            removals
                .extend((!absent.gone.is_empty()).then(|| (ledger.run_start_ms, absent.gone.into_iter().collect())));
            pending_removals::write(folder, &removals)?;
        }

        let has_seen_all = statistics.complete && statistics.pages_missing == 0;
        let reader = upgrade.finish(&ledger, &seen, has_seen_all)?;
        context.cache.iter().try_for_each(|cache| cache.tidy(|page_id| routes.contains_key(&page_id), complete))?;

        let mut reports = Vec::new();
        if failure.is_none() && self.job.writes_reports {
            let published = seen.ids().filter_map(|id| ledger.published.get(&id));
            let data = Hash128::from_members(["[", "]"], published.map(|it| format!("\"{}\"", it.content)));
            let item_file = seen.finish(&ledger)?;
            let report = self.report(started, &statistics, &item_file);
            let outgoing = Outgoing::new(folder);
            // A site from the API moves between scrapers. Its items may have changed back to those of this one's last report.
            if !self.job.is_from_file && statistics.result().changes() > 0 {
                outgoing.forget_last_data()?;
            }
            reports = outgoing.put(&plan.slug, &report, data, ledger.hash())?;
        } else if has_new_journal || !seen.are_stored(&ledger)? {
            seen.finish(&ledger)?;
        }

        if !reports.is_empty() {
            self.shared.waiting.add(folder.clone());
        }
        let check = checked.map(|checked| checked.result);
        let end = RunEnd { result: RunResult { reports, unread, unread_pages, check, ..statistics.result() }, gone };
        Ok((Finished { findings, failure, end }, Notes::new(plan, &ledger, stored_routes, reader)))
    }

    /// Warns of what this run is the first to find stale, and tells the other sites of the shop.
    fn report_distrust(&self, before: Distrust, now: Distrust, findings: &mut Findings) {
        if now.sitemap && !before.sitemap {
            let sentence =
                "a page has changed although its `lastmod` has not: from now on, every run asks for every page";
            findings.add(Severity::Warning, sentence);
        }
        if now.validators && !before.validators {
            let sentence = "a page has changed although its `ETag` or `Last-Modified` has not: from now on, every page \
                            is fetched in full";
            findings.add(Severity::Warning, sentence);
        }
        if now.validators {
            self.plan.start.iter().for_each(|url| self.shared.hosts.note_stale_validators(url));
        }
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
            has_byte_order_mark: self.shared.settings.csv_byte_order_mark,
        }
    }
}

/// Adds the figures about the items that were seen to those of the crawl.
fn with_item_counts(crawl: Statistics, diff: &RunDiff) -> Statistics {
    let items = &diff.statistics;
    let published = diff.seen.ids().filter_map(|id| diff.ledger.published.get(&id));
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
