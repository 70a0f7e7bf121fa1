//! Visits the pages of a site, each at most once.

mod explore;
mod outcomes;

use std::{collections::BTreeSet, sync::Arc};

use symphony_config::Site;
use tokio::task::{JoinError, JoinSet};
use tokio_util::sync::CancellationToken;
use url::Url;

use self::explore::Exploration;
use super::{
    frontier::{Frontier, Stop, Way},
    robots::gate::Gate,
    visit::{Errand, Tools, Visit, visit},
};
use crate::{
    memory::SMALL_ITEMS_MAX,
    plan::{Mode, SitePlan, UrlPattern},
    progress::{
        Meter,
        findings::{Findings, Severity},
        statistics::Statistics,
    },
    state::{
        page_items::Harvest,
        routes::{Past, Routes},
    },
};

/// Most concurrent requests, regardless of the configuration.
const CONCURRENCY_MAX: usize = 64;

/// Limits of one run.
#[derive(Clone, Copy)]
pub(crate) struct CrawlLimits {
    pub(crate) pages_max: usize,
    pub(crate) items_max: usize,
    pub(crate) concurrency: usize,
}

impl CrawlLimits {
    pub(crate) fn of(site: &Site) -> Self {
        Self { pages_max: site.pages_max, items_max: site.items_max, concurrency: site.concurrency }
    }
}

/// A running crawl. Dropping it cancels its requests.
pub(crate) struct Crawl<'a> {
    tools: Arc<Tools>,
    past: &'a Past,
    limits: CrawlLimits,
    meter: &'a Meter,
    shutdown: &'a CancellationToken,
    gate: Gate,
    exploration: Exploration,
    visiting: JoinSet<Visit>,
    /// Visits so far, without those that follow a redirect.
    pages_started: usize,
    /// Visits after which a preview ends.
    pages_wanted: usize,
    items_taken: usize,
    /// Bytes of the accepted items.
    items_size: usize,
    /// Whether a limit or a pause forbids more requests.
    is_cut: bool,
    uses_cache: bool,
    start_failure: Option<String>,
    /// Whether a start page has answered with something else than HTML.
    pub(crate) starts_at_file: bool,
    /// The settings that have found something.
    matched: BTreeSet<String>,
    pub(crate) frontier: Frontier,
    pub(crate) statistics: Statistics,
    pub(crate) findings: Findings,
}

impl<'a> Crawl<'a> {
    pub(crate) fn new(
        tools: Arc<Tools>,
        past: &'a Past,
        limits: CrawlLimits,
        meter: &'a Meter,
        shutdown: &'a CancellationToken,
    ) -> Self {
        tools.fetcher.cookies.clear();
        Self {
            frontier: Frontier::new(&tools.plan, limits.pages_max),
            past,
            limits,
            meter,
            shutdown,
            gate: Gate::default(),
            exploration: Exploration::default(),
            visiting: JoinSet::new(),
            pages_started: 0,
            pages_wanted: usize::MAX,
            items_taken: 0,
            items_size: 0,
            is_cut: false,
            uses_cache: true,
            start_failure: None,
            starts_at_file: false,
            matched: BTreeSet::new(),
            statistics: Statistics { complete: true, ..Statistics::default() },
            findings: Findings::default(),
            tools,
        }
    }

    /// Returns a second crawl of the same run, which does not visit the `settled` pages. It decides that items are gone,
    /// so it takes no page from the cache.
    pub(crate) fn again(&self, settled: Routes) -> Self {
        let mut again = Self::new(Arc::clone(&self.tools), self.past, self.limits, self.meter, self.shutdown);
        again.uses_cache = false;
        again.frontier.settled = settled;
        again.exploration.has_products = self.exploration.has_products;
        again
    }

    /// Ends the crawl after this many pages, which is no finding.
    pub(crate) fn stop_after(&mut self, pages: usize) {
        self.pages_wanted = pages;
    }

    /// Returns the items of the next page that has some; none at the end of the crawl or after a shutdown.
    pub(crate) async fn next(&mut self) -> Option<Harvest> {
        loop {
            let joined = tokio::select! {
                biased;
                () = self.shutdown.cancelled() => None,
                joined = self.step() => Some(joined),
            };
            let Some(joined) = joined else {
                self.statistics.complete = false;
                self.visiting.abort_all();
                return None;
            };
            match joined? {
                Ok(visit) => {
                    if let Some(harvest) = self.absorb(visit) {
                        return Some(harvest);
                    }
                }
                Err(error) => {
                    tracing::error!(%error, "a visit broke off");
                    self.statistics.errors += 1;
                    self.statistics.complete = false;
                }
            }
        }
    }

    /// Returns why no page could be read, if that is so.
    pub(crate) fn failure(&self) -> Option<String> {
        let nothing = self.statistics.pages_fetched + self.statistics.pages_unchanged == 0;
        nothing.then(|| self.start_failure.clone().unwrap_or_else(|| "no start page leads to a page".to_owned()))
    }

    /// Returns a sentence for each selector and pattern that has found nothing on any page.
    pub(crate) fn idle_settings(&self) -> Vec<String> {
        let plan = &*self.tools.plan;
        let idle = |key: &str, text: Option<&str>, what: &str| {
            text.filter(|_| !self.matched.contains(key)).map(|text| format!("{key} ({text:?}) {what}"))
        };
        let mut sentences: Vec<String> = [
            idle("follow", plan.follow.as_ref().map(UrlPattern::text), "matches no link"),
            idle("next", plan.next.as_ref().map(|query| query.text.as_str()), "finds no link on any page"),
            idle("script", plan.script.as_ref().map(|query| query.text.as_str()), "finds no JSON on any page"),
        ]
        .into_iter()
        .flatten()
        .collect();
        // If there is no page or no item, all that comes after is idle as well.
        let first = idle("items_on", plan.items_on.as_ref().map(UrlPattern::text), "matches no page").or_else(|| {
            idle("item", plan.item.as_ref().map(|query| query.text.as_str()), "matches nothing on any page")
        });
        if first.is_some() {
            sentences.extend(first);
            return sentences;
        }
        let fields = plan.fields.iter().filter(|field| !field.optional);
        let fields = fields.filter(|field| !self.matched.contains(&format!("fields.{}", field.name)));
        sentences.extend(fields.map(|field| format!("{} finds no value on any page", field.setting())));
        sentences
    }

    /// Returns a sentence for a run that has read pages and found no item.
    pub(crate) fn no_items(&self) -> String {
        let Statistics { pages_fetched, pages_unchanged, pages_disallowed, .. } = self.statistics;
        let pages = match pages_fetched + pages_unchanged {
            1 => "the page".to_owned(),
            pages => format!("{pages} pages"),
        };
        let what = if self.tools.plan.mode == Mode::Automatic { "product" } else { "item" };
        let mut reasons = self.idle_settings();
        reasons.extend(self.exploration.obstacle.map(|obstacle| obstacle.explain().to_owned()));
        reasons.extend((pages_disallowed > 0).then(|| format!("robots.txt excludes {pages_disallowed} pages")));
        let reasons = if reasons.is_empty() { String::new() } else { format!(": {}", reasons.join("; ")) };
        format!("no {what} was found on {pages}{reasons}")
    }

    /// Starts as many visits as allowed, and waits for one to end.
    async fn step(&mut self) -> Option<Result<Visit, JoinError>> {
        self.make_room().await;
        while self.visiting.len() < self.limits.concurrency.clamp(1, CONCURRENCY_MAX) && !self.is_cut {
            let stop = self.frontier.waiting().next().cloned();
            if self.pages_started >= self.pages_wanted && stop.as_ref().is_none_or(|stop| stop.hops == 0) {
                break;
            }
            let Some(stop) = stop else {
                if self.explore_further().await {
                    continue;
                }
                break;
            };
            if let Err(reason) = self.gate.check(&self.tools.fetcher, &stop.url, &mut self.statistics).await {
                self.frontier.pop();
                self.statistics.pages_disallowed += 1;
                tracing::debug!(url = %stop.url, "robots.txt keeps us out");
                self.miss(&stop, &reason);
            } else if stop.hops == 0 && self.pages_started >= self.limits.pages_max {
                self.cut("pages_max", self.pages_limit());
            } else {
                self.frontier.pop();
                self.pages_started += usize::from(stop.hops == 0);
                let address = self.frontier.address(&self.tools.plan, &stop.url);
                let explore = self.explores(&stop);
                let errand = Errand { stop, address, explore, uses_cache: self.uses_cache };
                self.visiting.spawn(visit(Arc::clone(&self.tools), errand));
            }
        }
        let joined = self.visiting.join_next().await;
        self.statistics.pages_left_out = self.frontier.len() as u64;
        joined
    }

    /// Waits until the run may be large, if it is.
    async fn make_room(&self) {
        if self.items_taken.max(self.items_size / 1024).max(self.frontier.routes.len() / 2) > SMALL_ITEMS_MAX {
            self.tools.room.enlarge().await;
        }
    }

    fn plan(&self) -> Arc<SitePlan> {
        Arc::clone(&self.tools.plan)
    }

    /// Ends the crawl after the visits that are running.
    fn cut(&mut self, limit: &'static str, sentence: String) {
        self.is_cut = true;
        self.reach_limit(limit, sentence, None);
    }

    /// Records that a limit was reached. Missing items may still exist.
    fn reach_limit(&mut self, limit: &'static str, sentence: String, url: Option<&Url>) {
        self.statistics.complete = false;
        let is_first = self.statistics.limits_reached.insert(limit);
        match url {
            Some(url) => self.findings.add_at(Severity::Cut, sentence, url),
            None if is_first => self.findings.add(Severity::Cut, sentence),
            None => {}
        }
    }

    fn pages_limit(&self) -> String {
        format!("the run is incomplete: the site has more than pages_max = {} pages; raise that", self.limits.pages_max)
    }

    /// Records that a page cannot be read. If it is a start page, the run is incomplete.
    fn miss(&mut self, stop: &Stop, reason: &str) {
        match stop.way {
            Way::Start => {
                self.statistics.complete = false;
                self.findings.warn(format!("a start page cannot be read: {reason}"), &stop.url);
                self.start_failure.get_or_insert_with(|| format!("{}: {reason}", stop.url));
            }
            Way::Next => self.findings.warn(format!("the next page of a list cannot be read: {reason}"), &stop.url),
            Way::Link | Way::Sitemap(_) => {}
        }
    }

    fn give_up(&mut self, stop: &Stop, reason: &str) {
        self.statistics.errors += 1;
        self.statistics.complete = false;
        if stop.way == Way::Start {
            self.miss(stop, reason);
        } else {
            tracing::warn!(url = %stop.url, reason, "page given up");
            self.findings.warn(format!("a page cannot be read: {reason}"), &stop.url);
        }
    }
}
