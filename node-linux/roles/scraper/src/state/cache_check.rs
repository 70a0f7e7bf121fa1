//! Decides whether a cached page may replace a request. It may only repeat what is stored.
//!
//! An unchanged `lastmod` or `ETag` proves little: many shops keep them when a price changes. Another scraper may have
//! seen that price since, or the database may have been restored.

use std::collections::HashSet;

use super::ledger::Ledger;
use crate::{
    extract::content::{FoundItem, PageContent, Placement},
    hash::{Hash128, PageId, ValuesHash},
};

/// The present items at the start of a run.
#[derive(Default)]
pub(crate) struct CacheCheck {
    /// Sorted by `key`.
    items: Vec<StoredItem>,
    /// The pages of those items.
    pages: HashSet<PageId>,
    /// Pages that are fetched in any case.
    doubted: HashSet<PageId>,
}

struct StoredItem {
    /// Its id or its alias.
    key: Hash128,
    id: Hash128,
    content: Hash128,
    values: ValuesHash,
    page_id: PageId,
    is_listed: bool,
}

impl CacheCheck {
    /// If the ledger `may_be_outdated`, its gone items may be back, and only their pages can tell.
    pub(crate) fn new(ledger: &Ledger, may_be_outdated: bool) -> Self {
        let mut cache_check = Self { items: Vec::with_capacity(ledger.published.len()), ..Self::default() };
        for (&id, published) in &ledger.published {
            let Some(sighting) = &published.sighting else { continue };
            if published.gone {
                cache_check.doubted.extend(may_be_outdated.then_some(sighting.page_id));
                continue;
            }
            let item = |key| StoredItem {
                key,
                id,
                content: published.content,
                values: sighting.values,
                page_id: sighting.page_id,
                is_listed: sighting.listed,
            };
            cache_check.items.extend(sighting.alias.as_deref().copied().into_iter().chain([id]).map(item));
            cache_check.pages.insert(sighting.page_id);
        }
        cache_check.items.sort_unstable_by_key(|item| item.key);
        cache_check
    }

    /// Returns whether a cached page may replace a request, because it has nothing to publish. If it lacks some of its
    /// stored items, the second crawl of the run checks those.
    pub(crate) fn allows(&self, page_id: PageId, content: &PageContent) -> bool {
        let lacks_all_items = content.items.is_empty() && self.pages.contains(&page_id);
        !lacks_all_items
            && !self.doubted.contains(&page_id)
            && content.items.iter().all(|found| self.has(found, page_id))
    }

    /// Returns whether the ledger has an item as the cached page shows it, or has it from a page that takes precedence: the
    /// item's own page, or one in another language.
    fn has(&self, found: &FoundItem, page_id: PageId) -> bool {
        let item = &found.item;
        if found.placement == Placement::Mentioned && self.pages.contains(&PageId::from_text(&item.url)) {
            return true;
        }

        let mut keys = found.refined.iter().chain([&found.id]).chain(&found.aliases).chain(&found.canonical);
        let Some(stored) = keys.find_map(|key| self.find(*key)) else {
            return found.translations.iter().any(|page_id| self.pages.contains(page_id));
        };
        let is_on_other_page = stored.page_id != page_id && (stored.is_listed || found.canonical.is_some());
        if is_on_other_page {
            stored.values == ValuesHash::from_item(item)
        } else {
            stored.content == Hash128::from_content_with_id(&stored.id.to_string(), item)
        }
    }

    fn find(&self, key: Hash128) -> Option<&StoredItem> {
        self.items.get(self.items.binary_search_by_key(&key, |item| item.key).ok()?)
    }
}
