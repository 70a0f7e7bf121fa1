//! Visits the pages of a site, each at most once.

mod coverage;
mod deferred;
mod explore;
mod outcomes;
mod sitemaps;

use std::{
    collections::{BTreeSet, HashMap, HashSet},
    sync::Arc,
};

use symphony_config::Site;
use symphony_model::{page_url::without_secrets, run::UnreadPage, secret::Redacted};
use tokio::task::{JoinError, JoinSet};
use tokio_util::sync::CancellationToken;
use url::{Position, Url};

use self::{coverage::Coverage, explore::Exploration, sitemaps::Sitemaps};
use super::{
    frontier::{Frontier, Target, Via},
    robots::gate::RobotsGate,
    visit::{Visit, VisitContext, VisitRequest, visit},
};
use crate::{
    extract::content::Obstacle,
    hash::PageId,
    memory::SMALL_ITEMS_MAX,
    plan::{Mode, SitePlan, UrlPattern},
    progress::{
        Meter,
        findings::{Findings, Severity},
        statistics::Statistics,
    },
    state::{
        absence::Evidence,
        page_items::PageItems,
        routes::{RouteHistory, Routes},
    },
};

/// Most concurrent requests, regardless of the configuration.
const CONCURRENCY_MAX: usize = 64;

/// Most start pages that a result names as unread. It must fit into a message.
const UNREAD_PAGES_MAX: usize = 50;

/// Limits of one run.
#[derive(Clone, Copy)]
pub(crate) struct CrawlLimits {
    pub(crate) pages_max: usize,
    pub(crate) items_max: usize,
    pub(crate) concurrency: usize,
}

impl CrawlLimits {
    pub(crate) fn from_site(site: &Site) -> Self {
        Self { pages_max: site.pages_max, items_max: site.items_max, concurrency: site.concurrency }
    }
}

/// Why a crawl has found no item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoItem {
    /// A page could not be fetched, for this reason.
    Failed(String),
    /// The site refuses this scraper, or wants a login.
    Refused,
    /// The site asks for a longer pause than a run waits.
    Paused,
    /// A page asks whether the visitor is a person.
    Challenge,
    /// A page is empty until its scripts run.
    NeedsScripts,
    /// A page answers 404 or 410.
    Missing,
    /// A link or a redirect leads to another site.
    OtherSite,
    /// The pages were read, and show none.
    Empty,
}

/// A running crawl. Dropping it cancels its requests.
pub(crate) struct Crawl<'a> {
    context: Arc<VisitContext>,
    history: &'a RouteHistory,
    limits: CrawlLimits,
    meter: &'a Meter,
    shutdown: &'a CancellationToken,
    gate: RobotsGate,
    exploration: Exploration,
    sitemaps: Sitemaps,
    coverage: Coverage,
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
    pub(crate) unread_pages: Vec<UnreadPage>,
    /// Whether there is reason to think that the crawl sees only a part of the site, even if no page has failed. The run is
    /// then reported as incomplete.
    pub(crate) is_partial: bool,
    /// Why the first page that has failed could not be fetched.
    first_error: Option<NoItem>,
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
        context: Arc<VisitContext>,
        history: &'a RouteHistory,
        limits: CrawlLimits,
        meter: &'a Meter,
        shutdown: &'a CancellationToken,
    ) -> Self {
        context.fetcher.cookies.clear();
        Self {
            frontier: Frontier::new(&context.plan, limits.pages_max),
            history,
            limits,
            meter,
            shutdown,
            gate: RobotsGate::default(),
            exploration: Exploration::default(),
            sitemaps: Sitemaps::default(),
            coverage: Coverage::default(),
            visiting: JoinSet::new(),
            pages_started: 0,
            pages_wanted: usize::MAX,
            items_taken: 0,
            items_size: 0,
            is_cut: false,
            uses_cache: true,
            start_failure: None,
            unread_pages: Vec::new(),
            is_partial: false,
            first_error: None,
            starts_at_file: false,
            matched: BTreeSet::new(),
            statistics: Statistics { complete: true, ..Statistics::default() },
            findings: Findings::default(),
            context,
        }
    }

    /// Returns a second crawl of the same run, which does not visit the `skipped` pages. It decides that items are
    /// gone, so it takes no page from the cache.
    pub(crate) fn second_pass(&self, skipped: Routes) -> Self {
        let mut second_pass =
            Self::new(Arc::clone(&self.context), self.history, self.limits, self.meter, self.shutdown);
        second_pass.uses_cache = false;
        second_pass.frontier.skipped = skipped;
        second_pass
    }

    /// Returns a second crawl that visits only the start pages, for their cookies, and these `pages` of known items.
    pub(crate) fn recheck(&self, pages: &HashSet<PageId>) -> Self {
        let mut recheck = self.second_pass(Routes::new());
        recheck.exploration.is_recheck = true;
        let item_pages = self.history.known.pages.iter().filter(|(page_id, _)| pages.contains(page_id));
        recheck.frontier.remember(item_pages, HashMap::new(), self.limits.pages_max);
        recheck
    }

    /// Returns what the crawl shows about the items that it has not seen.
    pub(crate) fn evidence(&self) -> Evidence<'_> {
        Evidence {
            plan: &self.context.plan,
            history: self.history,
            routes: &self.frontier.routes,
            is_complete: self.statistics.complete,
            has_cut: !self.statistics.limits_reached.is_empty(),
        }
    }

    /// Ends the crawl after this many pages. Unlike `pages_max`, this limit causes no finding.
    pub(crate) fn stop_after(&mut self, pages: usize) {
        self.pages_wanted = pages;
    }

    /// Returns the items of the next page that has some; none at the end of the crawl or after a shutdown.
    pub(crate) async fn next(&mut self) -> Option<PageItems> {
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
                    if let Some(page_items) = self.record_visit(visit) {
                        return Some(page_items);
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
        let reason = self.start_failure.as_deref().unwrap_or("no start page leads to a page");
        self.has_read_nothing().then(|| self.context.plan.without_keys(reason))
    }

    /// Returns the likeliest reason why the crawl has found no item.
    pub(crate) fn why_no_item(&self) -> NoItem {
        let statistics = &self.statistics;
        if let Some(error) = &self.first_error {
            error.clone()
        } else if statistics.limits_reached.contains("retry_after") {
            NoItem::Paused
        } else if self.obstacle() == Some(Obstacle::Block) {
            NoItem::Challenge
        } else if self.obstacle() == Some(Obstacle::Script) {
            NoItem::NeedsScripts
        } else if statistics.pages_missing > 0 {
            NoItem::Missing
        } else if statistics.links_off_site > 0 {
            NoItem::OtherSite
        } else {
            NoItem::Empty
        }
    }

    /// Returns a sentence for each selector and pattern that has found nothing on any page.
    pub(crate) fn unmatched_settings(&self) -> Vec<String> {
        let plan = &*self.context.plan;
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

        // If `items_on` or `item` matches nothing, the settings that come after it cannot match either, and are not named.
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
        let what = if self.context.plan.mode == Mode::Automatic { "product" } else { "item" };
        let mut reasons = self.unmatched_settings();
        reasons.extend(self.exploration.obstacle.map(|obstacle| obstacle.explain().to_owned()));
        reasons.extend((pages_disallowed > 0).then(|| format!("robots.txt excludes {pages_disallowed} pages")));
        let reasons = if reasons.is_empty() { String::new() } else { format!(": {}", reasons.join("; ")) };
        format!("no {what} was found on {pages}{reasons}")
    }

    /// Starts as many visits as allowed, and waits for one to end.
    async fn step(&mut self) -> Option<Result<Visit, JoinError>> {
        self.reserve_memory().await;
        while self.visiting.len() < self.limits.concurrency.clamp(1, CONCURRENCY_MAX) && !self.is_cut {
            if self.reserve_for_known_items().is_break() {
                break;
            }
            let target = self.frontier.waiting().next().cloned();
            if self.pages_started >= self.pages_wanted && target.as_ref().is_none_or(|target| target.hops == 0) {
                break;
            }
            let Some(mut target) = target else {
                if self.explore_further().await {
                    continue;
                }
                break;
            };
            if let Err(reason) = self.gate.check(&self.context.fetcher, &target.url, &mut self.statistics).await {
                self.frontier.pop();
                self.statistics.pages_disallowed += 1;
                tracing::debug!(url = %Redacted(&target.url), "robots.txt keeps us out");
                self.first_error.get_or_insert_with(|| NoItem::Failed(reason.to_string()));
                self.miss(&target, &reason);
            } else if target.hops == 0 && self.pages_started >= self.limits.pages_max {
                // The running visits may still redirect. The target of a redirect does not count towards `pages_max`, so the
                // crawl is cut only after they have ended.
                if !self.visiting.is_empty() {
                    break;
                }
                self.cut("pages_max", self.pages_limit());
            } else {
                self.frontier.pop();
                self.pages_started += usize::from(target.hops == 0);
                let page_url = self.frontier.page_url(&self.context.plan, &target.url);
                let explore = self.explores(&target);
                if target.cookies.is_none() && self.isolates_cookies(&target) {
                    target.cookies = Some(Arc::new(self.context.fetcher.cookies.fork()));
                }
                let job = VisitRequest { target, page_url, explore, uses_cache: self.uses_cache };
                self.visiting.spawn(visit(Arc::clone(&self.context), job));
            }
        }
        let joined = self.visiting.join_next().await;
        if let Some(Ok(visit)) = &joined {
            self.renew_robots_for_search(visit).await;
        }
        self.statistics.pages_left_out = self.frontier.len() as u64;
        joined
    }

    /// Waits for the memory budget of a large run, once this run has outgrown a small one. Each KiB of items counts as an
    /// item, and so do two known pages.
    async fn reserve_memory(&self) {
        if self.items_taken.max(self.items_size / 1024).max(self.frontier.routes.len() / 2) > SMALL_ITEMS_MAX {
            self.context.budget.enlarge().await;
        }
    }

    fn has_read_nothing(&self) -> bool {
        self.statistics.pages_fetched + self.statistics.pages_unchanged == 0
    }

    fn plan(&self) -> Arc<SitePlan> {
        Arc::clone(&self.context.plan)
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
    fn miss(&mut self, target: &Target, reason: &str) {
        match target.via {
            Via::Start => {
                self.statistics.complete = false;
                self.warn_of_start(target, reason);
            }
            Via::Next => {
                let sentence = format!("the next page of a list cannot be read: {reason}");
                if self.context.plan.next.is_some() {
                    self.findings.warn(sentence, &target.url);
                } else {
                    self.doubt_coverage(&sentence, &target.url);
                }
            }
            Via::Link | Via::Variant | Via::Known | Via::Sitemap(_) => {}
        }
    }

    /// Returns whether a page is one of several start pages, has shown an item, and has led to no other.
    fn is_named_item(&self, target: &Target) -> bool {
        let plan = &self.context.plan;
        let is_one_of_several = target.via == Via::Start && plan.start.len() > 1;
        is_one_of_several && plan.finds_variants() && self.history.is_lone_item_page(target.page_id)
    }

    fn warn_of_start(&mut self, target: &Target, reason: &str) {
        self.findings.warn(format!("a start page cannot be read: {reason}"), &target.url);
        self.start_failure.get_or_insert_with(|| format!("{}: {reason}", target.url));
        self.note_unread_start(target, reason);
    }

    fn note_unread_start(&mut self, target: &Target, reason: &str) {
        // With one start page, the health of the site is that of the page.
        let plan = &self.context.plan;
        if plan.start.len() > 1 && self.unread_pages.len() < UNREAD_PAGES_MAX {
            let url = target.url.origin().ascii_serialization() + &target.url[Position::BeforePath..];
            let url = if plan.reads_json_responses() { plan.without_keys(&url) } else { without_secrets(&url) };
            let reason = plan.without_keys(reason);
            self.unread_pages.push(UnreadPage { url: format!("{url:.300}"), reason: format!("{reason:.100}") });
        }
    }

    fn give_up(&mut self, target: &Target, reason: &str) {
        self.first_error.get_or_insert_with(|| NoItem::Failed(reason.to_owned()));
        self.statistics.errors += 1;
        self.statistics.complete = false;
        if target.via == Via::Start {
            self.miss(target, reason);
        } else {
            tracing::warn!(url = %Redacted(&target.url), reason, "page given up");
            self.findings.warn(format!("a page cannot be read: {reason}"), &target.url);
        }
    }
}
