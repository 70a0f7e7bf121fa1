//! How each page was reached and read. This decides whether a missing item is gone.

use std::{
    collections::{HashMap, HashSet},
    io,
    path::Path,
};

use serde::{Deserialize, Serialize};

use super::{
    files,
    foreign::ForeignLines,
    ledger::{Ledger, Trail},
};
use crate::hash::Place;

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
    /// Whether a page has changed although the sitemap said that it had not.
    pub(crate) sitemap_is_stale: bool,
    /// When an item was last seen, in milliseconds since the Unix epoch.
    pub(crate) last_run_ms: i64,
    foreign: ForeignLines,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct PastPage(Option<Place>, u32);

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Line {
    /// A page, its parent, and its items without a key.
    Page(Place, PastPage),
    SitemapIsStale,
}

impl Past {
    /// Reads the file in a site's folder. Blocks.
    pub(crate) fn read(folder: &Path, ledger: &Ledger) -> io::Result<Self> {
        let trails = ledger.published.values().filter_map(|published| published.trail.as_ref());
        let item_pages = trails.filter(|trail| !trail.listed).map(|trail| trail.place).collect();
        let last_run_ms = ledger.published.values().map(|published| published.seen_at_ms).max().unwrap_or_default();
        let mut past = Self { item_pages, last_run_ms, ..Self::default() };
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

    /// Writes the way to each item that is not gone, as this run or else an earlier one has found it. Blocks.
    pub(crate) fn write(
        &self,
        folder: &Path,
        routes: &Routes,
        ledger: &Ledger,
        sitemap_is_stale: bool,
    ) -> io::Result<()> {
        let mut written = HashSet::new();
        files::replace(&folder.join(FILE), |file| {
            self.foreign.write(file)?;
            let mut push = |line: Line| writeln!(file, "{}", serde_json::to_string(&line)?);
            if sitemap_is_stale {
                push(Line::SitemapIsStale)?;
            }
            for trail in ledger.present().filter_map(|(_, published)| published.trail.as_ref()) {
                let mut next = Some(trail.place);
                while let Some(place) = next.filter(|place| written.insert(*place)) {
                    let Some(page) = self.updated(place, routes) else { break };
                    push(Line::Page(place, page))?;
                    next = page.0;
                }
            }
            Ok(())
        })
    }

    /// Returns whether this run has properly read the place of an item that it has not seen.
    ///
    /// If nothing links to the place any more, the last page on the way to it must have done the work of a list.
    pub(crate) fn confirms_absence(&self, routes: &Routes, trail: &Trail) -> bool {
        if routes.contains_key(&trail.place) {
            return match destination(routes, trail.place) {
                Some((Reading::Read { has_items: true, keyless, .. }, _)) => {
                    self.pages.get(&trail.place).is_none_or(|page| keyless <= page.1)
                }
                // Shops redirect from a product that they have dropped to its category.
                Some((Reading::Read { leads_on, .. }, is_for_good)) => leads_on && is_for_good,
                other => other.is_some(),
            };
        }
        let way = std::iter::successors(Some(trail.place), |place| self.pages.get(place)?.0);
        let last = way.take(self.pages.len() + 1).find(|place| routes.contains_key(place));
        last.is_none_or(|place| {
            matches!(destination(routes, place), Some((Reading::Read { leads_on: true, .. } | Reading::Missing, _)))
        })
    }

    fn updated(&self, place: Place, routes: &Routes) -> Option<PastPage> {
        let before = self.pages.get(&place).copied();
        let Some(route) = routes.get(&place) else { return before };
        let keyless = match route.reading {
            // More items without a key than before may be known items whose key has vanished.
            Reading::Read { keyless, .. } => before.map_or(keyless, |before| keyless.min(before.1)),
            _ => before.map_or(0, |before| before.1),
        };
        Some(PastPage(route.parent, keyless))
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
                (place, is_for_good) = (to, Some(permanent && is_for_good != Some(false)));
            }
            Reading::Unread => return None,
            Reading::Missing if route.is_next || is_for_good == Some(false) => return None,
            reading => return Some((reading, is_for_good == Some(true))),
        }
    }
    None
}
