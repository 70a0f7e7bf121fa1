//! Decides whether a cached page may replace a request. It may only repeat what is stored.
//!
//! An unchanged `lastmod` or `ETag` proves little: many shops keep them when a price changes. Another scraper may have
//! seen that price since, or the database may have been restored.

use std::collections::HashSet;

use super::ledger::Ledger;
use crate::{
    extract::content::{Found, PageContent, Standing},
    hash::{Hash128, Place, Values},
};

/// The present items at the start of a run.
#[derive(Default)]
pub(crate) struct Agreement {
    /// Sorted by `key`.
    items: Vec<StoredItem>,
    /// Their pages.
    pages: HashSet<Place>,
    /// Pages that are fetched in any case.
    doubted: HashSet<Place>,
}

struct StoredItem {
    /// Its id or its alias.
    key: Hash128,
    id: Hash128,
    content: Hash128,
    values: Values,
    place: Place,
    is_listed: bool,
}

impl Agreement {
    /// If the ledger `may_be_outdated`, its gone items may be back, and only their pages can tell.
    pub(crate) fn new(ledger: &Ledger, may_be_outdated: bool) -> Self {
        let mut agreement = Self { items: Vec::with_capacity(ledger.published.len()), ..Self::default() };
        for (&id, published) in &ledger.published {
            let Some(trail) = &published.trail else { continue };
            if published.gone {
                agreement.doubted.extend(may_be_outdated.then_some(trail.place));
                continue;
            }
            let item = |key| StoredItem {
                key,
                id,
                content: published.content,
                values: trail.values,
                place: trail.place,
                is_listed: trail.listed,
            };
            agreement.items.extend(trail.alias.as_deref().copied().into_iter().chain([id]).map(item));
            agreement.pages.insert(trail.place);
        }
        agreement.items.sort_unstable_by_key(|item| item.key);
        agreement
    }

    /// Returns whether a page has nothing to publish. The second look of a run checks the items that it lacks.
    pub(crate) fn holds_for(&self, place: Place, content: &PageContent) -> bool {
        let lacks_all_items = content.items.is_empty() && self.pages.contains(&place);
        !lacks_all_items && !self.doubted.contains(&place) && content.items.iter().all(|found| self.has(found, place))
    }

    fn has(&self, found: &Found, place: Place) -> bool {
        let item = &found.item;
        if found.standing == Standing::Mentioned && self.pages.contains(&Place::of_text(&item.url)) {
            return true;
        }

        let mut keys = found.refined.iter().chain([&found.id]).chain(&found.aliases).chain(&found.canonical);
        let Some(stored) = keys.find_map(|key| self.find(*key)) else {
            return found.translations.iter().any(|place| self.pages.contains(place));
        };
        let is_on_other_page = stored.place != place && (stored.is_listed || found.canonical.is_some());
        if is_on_other_page {
            stored.values == Values::of(item)
        } else {
            stored.content == Hash128::of_content_under(&stored.id.to_string(), item)
        }
    }

    fn find(&self, key: Hash128) -> Option<&StoredItem> {
        self.items.get(self.items.binary_search_by_key(&key, |item| item.key).ok()?)
    }
}
