//! How each page was reached and read. This decides whether a missing item is gone.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    io,
    path::Path,
};

use serde::{Deserialize, Serialize};
use url::Url;

use super::{
    files,
    ledger::{Ledger, Trail},
    seen::Earlier,
    unknown_lines::ForeignLines,
};
use crate::{extract::tracking::without_tracking, hash::Place};

const FILE: &str = "routes.jsonl";

/// Longest chain of redirects that is followed.
pub(crate) const HOPS_MAX: u8 = 5;

/// A page that the current run knows.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Route {
    /// The first page that linked to it; none for a start page.
    pub(crate) parent: Option<Place>,
    /// Whether it continues a list.
    pub(crate) is_next: bool,
    pub(crate) reading: Reading,
}

/// What a visit has shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reading {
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
        to: Place,
        permanent: bool,
    },
}

/// The pages of the current run.
pub(crate) type Routes = HashMap<Place, Route>;

/// What earlier runs have learnt about the pages of a site.
#[derive(Debug, Default)]
pub(crate) struct Past {
    pages: HashMap<Place, PastPage>,
    /// The pages that have shown an item of their own, not in a list.
    pub(crate) item_pages: HashSet<Place>,
    /// For each of those, the others of them to which it has led.
    pub(crate) children: HashMap<Place, Vec<Url>>,
    /// Whether a page has changed although the sitemap said that it had not.
    pub(crate) sitemap_is_stale: bool,
    /// When an item was last seen, in milliseconds since the Unix epoch.
    pub(crate) last_run_ms: i64,
    foreign: ForeignLines,
}

/// The part of the [`Past`] that the items do not show.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Ways {
    pub(crate) pages: BTreeMap<Place, PastPage>,
    pub(crate) sitemap_is_stale: bool,
}

/// A page as an earlier run has found it. Its JSON is the pair `[parent, keyless]`.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(from = "(Option<Place>, u32)", into = "(Option<Place>, u32)")]
pub(crate) struct PastPage {
    parent: Option<Place>,
    /// Number of items without their key.
    keyless: u32,
}

impl From<(Option<Place>, u32)> for PastPage {
    fn from((parent, keyless): (Option<Place>, u32)) -> Self {
        Self { parent, keyless }
    }
}

impl From<PastPage> for (Option<Place>, u32) {
    fn from(page: PastPage) -> Self {
        (page.parent, page.keyless)
    }
}

/// What a run shows about the place of an item that it has not seen.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Absence {
    /// The place was read properly.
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
    Page(Place, PastPage),
    SitemapIsStale,
}

impl Past {
    /// Reads the file in a site's folder. Blocks.
    pub(crate) fn read(folder: &Path) -> io::Result<Self> {
        let mut past = Self::default();
        past.foreign = ForeignLines::scan(&folder.join(FILE), |line| {
            match serde_json::from_slice(line) {
                Ok(Line::Page(place, page)) => drop(past.pages.insert(place, page)),
                Ok(Line::SitemapIsStale) => past.sitemap_is_stale = true,
                Err(_) => return Ok(false),
            }
            Ok(true)
        })?;
        Ok(past)
    }

    /// Adds what another scraper has found.
    pub(crate) fn adopt(&mut self, ways: Ways) {
        self.pages.extend(ways.pages);
        self.sitemap_is_stale |= ways.sitemap_is_stale;
    }

    /// Adds what the known items tell.
    pub(crate) fn learn(&mut self, ledger: &Ledger) {
        let trails = ledger.published.values().filter_map(|published| published.trail.as_ref());
        self.item_pages = trails.filter(|trail| !trail.listed).map(|trail| trail.place).collect();
        self.last_run_ms = ledger.published.values().map(|published| published.seen_at_ms).max().unwrap_or_default();
    }

    /// Finds the addresses of the [`Past::children`], after [`Past::learn`]. Blocks.
    pub(crate) fn find_children(&mut self, folder: &Path, ledger: &Ledger) -> io::Result<()> {
        let children = ledger.present().filter_map(|(id, published)| {
            let trail = published.trail.as_ref().filter(|trail| !trail.listed)?;
            let parent = self.pages.get(&trail.place)?.parent.filter(|parent| self.item_pages.contains(parent))?;
            Some((*id, published.content, parent))
        });
        let children: Vec<_> = children.collect();
        let earlier = Earlier::find(folder, &children.iter().map(|(id, ..)| *id).collect())?;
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
    ) -> io::Result<Ways> {
        let mut pages = BTreeMap::new();
        for trail in ledger.present().filter_map(|(_, published)| published.trail.as_ref()) {
            let mut next = Some(trail.place);
            while let Some(place) = next.filter(|place| !pages.contains_key(place)) {
                let Some(page) = self.updated(place, routes) else { break };
                pages.insert(place, page);
                next = page.parent;
            }
        }
        files::replace(&folder.join(FILE), |file| {
            self.foreign.write(file)?;
            let lines = pages.iter().map(|(place, page)| Line::Page(*place, *page));
            let mut lines = sitemap_is_stale.then_some(Line::SitemapIsStale).into_iter().chain(lines);
            lines.try_for_each(|line| writeln!(file, "{}", serde_json::to_string(&line)?))
        })?;
        Ok(Ways { pages, sitemap_is_stale })
    }

    /// Returns a page and those that have led to it, up to a start page if the whole way is known.
    pub(crate) fn way(&self, place: Place) -> impl Iterator<Item = Place> {
        std::iter::successors(Some(place), |place| self.pages.get(place)?.parent).take(self.pages.len() + 1)
    }

    /// Returns whether one of these start pages has led to a page.
    pub(crate) fn leads_to(&self, place: Place, start: &[Url]) -> bool {
        let root = self.way(place).last();
        start.iter().any(|url| Some(Place::of(&without_tracking(url))) == root)
    }

    /// Returns what this run shows about the place of an item that it has not seen.
    ///
    /// If nothing links to the place any more, the last page on the way to it must have done the work of a list.
    pub(crate) fn absence(&self, routes: &Routes, trail: &Trail) -> Absence {
        let is_confirmed = if routes.contains_key(&trail.place) {
            match destination(routes, trail.place) {
                Some((Reading::Read { has_items: true, keyless, .. }, _)) => {
                    self.pages.get(&trail.place).is_none_or(|page| keyless <= page.keyless)
                }
                // Shops redirect from a product that they have dropped to its category.
                Some((Reading::Read { leads_on, .. }, is_for_good)) => leads_on && is_for_good,
                other => other.is_some(),
            }
        } else if let Some(last) = self.way(trail.place).find(|place| routes.contains_key(place)) {
            matches!(destination(routes, last), Some((Reading::Read { leads_on: true, .. } | Reading::Missing, _)))
        } else {
            let has_root = self.way(trail.place).last().is_some_and(|root| self.pages.contains_key(&root));
            return if has_root { Absence::Dropped } else { Absence::Unknown };
        };
        if is_confirmed { Absence::Confirmed } else { Absence::Doubtful }
    }

    fn updated(&self, place: Place, routes: &Routes) -> Option<PastPage> {
        let before = self.pages.get(&place).copied();
        let Some(route) = routes.get(&place) else { return before };
        let keyless = match route.reading {
            // More items without a key than before may be known items whose key has vanished.
            Reading::Read { keyless, .. } => before.map_or(keyless, |before| keyless.min(before.keyless)),
            _ => before.map_or(0, |before| before.keyless),
        };
        Some(PastPage { parent: route.parent, keyless })
    }
}

/// Returns whether a page of this run shows nothing, or a list continues on one that was not read.
pub(crate) fn has_blank_page(routes: &Routes) -> bool {
    let is_blank = |reading| matches!(reading, Reading::Read { has_items: false, leads_on: false, .. });
    routes.iter().any(|(place, route)| match destination(routes, *place) {
        Some((reading, _)) => is_blank(reading),
        None => route.is_next,
    })
}

/// Follows redirects. Returns the page at their end if it is read or missing, and whether only permanent redirects lead
/// there. A missing page counts only if no list continues there, and no temporary redirect leads there.
fn destination(routes: &Routes, mut place: Place) -> Option<(Reading, bool)> {
    let mut is_for_good = None;
    for _ in 0..=HOPS_MAX {
        let route = routes.get(&place)?;
        match route.reading {
            Reading::Moved { to, permanent } => {
                place = to;
                is_for_good = Some(permanent && is_for_good != Some(false));
            }
            Reading::Unread => return None,
            Reading::Missing if route.is_next || is_for_good == Some(false) => return None,
            reading => return Some((reading, is_for_good == Some(true))),
        }
    }
    None
}
