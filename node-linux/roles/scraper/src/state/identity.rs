//! Recognises a known item at another URL: after it has moved, and in another language.
//!
//! An item with a new id has *moved* if exactly one known item has its `StableKey`, this run has not seen that item, and:
//!
//! - the key is a GTIN, a SKU or a number in the URL, and the old page is vacant, or nothing links to it any more; or
//! - the key is only the name, and the old page redirects to the new one, or is unlinked and shows the same values.
//!
//! A page is *vacant* if it is missing, shows no item or redirects, or if a complete crawl has found no link to it.
//!
//! An item is a *translation* if its page names a page in another language that has the same *offer*: the same GTIN or
//! SKU, and the same price.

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
    routes::{PageStatus, Routes},
    seen::{self, SeenItems},
};
use crate::{
    extract::content::FoundItem,
    hash::{Hash128, PageId, ValuesHash},
};

/// What a run knows about the identity of items. All functions block.
#[derive(Default)]
pub(crate) struct Identities {
    folder: PathBuf,
    /// It is read when the first new item needs it.
    stored: Option<Stored>,
    /// The offers of this run on pages that exist in other languages.
    offers: HashSet<(PageId, u64)>,
    /// The values on each known page to which nothing links any more. Many shops still answer at an item's former address.
    unlinked: HashMap<PageId, HashSet<ValuesHash>>,
}

/// The items of earlier runs.
#[derive(Default)]
struct Stored {
    /// The item with each [`stable_key`]; none if several have it.
    by_key: HashMap<u64, Option<Hash128>>,
    /// The pages with items that are not gone.
    pages: HashSet<PageId>,
}

/// What a crawl has learnt about pages, when it ends.
#[derive(Default)]
pub(crate) struct PageStates {
    /// The pages that show items, or could not be read.
    occupied: HashSet<PageId>,
    /// The pages that are missing or show nothing, and those that redirect, with their target.
    vacant: HashMap<PageId, Option<PageId>>,
    is_complete: bool,
}

impl PageStates {
    pub(crate) fn from_routes(routes: &Routes, is_complete: bool) -> Self {
        let mut states = Self { is_complete, ..Self::default() };
        for (&page_id, route) in routes {
            match route.status {
                // A page to which nothing links is not occupied, so `is_vacant` takes it for vacant.
                PageStatus::Read { has_items: true, .. } if is_complete && !route.is_linked => {}
                PageStatus::Unread | PageStatus::Read { has_items: true, .. } => drop(states.occupied.insert(page_id)),
                PageStatus::Read { .. } | PageStatus::Missing => drop(states.vacant.insert(page_id, None)),
                PageStatus::Moved { to, .. } => drop(states.vacant.insert(page_id, Some(to))),
            }
        }
        states
    }

    /// Returns whether a crawl has ended before it came to a page.
    pub(super) fn is_left_out(&self, page_id: PageId) -> bool {
        !self.occupied.contains(&page_id) && !self.is_vacant(page_id)
    }

    fn is_vacant(&self, page_id: PageId) -> bool {
        self.vacant.contains_key(&page_id) || (self.is_complete && !self.occupied.contains(&page_id))
    }
}

impl Identities {
    pub(crate) fn new(folder: &Path) -> Self {
        Self { folder: folder.to_owned(), ..Self::default() }
    }

    /// Returns whether an item with an unknown id may be a known one, which only the end of the crawl tells.
    pub(crate) fn may_be_known(&mut self, found: &FoundItem, ledger: &Ledger) -> io::Result<bool> {
        let stored = match &mut self.stored {
            Some(stored) => stored,
            empty => empty.insert(Stored::read(&self.folder, ledger)?),
        };
        Ok(found.is_translation
            || found.translations.iter().any(|page_id| stored.pages.contains(page_id))
            || stored.by_key.get(&stable_key(&found.item).hash).is_some_and(Option::is_some))
    }

    /// Notes an item that the run has taken.
    pub(crate) fn note(&mut self, found: &FoundItem, page_id: PageId) {
        if !found.translations.is_empty() {
            self.offers.insert((page_id, offer(&found.item)));
        }
    }

    /// Notes an item whose page was visited only because it is known.
    pub(crate) fn note_unlinked(&mut self, found: &FoundItem, page_id: PageId) {
        self.note(found, page_id);
        self.unlinked.entry(page_id).or_default().insert(ValuesHash::from_item(&found.item));
    }

    /// Returns whether the page in another language has the same offer, or has a known item but could not be read.
    pub(crate) fn is_translated(&self, found: &FoundItem, pages: &PageStates, read: &HashSet<PageId>) -> bool {
        let offer = offer(&found.item);
        let is_known = |page_id| self.stored.as_ref().is_some_and(|stored| stored.pages.contains(&page_id));
        found.translations.iter().any(|&page_id| {
            self.offers.contains(&(page_id, offer))
                || (is_known(page_id) && !read.contains(&page_id) && !pages.is_vacant(page_id))
        })
    }

    /// Returns the known item that has moved to `page_id`: it has the same stable key, and has left its own page or that
    /// page's links.
    pub(crate) fn predecessor(
        &self,
        item: &Item,
        page_id: PageId,
        pages: &PageStates,
        ledger: &Ledger,
        seen: &SeenItems,
    ) -> Option<Hash128> {
        let StableKey { hash, is_proof } = stable_key(item);
        let id = (*self.stored.as_ref()?.by_key.get(&hash)?).filter(|id| seen.values(*id).is_none())?;
        let before = ledger.published.get(&id)?.sighting.as_ref().filter(|sighting| !sighting.listed)?.page_id;
        let left_behind = self.unlinked.get(&before);
        let has_moved = if is_proof {
            pages.is_vacant(before) || left_behind.is_some()
        } else {
            let is_copy = left_behind.is_some_and(|values| values.contains(&ValuesHash::from_item(item)));
            is_copy || pages.vacant.get(&before) == Some(&Some(page_id))
        };
        has_moved.then_some(id)
    }
}

impl Stored {
    fn read(folder: &Path, ledger: &Ledger) -> io::Result<Self> {
        let sightings = ledger.present().filter_map(|(_, published)| published.sighting.as_ref());
        let pages = sightings.filter(|sighting| !sighting.listed).map(|sighting| sighting.page_id).collect();
        let mut by_key = HashMap::new();
        seen::each_earlier(folder, |item| {
            if let Some(id) = item.id.parse().ok().filter(|id| ledger.published.contains_key(id)) {
                // A second item with the same key turns the entry into none for good.
                by_key.entry(stable_key(&item).hash).or_insert(Some(id)).take_if(|other| *other != id);
            }
        })?;
        Ok(Self { by_key, pages })
    }
}

/// What stays when the URL of an item changes: its GTIN, SKU, number or name.
pub(crate) struct StableKey {
    pub(crate) hash: u64,
    /// Whether the key proves the identity. A name does not, so it needs a redirect, or equal values on both pages.
    is_proof: bool,
}

/// Returns the best key that an item has.
pub(crate) fn stable_key(item: &Item) -> StableKey {
    // Some engines end a URL in `_ID`, after a slug that follows the title.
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
    gtin::from_item(item).map(|gtin| format!("gtin {gtin}")).or_else(|| Some(format!("sku {}", sku?)))
}
