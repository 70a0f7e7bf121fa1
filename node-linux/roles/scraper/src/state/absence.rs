//! Tells what a run shows about a known item that it has not seen.
//!
//! Where the crawl looks for items by itself, only the answer of an item's own page counts. Where the user has
//! selected the lists or links, an item is also absent when a list that works no longer leads to it.
//!
//! | the item's own page | the item is |
//! |---|---|
//! | answers 404 or 410, shows only other items, or redirects permanently to a list | gone |
//! | shows no item, redirects temporarily to a page without one, or leads to another host | unconfirmed |
//! | fails, or shows a challenge | unconfirmed, however long that lasts |
//!
//! An unconfirmed item stays as it is stored. In the second case, it is gone once runs have missed it for a day and
//! nothing links to it. That takes a run which no limit cuts, and which reads at least half of the items.

use super::{
    ledger::{Published, Sighting},
    routes::{HOPS_MAX, PageStatus, RouteHistory, Routes},
};
use crate::{
    hash::{Hash128, PageId},
    plan::SitePlan,
};

/// Time for which a page that shows nothing is taken for a passing fault, in milliseconds.
const DOUBT_MS: i64 = 24 * 3600 * 1000;

/// What a run shows about the page of an item that it has not seen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Absence {
    /// The page was read properly, and lacks the item.
    Confirmed,
    /// The page was not read properly, so the item may still be there.
    Doubtful,
    /// The page has lacked the item for a day, and nothing links there. That also fits a shop that is closed for
    /// maintenance.
    Abandoned,
    /// The settings no longer lead there.
    Dropped,
    /// The way there is not known.
    Unknown,
}

/// The pages of a run, and those of the runs before it.
pub(crate) struct Evidence<'a> {
    pub(crate) plan: &'a SitePlan,
    pub(crate) history: &'a RouteHistory,
    pub(crate) routes: &'a Routes,
    /// Whether no page has failed, and no limit was reached.
    pub(crate) is_complete: bool,
    /// Whether a limit was reached, so that a page may not have been tried.
    pub(crate) has_cut: bool,
}

/// The page at the end of the redirects from another.
#[derive(Clone, Copy)]
struct Destination {
    status: PageStatus,
    is_next: bool,
    redirects: Redirects,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Redirects {
    None,
    Permanent,
    /// At least one of the redirects is temporary.
    Temporary,
}

impl Evidence<'_> {
    pub(crate) fn absence(&self, id: Hash128, published: &Published) -> Absence {
        if self.plan.explores() {
            return self.by_own_page(id, published);
        }
        published.sighting.as_ref().map_or(Absence::Unknown, |sighting| self.by_route(sighting))
    }

    /// Returns whether the runs before this one have missed an item for too short a time to rule out a passing fault.
    pub(crate) fn is_recent(&self, published: &Published) -> bool {
        self.history.last_run_ms.saturating_sub(published.seen_at_ms) < DOUBT_MS
    }

    /// Returns whether a page shows nothing, or a list continues on one that was not read.
    pub(crate) fn has_blank_page(&self) -> bool {
        self.routes.iter().any(|(page_id, route)| match self.answer(*page_id) {
            Some(Destination { status, .. }) => {
                matches!(status, PageStatus::Read { has_items: false, leads_on: false, .. })
            }
            None => route.is_next,
        })
    }

    fn by_own_page(&self, id: Hash128, published: &Published) -> Absence {
        let known = &self.history.known;
        let Some(page_id) = known.page_of(id, published) else { return Absence::Doubtful };
        let Some(route) = self.routes.get(&page_id) else {
            let is_dropped = self.is_complete && known.dropped.contains(&page_id);
            return if is_dropped { Absence::Dropped } else { Absence::Doubtful };
        };

        if self.has_left(page_id) {
            return Absence::Confirmed;
        }

        // Some shops answer for a deleted item with a notice and the status 200, or with a redirect for now or to another host.
        let leaves_site = matches!(route.status, PageStatus::Moved { to, .. } if !self.routes.contains_key(&to));
        let has_answered = leaves_site || self.destination(page_id).is_some();
        let is_abandoned = has_answered && !route.is_linked && !self.has_cut && !self.is_recent(published);
        if is_abandoned { Absence::Abandoned } else { Absence::Doubtful }
    }

    /// Judges an item by the chain of pages that has led to it, such as start page, category and item page.
    ///
    /// The last page of the chain that this run has reached decides. If that is not the item's own page, nothing links there
    /// any more. The absence is then confirmed only if that last page still works as a list, or is missing.
    fn by_route(&self, sighting: &Sighting) -> Absence {
        let is_confirmed = match self.history.ancestors(sighting.page_id).find(|it| self.routes.contains_key(it)) {
            Some(page_id) if page_id == sighting.page_id => self.has_left(page_id),
            Some(last) => matches!(
                self.answer(last).map(|destination| destination.status),
                Some(PageStatus::Read { leads_on: true, .. } | PageStatus::Missing)
            ),
            None if self.history.start_of(sighting.page_id).is_some() => return Absence::Dropped,
            None => return Absence::Unknown,
        };
        if is_confirmed { Absence::Confirmed } else { Absence::Doubtful }
    }

    /// Returns whether the answer of a page says that the items which it lacks have left it.
    fn has_left(&self, page_id: PageId) -> bool {
        self.answer(page_id).is_some_and(|Destination { status, redirects, .. }| match status {
            // More items without a key than before may be known items whose key has vanished.
            PageStatus::Read { has_items: true, keyless, .. } => {
                self.history.keyless(page_id).is_none_or(|before| keyless <= before)
            }
            // Shops redirect from an item that they have dropped to its category.
            PageStatus::Read { leads_on, .. } => leads_on && redirects == Redirects::Permanent,
            _ => true,
        })
    }

    /// Returns the destination of a page, unless it is missing where a list continues or after a temporary redirect.
    fn answer(&self, page_id: PageId) -> Option<Destination> {
        let is_fault = |it: &Destination| it.is_next || it.redirects == Redirects::Temporary;
        self.destination(page_id).filter(|it| it.status != PageStatus::Missing || !is_fault(it))
    }

    /// Follows redirects. Returns the page at their end, if it is read or missing.
    fn destination(&self, mut page_id: PageId) -> Option<Destination> {
        let mut redirects = Redirects::None;
        for _ in 0..=HOPS_MAX {
            let route = self.routes.get(&page_id)?;
            match route.status {
                PageStatus::Moved { to, permanent } => {
                    page_id = to;
                    let is_permanent = permanent && redirects != Redirects::Temporary;
                    redirects = if is_permanent { Redirects::Permanent } else { Redirects::Temporary };
                }
                PageStatus::Unread => return None,
                status => return Some(Destination { status, is_next: route.is_next, redirects }),
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::page_reader::SelectorsOnly;
    use crate::state::{
        ledger::{
            Ledger,
            tests::{item, publication},
        },
        routes::Route,
    };

    #[test]
    fn a_page_without_its_product_ends_it_only_when_it_is_unlinked_and_has_lacked_it_for_a_day() {
        let plan = SitePlan::compile(&toml::from_str("name='s'\nstart=['http://h.example/']").unwrap(), &SelectorsOnly)
            .unwrap();
        let mut ledger = Ledger::default();
        let id = publication(&mut ledger, item("a", "1", 0)).id();
        let published = &ledger.published[&id];
        let notice = PageStatus::Read { has_items: false, leads_on: true, keyless: 0 };
        let elsewhere = PageStatus::Moved { to: PageId::from_text("http://other.example/"), permanent: true };

        for (status, is_linked, missed_for_ms, has_cut, expected) in [
            (notice, false, DOUBT_MS, false, Absence::Abandoned),
            (elsewhere, false, DOUBT_MS, false, Absence::Abandoned),
            (notice, true, DOUBT_MS, false, Absence::Doubtful),
            (notice, false, DOUBT_MS - 1, false, Absence::Doubtful),
            (notice, false, DOUBT_MS, true, Absence::Doubtful),
            (PageStatus::Unread, false, DOUBT_MS, false, Absence::Doubtful),
            (PageStatus::Missing, true, 0, true, Absence::Confirmed),
        ] {
            let route = Route { parent: None, is_next: false, is_linked, status };
            let routes = Routes::from([(PageId::from_text("http://h.example/"), route)]);
            let mut history = RouteHistory::default();
            history.last_run_ms = published.seen_at_ms + missed_for_ms;
            let evidence = Evidence { plan: &plan, history: &history, routes: &routes, is_complete: false, has_cut };
            assert_eq!(evidence.absence(id, published), expected, "{route:?} {missed_for_ms} {has_cut}");
        }
    }
}
