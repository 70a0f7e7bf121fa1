//! How each page was reached and read. This decides whether a missing item is gone.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    io,
    path::Path,
};

use serde::{Deserialize, Serialize};
use symphony_model::page_url::without_tracking;
use url::Url;

use super::{
    files,
    ledger::{Ledger, Sighting},
    seen::EarlierItems,
    unknown_lines::UnknownLines,
};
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
    /// For each of those, the others of them to which it has led.
    pub(crate) children: HashMap<PageId, Vec<Url>>,
    /// Whether a page has changed although the sitemap said that it had not.
    pub(crate) sitemap_is_stale: bool,
    /// When an item was last seen, in milliseconds since the Unix epoch.
    pub(crate) last_run_ms: i64,
    unknown_lines: UnknownLines,
}

/// The part of the [`RouteHistory`] that the items do not show.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct StoredRoutes {
    pub(crate) pages: BTreeMap<PageId, PastPage>,
    pub(crate) sitemap_is_stale: bool,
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

/// What a run shows about the page of an item that it has not seen.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Absence {
    /// The page was read properly.
    Confirmed,
    /// It was not.
    Doubtful,
    /// The start page that led there is no longer one.
    Dropped,
    /// The way there is not known.
    Unknown,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Line {
    Page(PageId, PastPage),
    SitemapIsStale,
}

impl RouteHistory {
    /// Reads the file in a site's folder. Blocks.
    pub(crate) fn read(folder: &Path) -> io::Result<Self> {
        let mut history = Self::default();
        history.unknown_lines = UnknownLines::scan(&folder.join(FILE), |line| {
            match serde_json::from_slice(line) {
                Ok(Line::Page(page_id, page)) => drop(history.pages.insert(page_id, page)),
                Ok(Line::SitemapIsStale) => history.sitemap_is_stale = true,
                Err(_) => return Ok(false),
            }
            Ok(true)
        })?;
        Ok(history)
    }

    /// Adds what another scraper has found.
    pub(crate) fn adopt(&mut self, stored_routes: StoredRoutes) {
        self.pages.extend(stored_routes.pages);
        self.sitemap_is_stale |= stored_routes.sitemap_is_stale;
    }

    /// Adds what the known items tell.
    pub(crate) fn learn(&mut self, ledger: &Ledger) {
        let sightings = ledger.published.values().filter_map(|published| published.sighting.as_ref());
        self.item_pages = sightings.filter(|sighting| !sighting.listed).map(|sighting| sighting.page_id).collect();
        self.last_run_ms = ledger.published.values().map(|published| published.seen_at_ms).max().unwrap_or_default();
    }

    /// Finds the URLs of the [`RouteHistory::children`], after [`RouteHistory::learn`]. Blocks.
    pub(crate) fn find_children(&mut self, folder: &Path, ledger: &Ledger) -> io::Result<()> {
        let children = ledger.present().filter_map(|(id, published)| {
            let sighting = published.sighting.as_ref().filter(|sighting| !sighting.listed)?;
            let parent = self.pages.get(&sighting.page_id)?.parent.filter(|parent| self.item_pages.contains(parent))?;
            Some((*id, published.content, parent))
        });
        let children: Vec<_> = children.collect();
        let earlier = EarlierItems::find(folder, &children.iter().map(|(id, ..)| *id).collect())?;
        for (id, content, parent) in children {
            self.children
                .entry(parent)
                .or_default()
                .extend(earlier.get(id, content).and_then(|it| it.url.parse().ok()));
        }
        Ok(())
    }

    /// Writes the way to each item that is not gone, as this run or else an earlier one has found it. Blocks.
    pub(crate) fn write(
        &self,
        folder: &Path,
        routes: &Routes,
        ledger: &Ledger,
        sitemap_is_stale: bool,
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
            let mut lines = sitemap_is_stale.then_some(Line::SitemapIsStale).into_iter().chain(lines);
            lines.try_for_each(|line| writeln!(file, "{}", serde_json::to_string(&line)?))
        })?;
        Ok(StoredRoutes { pages, sitemap_is_stale })
    }

    /// Returns a page and those that have led to it, up to a start page if the whole way is known.
    pub(crate) fn ancestors(&self, page_id: PageId) -> impl Iterator<Item = PageId> {
        std::iter::successors(Some(page_id), |page_id| self.pages.get(page_id)?.parent).take(self.pages.len() + 1)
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

    /// Returns what this run shows about the page of an item that it has not seen.
    ///
    /// If nothing links to the page any more, the last page on the way to it must have done the work of a list.
    pub(crate) fn absence(&self, routes: &Routes, sighting: &Sighting) -> Absence {
        let is_confirmed = if routes.contains_key(&sighting.page_id) {
            match destination(routes, sighting.page_id) {
                Some((PageStatus::Read { has_items: true, keyless, .. }, _)) => {
                    self.pages.get(&sighting.page_id).is_none_or(|page| keyless <= page.keyless)
                }
                // Shops redirect from a product that they have dropped to its category.
                Some((PageStatus::Read { leads_on, .. }, is_permanent)) => leads_on && is_permanent,
                other => other.is_some(),
            }
        } else if let Some(last) = self.ancestors(sighting.page_id).find(|page_id| routes.contains_key(page_id)) {
            matches!(
                destination(routes, last),
                Some((PageStatus::Read { leads_on: true, .. } | PageStatus::Missing, _))
            )
        } else {
            let has_root = self.ancestors(sighting.page_id).last().is_some_and(|root| self.pages.contains_key(&root));
            return if has_root { Absence::Dropped } else { Absence::Unknown };
        };
        if is_confirmed { Absence::Confirmed } else { Absence::Doubtful }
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

/// Returns whether a page of this run shows nothing, or a list continues on one that was not read.
pub(crate) fn has_blank_page(routes: &Routes) -> bool {
    let is_blank = |status| matches!(status, PageStatus::Read { has_items: false, leads_on: false, .. });
    routes.iter().any(|(page_id, route)| match destination(routes, *page_id) {
        Some((status, _)) => is_blank(status),
        None => route.is_next,
    })
}

/// Follows redirects. Returns the page at their end if it is read or missing, and whether only permanent redirects lead
/// there. A missing page counts only if no list continues there, and no temporary redirect leads there.
fn destination(routes: &Routes, mut page_id: PageId) -> Option<(PageStatus, bool)> {
    let mut is_permanent = None;
    for _ in 0..=HOPS_MAX {
        let route = routes.get(&page_id)?;
        match route.status {
            PageStatus::Moved { to, permanent } => {
                page_id = to;
                is_permanent = Some(permanent && is_permanent != Some(false));
            }
            PageStatus::Unread => return None,
            PageStatus::Missing if route.is_next || is_permanent == Some(false) => return None,
            status => return Some((status, is_permanent == Some(true))),
        }
    }
    None
}
