//! The links that wait until the sitemaps are read. The most promising come first.

use std::collections::{BTreeMap, HashSet};

use url::Url;

use crate::{extract::looks_like_an_item, fetch::frontier::Via, hash::PageId};

/// Most links that wait.
pub(super) const DEFERRED_LINKS_MAX: usize = 10_000;

#[derive(Default)]
pub(super) struct DeferredLinks {
    links: BTreeMap<(Rank, usize), DeferredLink>,
    /// The pages of these links, and of those that were taken.
    pages: HashSet<PageId>,
    /// The number of links that were ever added.
    added: usize,
    has_lost_links: bool,
}

pub(super) struct DeferredLink {
    pub(super) url: Url,
    pub(super) page_id: PageId,
    pub(super) via: Via,
    /// The page with the link.
    pub(super) parent: PageId,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Item,
    List,
    /// It has a query, and is not the next page of a list.
    Filter,
}

impl DeferredLinks {
    pub(super) fn push(&mut self, link: DeferredLink) {
        if !self.pages.insert(link.page_id) {
            return;
        }
        let rank = match link.via {
            _ if looks_like_an_item(&link.url) => Rank::Item,
            Via::Link if link.url.query().is_some() => Rank::Filter,
            _ => Rank::List,
        };
        self.added += 1;
        self.links.insert((rank, self.added), link);

        if self.links.len() > DEFERRED_LINKS_MAX
            && let Some((_, lost)) = self.links.pop_last()
        {
            self.pages.remove(&lost.page_id);
            self.has_lost_links = true;
        }
    }

    pub(super) fn pop(&mut self) -> Option<DeferredLink> {
        self.links.pop_first().map(|(_, link)| link)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &DeferredLink> {
        self.links.values()
    }

    /// Returns whether every link that was added has been taken.
    pub(super) fn are_all_taken(&self) -> bool {
        self.links.is_empty() && !self.has_lost_links
    }
}
