//! Tells which changes of a run come from another version of the page reader, and not from the site. All functions
//! block.
//!
//! The version is recorded among the cached pages. A folder of release 0.2.1 or earlier has no record. The
//! site's notes in the database have a copy.
//!
//! When a run finds another version in the record:
//!
//! 1. The page cache is set aside as the *former* cache, and all present items become *outdated*.
//! 2. An outdated item that differs gets a `Cause`. That is `Reader` if its page has the same bytes as in the former cache,
//!    where it gave the stored values. Otherwise it is `Unknown`, because the site may have changed too.
//! 3. An item stops being outdated when a run has seen it, or when it is gone. With the last one, the former cache is
//!    deleted.

use std::{
    collections::{BTreeSet, HashMap, HashSet},
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
};

use serde::{Deserialize, Serialize};
use symphony_adapters::unix_time::now_ms;
use symphony_model::{
    change::reading::{Cause, PAGE_READER},
    item::Item,
};

use super::{
    files,
    ledger::Ledger,
    page_cache::{FORMER_FILE, PageCache, PageDigest, RECORD_FILE},
    routes::{PageStatus, Routes},
    seen::SeenItems,
    spool,
};
use crate::{
    extract::content::{FoundItem, Placement},
    hash::{Hash128, PageId, ValuesHash},
    page::Validators,
};

/// Time after the upgrade for which `UnaskedItems` are kept. Within it, a broken list may heal, or runs that a limit cuts
/// may get through the shop.
const UNASKED_MS: i64 = 14 * 24 * 3_600_000;

/// Which version has read a site.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct ReaderRecord {
    version: u32,
    /// The present items that only another version has read.
    outdated: BTreeSet<Hash128>,
    /// False while only releases up to 0.2.2 have read the site. They have overlooked items that a sitemap lacks, and
    /// have taken items for gone without asking their pages.
    #[serde(default)]
    asks_own_pages: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    unasked: Option<UnaskedItems>,
}

/// The items that a release up to 0.2.2 has taken for gone. One that turns up may have been on sale all the time.
#[derive(Clone, Serialize, Deserialize)]
struct UnaskedItems {
    ids: BTreeSet<Hash128>,
    until_ms: i64,
}

/// The first reading of a site's items by this version.
pub(crate) struct ReaderUpgrade {
    folder: PathBuf,
    record: ReaderRecord,
    /// Whether the folder had a former cache, outdated items or unasked items when it was opened. Then `finish` must write
    /// the record.
    is_unfinished: bool,
    cache: Arc<PageCache>,
    former: Option<PageCache>,
    /// The number of outdated items on each page. The pages of their variants have 0.
    outdated_pages: HashMap<PageId, usize>,
    /// The pages on which this run has recognised variants.
    split_pages: HashSet<PageId>,
    /// The page that was compared last, because the items of a page come together.
    compared: Option<PageId>,
    /// What the other version has read there, if the page is unchanged.
    unchanged: Option<FormerItems>,
}

/// A line in the cache of any version since release 0.2.
#[derive(Deserialize)]
struct AnyPage {
    #[serde(default)]
    validators: Validators,
    evidence: Option<PageDigest>,
}

/// The items in a line of the releases 0.2 and 0.2.1, which has no evidence.
#[derive(Deserialize)]
struct ReleasedPage {
    content: ReleasedContent,
}

#[derive(Deserialize)]
struct ReleasedContent {
    items: Vec<ReleasedItem>,
}

#[derive(Deserialize)]
struct ReleasedItem {
    id: Hash128,
    item: Item,
}

struct FormerItems {
    ids: HashSet<Hash128>,
    values: HashSet<ValuesHash>,
}

impl ReaderUpgrade {
    /// Opens the folder of a site's pages. If another version has filled it, all present items are outdated.
    pub(crate) fn open(folder: PathBuf, fingerprint: Hash128, ledger: &Ledger) -> io::Result<Self> {
        fs::create_dir_all(&folder)?;
        let content = files::read(&folder.join(RECORD_FILE))?.unwrap_or_default();
        let mut record: ReaderRecord = serde_json::from_slice(&content).unwrap_or_default();
        if record.version != PAGE_READER {
            set_cache_aside(&folder)?;
            let outdated = ledger.present().map(|(id, _)| *id).collect();
            let asks_own_pages = record.asks_own_pages || ledger.published.is_empty();
            record = ReaderRecord { version: PAGE_READER, outdated, asks_own_pages, ..record };
            record.write(&folder)?;
        }

        let former =
            Some(folder.join(FORMER_FILE)).filter(|path| path.exists()).map(PageCache::open_file).transpose()?;
        Ok(Self {
            cache: Arc::new(PageCache::open(&folder, fingerprint)?),
            is_unfinished: former.is_some() || !record.outdated.is_empty() || record.unasked.is_some(),
            folder,
            record,
            former,
            outdated_pages: HashMap::new(),
            split_pages: HashSet::new(),
            compared: None,
            unchanged: None,
        })
    }

    /// Returns the cache of this version.
    pub(crate) fn cache(&self) -> Arc<PageCache> {
        Arc::clone(&self.cache)
    }

    /// Returns whether pages are compared with the cache of another version.
    pub(crate) fn has_former_cache(&self) -> bool {
        self.former.is_some()
    }

    pub(crate) fn has_outdated_items(&self) -> bool {
        !self.record.outdated.is_empty()
    }

    /// Takes over the record of the database, which decides about the items with these `ids`.
    pub(crate) fn adopt(&mut self, stored: &ReaderRecord, ids: impl Iterator<Item = Hash128>) {
        let is_outdated = |id: &Hash128| stored.version != PAGE_READER || stored.outdated.contains(id);
        self.record.outdated.retain(is_outdated);
        self.record.outdated.extend(ids.filter(is_outdated));
        // Without notes, no version is known.
        if stored.version != 0 {
            self.record.asks_own_pages = stored.asks_own_pages;
            self.record.unasked.clone_from(&stored.unasked);
        }
    }

    /// Finds the pages of the outdated items, when the ledger agrees with the database.
    pub(crate) fn begin(&mut self, ledger: &Ledger) {
        if self.follows_former_rules() {
            let ids = ledger.published.iter().filter(|(_, published)| published.gone).map(|(id, _)| *id).collect();
            self.record.unasked = Some(UnaskedItems { ids, until_ms: now_ms().saturating_add(UNASKED_MS) });
        }
        self.record.unasked.take_if(|unasked| unasked.until_ms < now_ms());

        let outdated = self.record.outdated.iter().filter_map(|id| ledger.published.get(id));
        for sighting in outdated.filter(|published| !published.gone).filter_map(|published| published.sighting.as_ref())
        {
            *self.outdated_pages.entry(sighting.page_id).or_default() += 1;
        }
    }

    /// Notes the pages that a page names as those of its `variants`.
    pub(crate) fn note_variants(&mut self, page_id: PageId, variants: &[PageId]) {
        if self.outdated_pages.contains_key(&page_id) {
            for variant in variants {
                self.outdated_pages.entry(*variant).or_default();
            }
        }
    }

    /// Returns why an item may differ from what is published under `id`; none if no other version has a part in that.
    pub(crate) fn cause(&mut self, id: Hash128, found: &FoundItem, page_id: PageId, ledger: &Ledger) -> Option<Cause> {
        let before = ledger.published.get(&id);
        if let Some(before) = before.filter(|before| !before.gone) {
            if !self.record.outdated.contains(&id) {
                return None;
            }
            let is_same = before.sighting.as_ref().is_some_and(|sighting| self.has_given(page_id, sighting.values));
            return Some(if is_same { Cause::Reader } else { Cause::Unknown });
        }

        let is_outdated_page = self.outdated_pages.contains_key(&page_id);
        if is_outdated_page && before.is_none() && found.placement == Placement::Page {
            self.split_pages.insert(page_id);
            return Some(Cause::Reader);
        }
        let was_overlooked = self.unchanged(page_id).is_some_and(|former| !former.ids.contains(&found.id));
        if was_overlooked { Some(Cause::Reader) } else { is_outdated_page.then_some(Cause::Unknown) }
    }

    /// Returns whether an item would pass for new or for back, although it has probably been on sale all the time. It
    /// `was_overlooked` if earlier releases did not find its page, and `is_discovered` if no start page shows it.
    pub(crate) fn is_late_find(&self, id: Hash128, ledger: &Ledger, was_overlooked: bool, is_discovered: bool) -> bool {
        if ledger.published.contains_key(&id) {
            is_discovered && self.record.unasked.as_ref().is_some_and(|unasked| unasked.ids.contains(&id))
        } else {
            was_overlooked && self.follows_former_rules()
        }
    }

    /// Returns whether an item is missing only because of this version: its page is the same, or variants replace it.
    pub(crate) fn has_dropped(&mut self, id: Hash128, ledger: &Ledger, routes: &Routes) -> bool {
        let sighting = ledger.published.get(&id).and_then(|published| published.sighting.as_ref());
        let Some(sighting) = sighting.filter(|_| self.record.outdated.contains(&id)) else { return false };
        let is_split =
            self.split_pages.contains(&sighting.page_id) && self.outdated_pages.get(&sighting.page_id) == Some(&1);
        let is_read =
            routes.get(&sighting.page_id).is_some_and(|route| matches!(route.status, PageStatus::Read { .. }));
        is_split || (is_read && self.has_given(sighting.page_id, sighting.values))
    }

    /// Records what a run has read. Returns the record for the database. A run that `has_seen_all` has met no missing page either.
    pub(crate) fn finish(mut self, ledger: &Ledger, seen: &SeenItems, has_seen_all: bool) -> io::Result<ReaderRecord> {
        let is_present = |id: &Hash128| ledger.published.get(id).is_some_and(|published| !published.gone);
        self.record.outdated.retain(|id| is_present(id) && seen.values(*id).is_none());
        self.record.asks_own_pages |= seen.ids().next().is_some();
        if let Some(unasked) = &mut self.record.unasked {
            unasked.ids.retain(|id| !has_seen_all && !is_present(id));
        }
        self.record.unasked.take_if(|unasked| unasked.ids.is_empty());

        if self.is_unfinished || self.has_outdated_items() || self.record.unasked.is_some() {
            self.record.write(&self.folder)?;
        }
        if self.former.is_some() && !self.has_outdated_items() {
            spool::remove(&self.folder.join(FORMER_FILE))?;
        }
        Ok(self.record)
    }

    /// Returns whether the site's state is that of a release up to 0.2.2.
    fn follows_former_rules(&self) -> bool {
        !self.record.asks_own_pages && self.has_outdated_items()
    }

    /// Returns whether the other version has read these values from the page as it is now.
    fn has_given(&mut self, page_id: PageId, values: ValuesHash) -> bool {
        self.unchanged(page_id).is_some_and(|former| former.values.contains(&values))
    }

    fn unchanged(&mut self, page_id: PageId) -> Option<&FormerItems> {
        if self.compared.replace(page_id) != Some(page_id) {
            self.unchanged = self.compare(page_id);
        }
        self.unchanged.as_ref()
    }

    /// Returns what the other version has read on a page, if that is known to be unchanged.
    fn compare(&self, page_id: PageId) -> Option<FormerItems> {
        let former = self.former.as_ref()?;
        let line = former.find(page_id)?;
        let before: AnyPage = former.load(page_id, line)?;
        let now: AnyPage = self.cache.load(page_id, self.cache.find(page_id)?)?;
        let items = match before.evidence {
            Some(evidence) => evidence.has_same_bytes(&now.evidence?).then_some(evidence.items)?,
            // Many shops send the date of their template as `Last-Modified`, so that alone proves nothing.
            None if now.validators.etag.is_some() && now.validators == before.validators => {
                let page: ReleasedPage = former.load(page_id, line)?;
                page.content.items.iter().map(|found| (found.id, ValuesHash::from_item(&found.item))).collect()
            }
            None => return None,
        };
        Some(FormerItems { ids: items.keys().copied().collect(), values: items.into_values().collect() })
    }
}

impl ReaderRecord {
    fn write(&self, folder: &Path) -> io::Result<()> {
        files::replace(&folder.join(RECORD_FILE), |file| Ok(serde_json::to_writer(file, self)?))
    }
}

/// Makes the cache in a folder the former one.
fn set_cache_aside(folder: &Path) -> io::Result<()> {
    let is_cache = |file: &files::FinishedFile| Path::new(&file.name).extension().is_some_and(|it| it == "jsonl");
    match files::list(folder)?.into_iter().find(|file| is_cache(file) && file.size > 0) {
        Some(cache) => fs::rename(folder.join(cache.name), folder.join(FORMER_FILE)),
        None => Ok(()),
    }
}
