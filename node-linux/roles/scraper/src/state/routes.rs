//! How each page was reached and read, in this run and in earlier ones.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    io,
    path::Path,
};

use serde::{Deserialize, Serialize};
use symphony_model::page_url::without_tracking;
use url::Url;

use super::{files, known_pages::KnownPages, ledger::Ledger, unknown_lines::UnknownLines};
use crate::hash::PageId;

const FILE: &str = "routes.jsonl";

/// Longest chain of redirects that is followed.
pub(crate) const HOPS_MAX: u8 = 5;

/// A page that the current run knows.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Route {
    /// The first page that linked to it; none for a start page.
    pub(crate) parent: Option<PageId>,
    /// Whether it continues a list.
    pub(crate) is_next: bool,
    /// False for the page of a known item that no list or sitemap has led to.
    pub(crate) is_linked: bool,
    pub(crate) status: PageStatus,
}

/// What a visit has shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PageStatus {
    /// The page is not visited yet, or could not be read.
    Unread,
    Read {
        has_items: bool,
        /// Whether it does the work of a list: it has items with a key, or links to new pages or to known items.
        leads_on: bool,
        /// Number of items without their key.
        keyless: u32,
    },
    /// 404 or 410.
    Missing,
    Moved {
        to: PageId,
        permanent: bool,
    },
}

/// The pages of the current run.
pub(crate) type Routes = HashMap<PageId, Route>;

/// What earlier runs have learnt about the pages of a site.
#[derive(Debug, Default)]
pub(crate) struct RouteHistory {
    pages: HashMap<PageId, PastPage>,
    /// The pages that have shown an item of their own, not in a list.
    pub(crate) item_pages: HashSet<PageId>,
    pub(crate) known: KnownPages,
    pub(crate) distrust: Distrust,
    /// When an item was last seen, in milliseconds since the Unix epoch.
    pub(crate) last_run_ms: i64,
    unknown_lines: UnknownLines,
}

/// The part of the [`RouteHistory`] that the items do not show.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct StoredRoutes {
    pub(crate) pages: BTreeMap<PageId, PastPage>,
    #[serde(flatten)]
    pub(crate) distrust: Distrust,
}

/// What has stayed the same although a page has changed.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Distrust {
    /// Its `lastmod`.
    #[serde(rename = "sitemap_is_stale")]
    pub(crate) sitemap: bool,
    /// Its `ETag` or `Last-Modified`.
    #[serde(rename = "validators_are_stale", default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) validators: bool,
}

/// A page as an earlier run has found it. Its JSON is the pair `[parent, keyless]`.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(from = "(Option<PageId>, u32)", into = "(Option<PageId>, u32)")]
pub(crate) struct PastPage {
    parent: Option<PageId>,
    /// Number of items without their key.
    keyless: u32,
}

impl From<(Option<PageId>, u32)> for PastPage {
    fn from((parent, keyless): (Option<PageId>, u32)) -> Self {
        Self { parent, keyless }
    }
}

impl From<PastPage> for (Option<PageId>, u32) {
    fn from(page: PastPage) -> Self {
        (page.parent, page.keyless)
    }
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Line {
    Page(PageId, PastPage),
    SitemapIsStale,
    ValidatorsAreStale,
}

impl RouteHistory {
    /// Reads the file in a site's folder. Blocks.
    pub(crate) fn read(folder: &Path) -> io::Result<Self> {
        let mut history = Self::default();
        history.unknown_lines = UnknownLines::scan(&folder.join(FILE), |line| {
            match serde_json::from_slice(line) {
                Ok(Line::Page(page_id, page)) => drop(history.pages.insert(page_id, page)),
                Ok(Line::SitemapIsStale) => history.distrust.sitemap = true,
                Ok(Line::ValidatorsAreStale) => history.distrust.validators = true,
                Err(_) => return Ok(false),
            }
            Ok(true)
        })?;
        Ok(history)
    }

    /// Adds what another scraper has found.
    pub(crate) fn adopt(&mut self, stored_routes: StoredRoutes) {
        self.pages.extend(stored_routes.pages);
        self.distrust.sitemap |= stored_routes.distrust.sitemap;
        self.distrust.validators |= stored_routes.distrust.validators;
    }

    /// Adds what the known items tell.
    pub(crate) fn learn(&mut self, ledger: &Ledger) {
        let sightings = ledger.published.values().filter_map(|published| published.sighting.as_ref());
        self.item_pages = sightings.filter(|sighting| !sighting.listed).map(|sighting| sighting.page_id).collect();
        self.last_run_ms = ledger.published.values().map(|published| published.seen_at_ms).max().unwrap_or_default();
    }

    /// Writes the way to each item that is not gone, as this run or else an earlier one has found it. Blocks.
    pub(crate) fn write(
        &self,
        folder: &Path,
        routes: &Routes,
        ledger: &Ledger,
        distrust: Distrust,
    ) -> io::Result<StoredRoutes> {
        let mut pages = BTreeMap::new();
        for sighting in ledger.present().filter_map(|(_, published)| published.sighting.as_ref()) {
            let mut next = Some(sighting.page_id);
            while let Some(page_id) = next.filter(|page_id| !pages.contains_key(page_id)) {
                let Some(page) = self.updated(page_id, routes) else { break };
                pages.insert(page_id, page);
                next = page.parent;
            }
        }

        files::update(&folder.join(FILE), |file| {
            self.unknown_lines.write(file)?;
            let lines = pages.iter().map(|(page_id, page)| Line::Page(*page_id, *page));
            let sitemap = distrust.sitemap.then_some(Line::SitemapIsStale);
            let validators = distrust.validators.then_some(Line::ValidatorsAreStale);
            let mut lines = sitemap.into_iter().chain(validators).chain(lines);
            lines.try_for_each(|line| writeln!(file, "{}", serde_json::to_string(&line)?))
        })?;
        Ok(StoredRoutes { pages, distrust })
    }

    /// Returns a page and those that have led to it, up to a start page if the whole way is known. The length is limited, so
    /// that parents which form a loop cannot make it endless.
    pub(crate) fn ancestors(&self, page_id: PageId) -> impl Iterator<Item = PageId> {
        std::iter::successors(Some(page_id), |page_id| self.pages.get(page_id)?.parent).take(self.pages.len() + 1)
    }

    /// Returns the start page that has led to a page, if the whole way is known.
    pub(crate) fn start_of(&self, page_id: PageId) -> Option<PageId> {
        self.ancestors(page_id).last().filter(|root| self.pages.get(root).is_some_and(|page| page.parent.is_none()))
    }

    /// Returns how many items without their key a page has had.
    pub(crate) fn keyless(&self, page_id: PageId) -> Option<u32> {
        self.pages.get(&page_id).map(|page| page.keyless)
    }

    /// Returns whether a page has shown an item of its own, and lies on the way to no other.
    pub(crate) fn is_lone_item_page(&self, page_id: PageId) -> bool {
        self.item_pages.contains(&page_id) && self.pages.values().all(|page| page.parent != Some(page_id))
    }

    /// Returns whether one of these start pages has led to a page.
    pub(crate) fn leads_to(&self, page_id: PageId, start: &[Url]) -> bool {
        let root = self.ancestors(page_id).last();
        start.iter().any(|url| Some(PageId::from_url(&without_tracking(url))) == root)
    }

    fn updated(&self, page_id: PageId, routes: &Routes) -> Option<PastPage> {
        let before = self.pages.get(&page_id).copied();
        let Some(route) = routes.get(&page_id) else { return before };
        let keyless = match route.status {
            // More items without a key than before may be known items whose key has vanished.
            PageStatus::Read { keyless, .. } => before.map_or(keyless, |before| keyless.min(before.keyless)),
            _ => before.map_or(0, |before| before.keyless),
        };
        Some(PastPage { parent: route.parent, keyless })
    }
}
