//! Collects the signs that a crawl sees only a part of a shop, although no page has failed.
//!
//! The signs are:
//!
//! - More than a tenth of the items are known only from earlier runs: no list or sitemap leads to them any more.
//! - A list with items continues only by a button such as "Load more".
//! - The search has ended with links that it has not followed.
//!
//! The last two do not count if the sitemaps lead to items, and no link has led to an item that they lack.

use std::{collections::HashSet, fmt};

use symphony_model::stock::Stock;
use url::Url;

use super::Crawl;
use crate::{
    extract::content::PageContent,
    fetch::frontier::{Target, Via},
    hash::PageId,
    progress::findings::Severity,
    state::routes::PageStatus,
};

/// The lists and sitemaps count as broken if they lack more than one in this many items. Every shop has a few items
/// that it no longer lists.
const ITEMS_PER_UNLINKED: usize = 10;

/// Most lists with a button for more that are noted.
const SCRIPTED_LISTS_MAX: usize = 100;

#[derive(Default)]
pub(super) struct Coverage {
    /// The number of pages with an item.
    item_pages: usize,
    /// The item pages that were visited only because earlier runs know them. Sold-out items are not among them,
    /// because sitemaps and lists often leave those out.
    unlinked: Vec<PageId>,
    /// The first item that a link has led to, although sitemaps work.
    unlisted: Option<Url>,
    /// The pages that only a button continues.
    scripted_lists: Vec<(PageId, Url)>,
    /// The pages that releases up to 0.2.2 did not find.
    overlooked: HashSet<PageId>,
}

impl Crawl<'_> {
    /// Reports what the whole crawl shows, at its end. After a limit, the run is incomplete in any case.
    pub(crate) fn judge_coverage(&mut self) {
        if !self.statistics.limits_reached.is_empty() {
            return;
        }
        let Coverage { item_pages, mut unlinked, unlisted, scripted_lists, .. } = std::mem::take(&mut self.coverage);

        unlinked.retain(|page_id| self.frontier.routes.get(page_id).is_some_and(|route| !route.is_linked));
        let example = unlinked.first().and_then(|page_id| self.history.known.pages.get(page_id));
        if let Some(example) = example.filter(|_| self.exploration.is_searching) {
            let reason = format!("no list or sitemap leads to {} known products any more", unlinked.len());
            if unlinked.len() * ITEMS_PER_UNLINKED > item_pages {
                self.doubt_coverage(
                    &format!("{reason}; they are still read, but new ones may be missed"),
                    &example.url,
                );
            } else {
                self.findings.warn(format!("{reason}; they are still read"), &example.url);
            }
        }

        let are_sitemaps_enough = self.exploration.do_sitemaps_work && unlisted.is_none();
        if are_sitemaps_enough {
            return;
        }
        if let Some(url) = scripted_lists.iter().find(|(list, _)| self.has_led_to_item(*list)).map(|(_, url)| url) {
            self.doubt_coverage(
                "only a script loads the rest of a list: add a sitemap or its further pages to `start`",
                url,
            );
        }
        if self.exploration.is_searching && !self.exploration.deferred.are_all_taken() {
            let sentence =
                "the run is incomplete: no sitemap lists all products, and the shop has too many links to follow";
            self.is_partial = true;
            self.findings.add(Severity::Cut, sentence);
        }
    }

    /// Lets the run count as incomplete, because of what a page has shown.
    pub(super) fn doubt_coverage(&mut self, reason: &str, example: impl fmt::Display) {
        self.is_partial = true;
        self.findings.add_at(Severity::Cut, format!("the run is incomplete: {reason}"), example);
    }

    /// Notes what a page shows beside its items and links.
    pub(super) fn note_page(&mut self, target: &Target, content: &mut PageContent) {
        self.exploration.obstacle = self.exploration.obstacle.or(content.obstacle);
        if self.exploration.amounts.is_empty() {
            self.exploration.amounts = std::mem::take(&mut content.amounts);
        }

        let is_beside_sitemaps = self.exploration.do_sitemaps_work && matches!(target.via, Via::Link | Via::Next);
        self.note_overlooked(target.page_id, is_beside_sitemaps);
        if self.context.plan.next.is_none() {
            let without_anchor = content.next.iter().filter(|url| !content.links.contains(url));
            self.coverage.overlooked.extend(without_anchor.map(PageId::from_url));
        }

        let coverage = &mut self.coverage;
        if content.has_load_more && coverage.scripted_lists.len() < SCRIPTED_LISTS_MAX {
            coverage.scripted_lists.push((target.page_id, target.url.clone()));
        }
        if !content.has_items() {
            return;
        }
        coverage.item_pages += 1;
        let is_on_sale = || content.items.iter().any(|found| Stock::from_item(&found.item) != Some(Stock::OutOfStock));
        if target.via == Via::Known && is_on_sale() {
            coverage.unlinked.push(target.page_id);
        }
        if is_beside_sitemaps && content.items.iter().any(|found| found.canonical.is_none()) {
            coverage.unlisted.get_or_insert_with(|| target.url.clone());
        }
    }

    /// Notes a page as one that earlier releases did not find: if the caller says that this `is_so`, or if they did not find
    /// the page that has led there.
    pub(super) fn note_overlooked(&mut self, page_id: PageId, is_so: bool) {
        let parent = self.frontier.routes.get(&page_id).and_then(|route| route.parent);
        if is_so || parent.is_some_and(|parent| self.was_overlooked(parent)) {
            self.coverage.overlooked.insert(page_id);
        }
    }

    pub(super) fn was_overlooked(&self, page_id: PageId) -> bool {
        self.coverage.overlooked.contains(&page_id)
    }

    fn has_led_to_item(&self, list: PageId) -> bool {
        let mut children = self.frontier.routes.values().filter(|route| route.parent == Some(list));
        children.any(|route| matches!(route.status, PageStatus::Read { has_items: true, .. }))
    }
}
