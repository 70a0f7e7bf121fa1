//! Reads the sitemaps of a shop, one at a time, and queues their pages.

use std::collections::VecDeque;

use symphony_adapters::task;
use tokio::sync::SemaphorePermit;
use url::Url;

use super::Crawl;
use crate::{
    fetch::{
        client::{FetchOutcome, Resource},
        frontier::{Target, Via},
        sitemap::{self, Sitemap},
    },
    hash::PageId,
    memory::{self, SMALL_ITEMS_MAX},
    page::Validators,
    state::routes::{HOPS_MAX, PageStatus},
    urls::normalize,
};

/// Most sitemaps of a run.
const SITEMAPS_MAX: usize = 1000;

/// The sitemaps of a run.
#[derive(Default)]
pub(super) struct Sitemaps {
    /// The sitemaps that are not read yet. The next is read when no page waits, so that the pages of only one are in memory.
    waiting: VecDeque<QueuedSitemap>,
    /// The number of sitemaps that robots.txt, a guess or an index has added.
    known: usize,
}

struct QueuedSitemap {
    url: Url,
    /// Whether the site names it. Otherwise the URL is a guess, and a missing file is no finding.
    is_named: bool,
}

impl Crawl<'_> {
    /// Returns the first sitemap that is not read yet.
    pub(crate) fn next_sitemap(&self) -> Option<&Url> {
        self.sitemaps.waiting.front().map(|sitemap| &sitemap.url)
    }

    /// Reads a start page that is not HTML as a sitemap.
    pub(super) fn start_at_sitemap(&mut self, url: Url, content_type: &str) {
        self.start_failure.get_or_insert_with(|| format!("{url}: {content_type} is not HTML, and lists no page"));
        self.pages_started = self.pages_started.saturating_sub(1);
        self.starts_at_file = true;
        if self.begin_search() {
            self.sitemaps.waiting.push_back(QueuedSitemap { url, is_named: true });
        }
    }

    /// Adds the sitemaps that robots.txt names, or else the usual one.
    pub(super) fn add_first_sitemaps(&mut self, start: &Target) {
        let mut links: Vec<_> = self.gate.sitemaps(&start.url).iter().map(|link| link.as_str().into()).collect();
        let is_named = !links.is_empty();
        if !is_named {
            links.push("/sitemap.xml".into());
        }
        if let Some(robots) = normalize(&start.url, "/robots.txt") {
            self.add_sitemaps(&robots, links, is_named, start.page_id);
        }
    }

    pub(super) async fn read_next_sitemap(&mut self) {
        if let Some(QueuedSitemap { url, is_named }) = self.sitemaps.waiting.pop_front() {
            self.read_sitemap(&url, is_named).await;
            self.reserve_memory().await;
        }
    }

    fn add_sitemaps(&mut self, base: &Url, mut links: Vec<Box<str>>, is_named: bool, parent: PageId) {
        // Sitemaps with "produ" in their path come first (`false` sorts first), such as `/sitemap_products_1.xml`.
        links.sort_by_key(|link| !link.splitn(4, '/').last().is_some_and(|path| path.contains("produ")));
        for url in links.iter().filter_map(|link| normalize(base, link)) {
            if self.sitemaps.known >= SITEMAPS_MAX {
                let sentence = format!("the run is incomplete: the site has more than {SITEMAPS_MAX} sitemaps");
                return self.reach_limit("sitemaps", sentence, None);
            }
            if self.frontier.note(PageId::from_url(&url), parent) {
                self.sitemaps.known += 1;
                self.sitemaps.waiting.push_back(QueuedSitemap { url, is_named });
            }
        }
    }

    async fn read_sitemap(&mut self, url: &Url, is_named: bool) {
        let mut fetched = self.fetch_sitemap(url).await;
        let is_large = |sitemap: &Sitemap| sitemap.len().max(sitemap.addresses_size / 256) / 2 > SMALL_ITEMS_MAX;
        if matches!(&fetched, Ok(Some((sitemap, _))) if is_large(sitemap)) && !self.context.budget.try_enlarge() {
            // This run must wait until it may be large. It drops the sitemap meanwhile and fetches it again, because the
            // entries of many waiting runs would fill the memory.
            drop(fetched);
            self.context.budget.enlarge().await;
            fetched = self.fetch_sitemap(url).await;
        }

        let (Sitemap { mut pages, sitemaps, damage, is_recognised, has_error_status, .. }, _permit) = match fetched {
            Ok(Some(read)) => read,
            Ok(None) if !is_named => return,
            Ok(None) => return self.doubt_coverage("a sitemap is missing, or robots.txt excludes it", url),
            Err(reason) => (Sitemap { damage: Some(reason), ..Sitemap::default() }, None),
        };

        let page_id = PageId::from_url(url);
        if let Some(damage) = damage {
            self.statistics.errors += 1;
            self.statistics.complete = false;
            self.findings.warn(format!("a sitemap cannot be read completely: {damage}"), url);
        } else if is_named && !is_recognised {
            self.doubt_coverage("another document stands in the place of a sitemap", url);
        }
        self.note_overlooked(page_id, has_error_status);

        let leads_on = !pages.is_empty() || !sitemaps.is_empty();
        if is_named && is_recognised && !leads_on {
            self.findings.warn("a sitemap lists no page", url);
        }
        self.frontier.record(page_id, PageStatus::Read { has_items: false, leads_on, keyless: 0 });
        self.add_sitemaps(url, sitemaps, true, page_id);
        // The pages that changed last come first, so that a run which a limit cuts has read those. Pages without a time come
        // last.
        pages.sort_by_key(|(_, modified_at_ms)| std::cmp::Reverse(*modified_at_ms));
        let plan = self.plan();
        for (url, at_ms) in pages.into_iter().filter_map(|(url, at_ms)| Some((Url::parse(&url).ok()?, at_ms))) {
            if plan.items_on.as_ref().is_none_or(|pattern| pattern.matches(&url)) {
                self.note_listed_page(&url);
                self.follow([(url, Via::Sitemap(at_ms))], page_id);
            }
        }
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
        Err(format!("too many redirects: more than {HOPS_MAX}"))
    }
}
