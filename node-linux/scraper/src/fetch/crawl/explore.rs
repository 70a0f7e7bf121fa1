//! Finds the products of a site that is given only by its URL: through its sitemaps, or else through links.

use std::collections::{HashSet, VecDeque};

use symphony_model::preview::ShownAmount;
use symphony_protocols::task;
use tokio::sync::SemaphorePermit;
use url::Url;

use super::Crawl;
use crate::{
    extract::content::{Obstacle, PageContent},
    fetch::{
        client::{FetchOutcome, Resource},
        frontier::{Target, Via},
        sitemap::{self, Sitemap},
        visit::{Visit, VisitOutcome},
    },
    hash::PageId,
    memory::{self, SMALL_ITEMS_MAX},
    page::Validators,
    state::routes::{HOPS_MAX, PageStatus},
    urls::normalize,
};

/// Most sitemaps of a run.
const SITEMAPS_MAX: usize = 1000;

/// Most links that are kept in case the sitemaps lead to no product.
const FALLBACK_LINKS_MAX: usize = 10_000;

/// The search for products.
#[derive(Default)]
pub(super) struct Exploration {
    /// Sitemaps that are not read yet. They are read when no page waits, so that
    /// the pages of only one are in memory.
    sitemaps: VecDeque<QueuedSitemap>,
    sitemaps_known: usize,
    /// Whether a sitemap has led to a product.
    pub(super) has_products: bool,
    /// Whether links are followed, because the sitemaps have led to none.
    follows_links: bool,
    /// The links that are followed if the sitemaps lead to no product.
    fallback: Vec<FallbackLink>,
    fallback_ids: HashSet<PageId>,
    /// The first reason that a page has shown for having no item.
    pub(super) obstacle: Option<Obstacle>,
    /// The amounts of the first page that shows any, for a preview.
    amounts: Vec<ShownAmount>,
}

struct QueuedSitemap {
    url: Url,
    /// Whether the site names it. Otherwise the URL is a guess, and a missing file is no finding.
    is_named: bool,
}

struct FallbackLink {
    url: Url,
    /// The page with the link.
    parent: PageId,
}

impl Crawl<'_> {
    /// Returns the first sitemap that is not read yet.
    pub(crate) fn next_sitemap(&self) -> Option<&Url> {
        self.exploration.sitemaps.front().map(|sitemap| &sitemap.url)
    }

    /// Returns the links that are followed if the sitemaps lead to no product.
    pub(crate) fn fallback_links(&self) -> impl Iterator<Item = &Url> {
        let links = self.exploration.fallback.iter().map(|link| &link.url);
        links.filter(|url| !self.frontier.routes.contains_key(&PageId::from_url(url)))
    }

    /// Returns the first reason that a page has shown for having no item.
    pub(crate) fn obstacle(&self) -> Option<Obstacle> {
        self.exploration.obstacle
    }

    /// Returns the amounts from which the user of a preview can choose the price.
    pub(crate) fn take_amounts(&mut self) -> Vec<ShownAmount> {
        std::mem::take(&mut self.exploration.amounts)
    }

    /// Returns whether all links of a page are wanted.
    pub(super) fn explores(&self, target: &Target) -> bool {
        self.context.plan.explores() && (target.via == Via::Start || !self.exploration.has_products)
    }

    /// Returns whether a start page stands for itself. The URL of a product tracks that page, also while it shows an error.
    fn is_item_page(&self, start: &Target, content: &PageContent) -> bool {
        content.has_items() || self.history.item_pages.contains(&start.page_id)
    }

    /// Fetches robots.txt if the search begins with this visit. A copy from an earlier run may name other sitemaps, and
    /// the products in the new ones would seem to be gone.
    pub(super) async fn renew_robots_for_search(&mut self, visit: &Visit) {
        let Visit { target, outcome, .. } = visit;
        let (VisitOutcome::Fetched(content) | VisitOutcome::Unchanged(content)) = outcome else { return };
        let is_start = target.via == Via::Start && content.refresh.is_none();
        if is_start && self.context.plan.explores() && !self.is_item_page(target, content) {
            self.gate.renew(&self.context.fetcher, &target.url, &mut self.statistics).await;
        }
    }

    /// Removes the links from a page that are not followed now. Returns whether the search goes on from this page.
    pub(super) fn exploration_takes_links(&mut self, target: &Target, content: &mut PageContent) -> bool {
        self.exploration.obstacle = self.exploration.obstacle.or(content.obstacle);
        if self.exploration.amounts.is_empty() {
            self.exploration.amounts = std::mem::take(&mut content.amounts);
        }
        if !self.context.plan.explores() {
            return false;
        }

        if target.via == Via::Start {
            if self.is_item_page(target, content) {
                content.links.clear();
                return false;
            }
            self.add_first_sitemaps(target);
        } else if matches!(target.via, Via::Sitemap(_)) {
            self.exploration.has_products |= content.has_items();
        }

        if self.exploration.follows_links {
            return false;
        }
        let has_links = !content.links.is_empty();
        // The products that a list mentions are visited in any case.
        let mentioned: HashSet<&str> = content.items.iter().map(|found| found.item.url.as_str()).collect();
        let links = content.links.extract_if(.., |url| !mentioned.contains(url.as_str()));
        let Exploration { fallback, fallback_ids, has_products, .. } = &mut self.exploration;
        for url in links {
            let has_capacity = !*has_products && (target.via == Via::Start || fallback.len() < FALLBACK_LINKS_MAX);
            if has_capacity && fallback_ids.insert(PageId::from_url(&url)) {
                fallback.push(FallbackLink { url, parent: target.page_id });
            }
        }
        has_links && target.via == Via::Start
    }

    /// Reads a start page that is not HTML as a sitemap.
    pub(super) fn start_at_sitemap(&mut self, url: Url, content_type: &str) {
        self.start_failure.get_or_insert_with(|| format!("{url}: {content_type} is not HTML, and lists no page"));
        self.pages_started = self.pages_started.saturating_sub(1);
        self.starts_at_file = true;
        self.exploration.sitemaps.push_back(QueuedSitemap { url, is_named: true });
    }

    /// Queues more pages when none waits. Returns false if there are none, or if running visits must end first.
    pub(super) async fn explore_further(&mut self) -> bool {
        let has_capacity = self.pages_started < self.limits.pages_max;
        if !self.exploration.sitemaps.is_empty() && !has_capacity {
            self.cut("pages_max", self.pages_limit());
            return false;
        }
        if let Some(QueuedSitemap { url, is_named }) = self.exploration.sitemaps.pop_front() {
            self.read_sitemap(&url, is_named).await;
            self.reserve_memory().await;
            return true;
        }
        let Exploration { has_products, follows_links, fallback, .. } = &mut self.exploration;
        if *has_products || fallback.is_empty() || !self.visiting.is_empty() {
            return false;
        }
        *follows_links = true;
        for FallbackLink { url, parent } in std::mem::take(fallback) {
            self.follow([(url, Via::Link)], parent);
        }
        true
    }

    /// Adds the sitemaps that robots.txt names, or else the usual one.
    ///
    /// robots.txt is a step on the way to their products. While it names no sitemap, that step is unread, so that they
    /// are not gone.
    fn add_first_sitemaps(&mut self, start: &Target) {
        let Some(robots) = normalize(&start.url, "/robots.txt") else { return };
        let page_id = PageId::from_url(&robots);
        let named: Vec<_> = self.gate.sitemaps(&start.url).iter().map(|link| link.as_str().into()).collect();
        let is_first = self.frontier.note(page_id, start.page_id);
        if named.is_empty() {
            if is_first && self.history.ancestors(page_id).nth(1).is_some() {
                self.findings.warn("robots.txt cannot be read, or no longer names the sitemap of known items", &robots);
            }
            return self.add_sitemaps(&robots, vec!["/sitemap.xml".into()], false, start.page_id);
        }
        self.frontier.record(page_id, PageStatus::Read { has_items: false, leads_on: true, keyless: 0 });
        self.add_sitemaps(&robots, named, true, page_id);
    }

    fn add_sitemaps(&mut self, base: &Url, mut links: Vec<Box<str>>, is_named: bool, parent: PageId) {
        links.sort_by_key(|link| !link.splitn(4, '/').last().is_some_and(|path| path.contains("produ")));
        for url in links.iter().filter_map(|link| normalize(base, link)) {
            if self.exploration.sitemaps_known >= SITEMAPS_MAX {
                let sentence = format!("the run is incomplete: the site has more than {SITEMAPS_MAX} sitemaps");
                return self.reach_limit("sitemaps", sentence, None);
            }
            if self.frontier.note(PageId::from_url(&url), parent) {
                self.exploration.sitemaps_known += 1;
                self.exploration.sitemaps.push_back(QueuedSitemap { url, is_named });
            }
        }
    }

    async fn read_sitemap(&mut self, url: &Url, is_named: bool) {
        let mut fetched = self.fetch_sitemap(url).await;
        let is_large = |sitemap: &Sitemap| sitemap.len().max(sitemap.addresses_size / 256) / 2 > SMALL_ITEMS_MAX;
        if matches!(&fetched, Ok(Some((sitemap, _))) if is_large(sitemap)) && !self.context.budget.try_enlarge() {
            // The entries of many waiting runs would fill the memory.
            drop(fetched);
            self.context.budget.enlarge().await;
            fetched = self.fetch_sitemap(url).await;
        }

        let (Sitemap { mut pages, sitemaps, damage, .. }, _permit) = match fetched {
            Ok(Some(read)) => read,
            Ok(None) if !is_named => return,
            Ok(None) => return self.findings.warn("a sitemap is missing, or robots.txt excludes it", url),
            Err(reason) => (Sitemap { damage: Some(reason), ..Sitemap::default() }, None),
        };

        let page_id = PageId::from_url(url);
        if let Some(damage) = damage {
            self.statistics.errors += 1;
            self.statistics.complete = false;
            self.findings.warn(format!("a sitemap cannot be read completely: {damage}"), url);
        }

        let leads_on = !pages.is_empty() || !sitemaps.is_empty();
        if is_named && !leads_on {
            self.findings.warn("a sitemap lists no page", url);
        }
        self.frontier.record(page_id, PageStatus::Read { has_items: false, leads_on, keyless: 0 });
        self.add_sitemaps(url, sitemaps, true, page_id);
        // A run that a limit cuts has then read the pages that changed last.
        pages.sort_by_key(|(_, modified_at_ms)| std::cmp::Reverse(*modified_at_ms));
        let plan = self.plan();
        let pages = pages.into_iter().filter_map(|(url, at_ms)| Some((Url::parse(&url).ok()?, Via::Sitemap(at_ms))));
        self.follow(
            pages.filter(|(url, _)| plan.items_on.as_ref().is_none_or(|pattern| pattern.matches(url))),
            page_id,
        );
    }

    /// Returns a sitemap with the permit to keep it in memory; none if there is none, or if it may not be fetched.
    async fn fetch_sitemap(
        &mut self,
        url: &Url,
    ) -> Result<Option<(Sitemap, Option<SemaphorePermit<'static>>)>, String> {
        let fetcher = &self.context.fetcher;
        let mut url = url.clone();
        for _ in 0..=HOPS_MAX {
            if self.gate.check(fetcher, &url, &mut self.statistics).await.is_err() {
                return Ok(None);
            }
            let reply = fetcher.get(&url, &Validators::default(), Resource::Sitemap).await;
            self.statistics.retries += u64::from(reply.retries);
            match reply.outcome {
                FetchOutcome::Page(page) => {
                    let permit = memory::parse_permit(sitemap::SIZE_MAX).await;
                    let read = task::blocking(move || (Sitemap::parse(&url, &page), permit)).await;
                    let (sitemap, permit) = read.map_err(|error| error.to_string())?;
                    self.statistics.bytes += sitemap.file_size;
                    return Ok(Some((sitemap, permit)));
                }
                FetchOutcome::Redirect(redirect) => url = redirect.to,
                FetchOutcome::Refused(_) | FetchOutcome::NotModified => return Ok(None),
                FetchOutcome::Failed(reason) => return Err(reason),
                FetchOutcome::Paused(paused) => return Err(paused.to_string()),
            }
        }
        Err("too many redirects".to_owned())
    }
}
