//! The items whose comparison waits for the end of the crawl, because other pages decide what they mean.
//!
//! For example, an item at a new URL is new only if its old page still shows it. Otherwise it has moved, and keeps its id.

use std::{collections::HashMap, io, mem};

use url::Url;

use super::{Candidate, Differ, RunDiff, ToPublisher};
use crate::{
    extract::content::{FoundItem, Placement},
    hash::{Hash128, PageId, ValuesHash},
    plan::Mode,
    state::{
        identity::PageStates,
        ledger::Ledger,
        seen::{EarlierItems, SeenItems},
        spool::Span,
    },
};

/// An item that waits in the spool.
pub(super) struct Postponed {
    pub(super) reason: Reason,
    /// Where the spool has its [`Candidate`].
    pub(super) span: Span,
}

/// Why an item waits for the end of the crawl. The items are then compared in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Reason {
    /// The item has lost a field. If most items have lost it, the layout has changed, and the stored value stays.
    Damaged,
    /// The item was on another page. If that page still shows it, that page wins, whichever of the two answers first.
    Moved,
    /// The item is new, and its page has a canonical link to another page. The link is believed, unless pages with other
    /// values have the same link.
    Duplicate,
    /// The item's URL is new, but it may be a known item that has moved, or one in another language.
    PossiblyKnown,
    /// Nothing links to the item's page any more. If the item has moved, the new page wins.
    Unlinked,
    /// A list mentions the item. If the item's own page shows it too, that page wins.
    Mentioned,
}

/// What the pages with the same canonical link have shown.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Duplicates {
    /// All show the same values.
    Equal {
        values: ValuesHash,
        /// Whether one of their items is published under an id of its own.
        has_known: bool,
    },
    /// They differ, so the link does not identify an item.
    Different,
}

/// What becomes of a postponed item.
enum Decision {
    /// It is not compared, because another page has its item or because it cannot be read.
    Skip,
    /// It is compared. With an `id`, it is compared under that id instead of its own.
    Accept { id: Option<Hash128> },
}

/// What its canonical link says about a new item.
enum CanonicalLink {
    /// The item is another one than that of the link.
    Ignored,
    /// The item repeats one that this run has already, or that is known under another id.
    Repeats,
    /// The item takes the id that the link gives.
    Gives(Hash128),
}

impl Differ {
    /// Returns why an item must wait for the end of the crawl, if it must. Notes what the later decisions need to know of it.
    pub(super) fn reason_to_postpone(&mut self, candidate: &Candidate) -> io::Result<Option<Reason>> {
        let Candidate { found, page_id, is_unlinked, .. } = candidate;
        if found.placement == Placement::Mentioned {
            return Ok(Some(Reason::Mentioned));
        }
        if self.plan.is_automatic() {
            self.item_pages.insert(*page_id);
        }

        let known = self.diff.ledger.find(found);
        note_canonical_link(&mut self.duplicates, found, known.is_some());

        let Some((id, before)) = known else {
            let is_item_page = self.plan.mode == Mode::Automatic && found.placement == Placement::Page;
            // This also reads the stored items, which the decision about a `Duplicate` needs too.
            let may_be_known = is_item_page && self.identities.may_be_known(found, &self.diff.ledger)?;
            if found.canonical.is_some() {
                return Ok(Some(Reason::Duplicate));
            }
            return Ok(may_be_known.then_some(Reason::PossiblyKnown));
        };

        // This run has the item already, so `accept` only counts it as repeated.
        if self.diff.seen.values(id).is_some() {
            return Ok(None);
        }

        let is_damaged = self.lost_fields.count(&self.plan, id, found, before);
        if is_damaged {
            self.damaged.insert(id);
        }

        if *is_unlinked {
            self.identities.note_unlinked(found, *page_id);
            return Ok(Some(Reason::Unlinked));
        }
        if before.sighting.as_ref().is_some_and(|sighting| sighting.page_id != *page_id) {
            return Ok(Some(Reason::Moved));
        }
        Ok(is_damaged.then_some(Reason::Damaged))
    }

    /// Compares the postponed items at the end of a crawl, and sends those that must be published.
    pub(crate) fn compare_postponed(&mut self, pages: &PageStates, to_publisher: &ToPublisher) -> io::Result<()> {
        let earlier = self.diff.seen.earlier(&mem::take(&mut self.damaged))?;
        let mut postponed = mem::take(&mut self.postponed);
        postponed.sort_by_key(|item| item.reason);

        for Postponed { reason, span } in postponed {
            let mut candidate: Candidate = serde_json::from_slice(&self.spool.read(span)?)?;
            match self.decide(reason, &mut candidate, &earlier, pages) {
                Decision::Skip => {}
                Decision::Accept { id } => self.accept(candidate, id, to_publisher)?,
            }
        }
        Ok(())
    }

    /// Decides about a postponed item. A damaged item gets its lost fields back from `earlier`, which has its stored state.
    fn decide(
        &mut self,
        reason: Reason,
        candidate: &mut Candidate,
        earlier: &EarlierItems,
        pages: &PageStates,
    ) -> Decision {
        let RunDiff { ledger, seen, findings, unreadable, statistics, .. } = &mut self.diff;
        let found = &mut candidate.found;
        let known = ledger.find(found);

        let mut other_id = None;
        match (reason, known) {
            // The item's own page wins if this run has read it, or if the published state comes from there.
            (Reason::Mentioned, _) => {
                let own_page = Url::parse(&found.item.url).ok().map(|url| PageId::from_url(&url));
                let has_read_own_page = own_page.is_some_and(|page| self.item_pages.contains(&page));
                let sighting = known.and_then(|(_, before)| before.sighting.as_ref());
                let was_on_own_page = sighting.is_some_and(|sighting| !sighting.listed);
                if has_read_own_page || was_on_own_page {
                    return Decision::Skip;
                }
            }
            // The new page has taken the item, and perhaps the alias by which this page had it.
            (Reason::Unlinked, _) if known.is_none_or(|(id, _)| seen.values(id).is_some()) => return Decision::Skip,
            (Reason::Duplicate, None) if self.plan.explores() && is_original_left_out(found, ledger, pages) => {
                return Decision::Skip;
            }
            (Reason::Duplicate, None) => match judge_canonical_link(found, &self.duplicates, seen) {
                CanonicalLink::Ignored => {}
                CanonicalLink::Repeats => {
                    statistics.items_repeated += 1;
                    return Decision::Skip;
                }
                CanonicalLink::Gives(id) => other_id = Some(id),
            },
            // Any known item may have lost a field, whatever the reason of its wait.
            (_, Some((id, before))) if seen.values(id).is_none() => {
                let stored = earlier.get(id, before.content);
                let is_readable = self.lost_fields.restore_fields(&self.plan, id, before, found, stored, findings);
                if !is_readable {
                    unreadable.insert(id);
                    return Decision::Skip;
                }
            }
            _ => {}
        }

        // An item that looks new may be a known item in another language, or at a new URL.
        if matches!(reason, Reason::Duplicate | Reason::PossiblyKnown) && known.is_none() {
            if self.identities.is_translated(found, pages, &self.item_pages) {
                statistics.items_repeated += 1;
                return Decision::Skip;
            }
            let id_before_move = self.identities.predecessor(&found.item, candidate.page_id, pages, ledger, seen);
            other_id = id_before_move.or(other_id);
        }
        Decision::Accept { id: other_id }
    }
}

/// Adds an item to the others with its canonical link, if it has one.
fn note_canonical_link(by_link: &mut HashMap<Hash128, Duplicates>, found: &FoundItem, is_known: bool) {
    let Some(canonical) = found.canonical else { return };
    let values = ValuesHash::from_item(&found.item);

    let duplicates = by_link.entry(canonical).or_insert(Duplicates::Equal { values, has_known: is_known });
    *duplicates = match *duplicates {
        Duplicates::Equal { values: first, has_known } if first == values => {
            Duplicates::Equal { values, has_known: has_known || is_known }
        }
        _ => Duplicates::Different,
    };
}

/// Compares a new item with the original that its canonical link names, and with the other items that have this link.
fn judge_canonical_link(found: &FoundItem, by_link: &HashMap<Hash128, Duplicates>, seen: &SeenItems) -> CanonicalLink {
    let Some(canonical) = found.canonical else { return CanonicalLink::Ignored };
    let Some(duplicates) = by_link.get(&canonical) else { return CanonicalLink::Ignored };

    // If this run has seen the original, the values decide.
    if let Some(original) = seen.values(canonical) {
        let is_same = original == ValuesHash::from_item(&found.item);
        return if is_same { CanonicalLink::Repeats } else { CanonicalLink::Ignored };
    }

    match duplicates {
        Duplicates::Equal { has_known: true, .. } => CanonicalLink::Repeats,
        Duplicates::Equal { has_known: false, .. } => CanonicalLink::Gives(canonical),
        Duplicates::Different => CanonicalLink::Ignored,
    }
}

/// Returns whether the canonical link of an item names a known item whose page this crawl has not reached. A later run will
/// read that page.
fn is_original_left_out(found: &FoundItem, ledger: &Ledger, pages: &PageStates) -> bool {
    let original = found.canonical.and_then(|id| ledger.published.get(&id)).filter(|published| !published.gone);
    let sighting = original.and_then(|published| published.sighting.as_ref());
    sighting.is_some_and(|sighting| pages.is_left_out(sighting.page_id))
}
