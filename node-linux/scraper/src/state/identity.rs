//! Recognises a known product at another address: after it has moved, and in another language.

use std::{
    collections::{HashMap, HashSet},
    io,
    path::{Path, PathBuf},
};

use serde_json::Value;
use symphony_model::{
    gtin,
    item::{Item, Source},
    text::fnv,
};

use super::{
    ledger::Ledger,
    routes::{Reading, Routes},
    seen::{self, Seen},
};
use crate::{
    extract::content::Found,
    hash::{Hash128, Place},
};

/// What a run knows about the identity of products. All functions block.
#[derive(Default)]
pub(crate) struct Identities {
    folder: PathBuf,
    /// It is read when the first new item needs it.
    stored: Option<Stored>,
    /// The offers of this run on pages that exist in other languages.
    offers: HashSet<(Place, u64)>,
}

/// The items of earlier runs.
#[derive(Default)]
struct Stored {
    /// The item with each [`mark`]; none if several have it.
    by_mark: HashMap<u64, Option<Hash128>>,
    /// The pages with items that are not gone.
    pages: HashSet<Place>,
}

/// What a crawl has learnt about pages, when it ends.
#[derive(Default)]
pub(crate) struct Whereabouts {
    /// The pages that show items, or could not be read.
    occupied: HashSet<Place>,
    /// The pages that are missing or show nothing, and those that redirect, with their target.
    vacant: HashMap<Place, Option<Place>>,
    is_complete: bool,
}

impl Whereabouts {
    pub(crate) fn of(routes: &Routes, is_complete: bool) -> Self {
        let mut it = Self { is_complete, ..Self::default() };
        for (&place, route) in routes {
            match route.reading {
                Reading::Unread | Reading::Read { has_items: true, .. } => drop(it.occupied.insert(place)),
                Reading::Read { .. } | Reading::Missing => drop(it.vacant.insert(place, None)),
                Reading::Moved { to, .. } => drop(it.vacant.insert(place, Some(to))),
            }
        }
        it
    }

    fn is_vacant(&self, place: Place) -> bool {
        self.vacant.contains_key(&place) || (self.is_complete && !self.occupied.contains(&place))
    }
}

impl Identities {
    pub(crate) fn new(folder: &Path) -> Self {
        Self { folder: folder.to_owned(), ..Self::default() }
    }

    /// Returns whether an item with an unknown id may be a known one, which only the end of the crawl tells.
    pub(crate) fn may_be_known(&mut self, found: &Found, ledger: &Ledger) -> io::Result<bool> {
        let stored = match &mut self.stored {
            Some(stored) => stored,
            empty => empty.insert(Stored::read(&self.folder, ledger)?),
        };
        Ok(found.is_translation
            || found.translations.iter().any(|place| stored.pages.contains(place))
            || stored.by_mark.get(&mark(&found.item).hash).is_some_and(Option::is_some))
    }

    /// Notes an item that the run has taken.
    pub(crate) fn note(&mut self, found: &Found, place: Place) {
        if !found.translations.is_empty() {
            self.offers.insert((place, offer(&found.item)));
        }
    }

    /// Returns whether the page in another language has the same offer, or has a known item but could not be read.
    pub(crate) fn is_translated(&self, found: &Found, pages: &Whereabouts, read: &HashSet<Place>) -> bool {
        let offer = offer(&found.item);
        let is_known = |place| self.stored.as_ref().is_some_and(|stored| stored.pages.contains(&place));
        found.translations.iter().any(|&place| {
            self.offers.contains(&(place, offer))
                || (is_known(place) && !read.contains(&place) && !pages.is_vacant(place))
        })
    }

    /// Returns the known item that has moved to `place`: it has the same mark, and has left its own page.
    pub(crate) fn predecessor(
        &self,
        item: &Item,
        place: Place,
        pages: &Whereabouts,
        ledger: &Ledger,
        seen: &Seen,
    ) -> Option<Hash128> {
        let StableKey { hash, is_proof } = mark(item);
        let id = (*self.stored.as_ref()?.by_mark.get(&hash)?).filter(|id| seen.values(*id).is_none())?;
        let before = ledger.published.get(&id)?.trail.as_ref().filter(|trail| !trail.listed)?.place;
        let has_moved =
            if is_proof { pages.is_vacant(before) } else { pages.vacant.get(&before) == Some(&Some(place)) };
        has_moved.then_some(id)
    }
}

impl Stored {
    fn read(folder: &Path, ledger: &Ledger) -> io::Result<Self> {
        let trails = ledger.present().filter_map(|(_, published)| published.trail.as_ref());
        let pages = trails.filter(|trail| !trail.listed).map(|trail| trail.place).collect();
        let mut by_mark = HashMap::new();
        seen::each_earlier(folder, |item| {
            if let Some(id) = item.id.parse().ok().filter(|id| ledger.published.contains_key(id)) {
                by_mark.entry(mark(&item).hash).or_insert(Some(id)).take_if(|other| *other != id);
            }
        })?;
        Ok(Self { by_mark, pages })
    }
}

/// What stays when the URL of an item changes: its GTIN, SKU, number or name.
pub(crate) struct StableKey {
    pub(crate) hash: u64,
    /// Whether the key proves the identity. A name does not, so it counts only together with a redirect.
    is_proof: bool,
}

/// Returns the best key that an item has.
pub(crate) fn mark(item: &Item) -> StableKey {
    // Some engines end an address in `_ID`, after a slug that follows the title.
    let number = || {
        let (_, number) = item.url.trim_end_matches('/').rsplit_once('_')?;
        number.parse::<u64>().ok().map(|number| format!("number {number}"))
    };
    match code(item).or_else(number) {
        Some(code) => StableKey { hash: fnv(code.as_bytes()), is_proof: true },
        None => StableKey { hash: fnv(format!("name {}", item.title).as_bytes()), is_proof: false },
    }
}

/// Returns a hash of what an item has in every language.
fn offer(item: &Item) -> u64 {
    fnv(&serde_json::to_vec(&(code(item), item.fields.get("price"))).unwrap_or_default())
}

/// Returns the GTIN, or else a SKU that the page states.
fn code(item: &Item) -> Option<String> {
    let sku = item.fields.get("sku").and_then(Value::as_str).filter(|_| item.source("sku") != Some(Source::Url));
    gtin::of(item).map(|gtin| format!("gtin {gtin}")).or_else(|| Some(format!("sku {}", sku?)))
}
