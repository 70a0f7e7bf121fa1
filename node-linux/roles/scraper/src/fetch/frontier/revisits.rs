//! The pages of a shop that earlier runs have visited. They wait until no other page does, and the longest unseen comes
//! first. So runs that `pages_max` cuts take turns through the whole shop.

use std::collections::{BTreeSet, HashMap};

use super::{Target, Via};
use crate::hash::PageId;

/// A page that waits.
pub(super) struct Revisit {
    pub(super) target: Target,
    pub(super) parent: PageId,
}

#[derive(Default)]
pub(super) struct Revisits {
    /// The latest visit of each page. A greater number is a later visit.
    visits: HashMap<PageId, i64>,
    latest_visit: i64,
    waiting: HashMap<PageId, Revisit>,
    /// The waiting pages of known items and the other waiting pages, by their latest visits.
    item_pages: BTreeSet<(i64, PageId)>,
    others: BTreeSet<(i64, PageId)>,
    /// Most pages of each kind. A run cannot visit more.
    capacity: usize,
}

impl Revisits {
    pub(super) fn new(visits: HashMap<PageId, i64>, capacity: usize) -> Self {
        let latest_visit = visits.values().copied().max().unwrap_or_default();
        Self { visits, latest_visit, capacity, ..Self::default() }
    }

    pub(super) fn len(&self) -> usize {
        self.waiting.len()
    }

    pub(super) fn item_pages(&self) -> usize {
        self.item_pages.len()
    }

    pub(super) fn was_visited(&self, page_id: PageId) -> bool {
        self.visits.contains_key(&page_id)
    }

    /// Returns the waiting pages that have no known item, the longest unseen first.
    pub(super) fn others(&self) -> impl Iterator<Item = &Target> {
        self.others.iter().filter_map(|(_, page_id)| Some(&self.waiting.get(page_id)?.target))
    }

    /// Lets a page wait. If its kind then exceeds `capacity`, the page that was visited last is left to a later run, and
    /// this returns false.
    pub(super) fn push(&mut self, revisit: Revisit) -> bool {
        let page_id = revisit.target.page_id;
        let kind = if revisit.target.via == Via::Known { &mut self.item_pages } else { &mut self.others };
        kind.insert((self.visits.get(&page_id).copied().unwrap_or_default(), page_id));
        self.waiting.insert(page_id, revisit);

        let surplus = if kind.len() > self.capacity { kind.pop_last() } else { None };
        surplus.and_then(|(_, page_id)| self.waiting.remove(&page_id)).is_none()
    }

    /// Notes a way to a page. Returns whether the page waits.
    pub(super) fn link(&mut self, page_id: PageId, via: Via, parent: Option<PageId>) -> bool {
        let Some(revisit) = self.waiting.get_mut(&page_id) else { return false };
        // Any link replaces `Via::Known`. A sitemap also replaces a link, because only a sitemap has the time of the last
        // change.
        if revisit.target.via == Via::Known || matches!(via, Via::Sitemap(_)) {
            revisit.target.via = via;
            revisit.parent = parent.unwrap_or(revisit.parent);
        }
        true
    }

    /// Takes the longest unseen page.
    pub(super) fn pop(&mut self) -> Option<Revisit> {
        let (_, page_id) = *self.item_pages.first().into_iter().chain(self.others.first()).min()?;
        self.take(page_id)
    }

    /// Takes the longest unseen page of a known item.
    pub(super) fn pop_item_page(&mut self) -> Option<Revisit> {
        self.take(self.item_pages.first()?.1)
    }

    /// Takes the page of the known item that a random number chooses.
    pub(super) fn pop_any_item_page(&mut self, random: u32) -> Option<Revisit> {
        let place = usize::try_from(random).ok()?.checked_rem(self.item_pages.len())?;
        self.take(self.item_pages.iter().nth(place)?.1)
    }

    pub(super) fn take(&mut self, page_id: PageId) -> Option<Revisit> {
        let revisit = self.waiting.remove(&page_id)?;
        let key = (self.visits.get(&page_id).copied().unwrap_or_default(), page_id);
        self.item_pages.remove(&key);
        self.others.remove(&key);
        Some(revisit)
    }

    /// Notes the visit of a page that does not wait.
    pub(super) fn note_visit(&mut self, page_id: PageId) {
        self.latest_visit = self.latest_visit.saturating_add(1);
        self.visits.insert(page_id, self.latest_visit);
    }

    pub(super) fn take_visits(&mut self) -> HashMap<PageId, i64> {
        std::mem::take(&mut self.visits)
    }
}
