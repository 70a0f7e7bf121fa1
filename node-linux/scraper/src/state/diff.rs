//! Compares the items of a run with the ledger: each is new, changed, unchanged or a duplicate.
//!
//! Most items are published at once. Some are held in a file until the end of the crawl, because the other pages decide
//! what they mean: see [`Hold`].

use std::{
    collections::{HashMap, HashSet},
    io,
    path::Path,
    sync::Arc,
};

use serde::{Deserialize, Serialize};
use symphony_model::{change::reading::Cause, item::Item};
use tokio::sync::mpsc;
use url::Url;

use super::{
    identity::{Identities, PageStates},
    ledger::{ItemDiff, Ledger, Publication, Sighting},
    lost_fields::LostFields,
    page_items::PageItems,
    reader_upgrade::ReaderUpgrade,
    seen::SeenItems,
    spool::{Span, Spool},
};
use crate::{
    extract::content::{FoundItem, Placement},
    hash::{Hash128, PageId, ValuesHash},
    plan::{Mode, SitePlan},
    progress::{Meter, findings::Findings, statistics::Statistics},
};

/// Compares the items of one run, page by page. All functions block.
pub(crate) struct Differ {
    plan: Arc<SitePlan>,
    meter: Meter,
    spool: Spool,
    held: Vec<(Hold, Span)>,
    lost_fields: LostFields,
    identities: Identities,
    /// Known items that have lost a field.
    damaged: HashSet<Hash128>,
    /// What the pages with the same canonical link have shown, by the id that the link gives.
    duplicates: HashMap<Hash128, Duplicates>,
    /// Pages that have shown an item of their own.
    item_pages: HashSet<PageId>,
    /// The items that a second crawl is for. It ignores all others.
    pub(crate) only: Option<HashSet<Hash128>>,
    /// Whether messages tell the leader that the ledger may differ from the database.
    pub(crate) is_uncompared: bool,
    /// Whether the user has changed how the price is read.
    pub(crate) is_correction: bool,
    pub(crate) diff: RunDiff,
}

/// The result of the comparison.
pub(crate) struct RunDiff {
    pub(crate) ledger: Ledger,
    pub(crate) seen: SeenItems,
    pub(crate) upgrade: ReaderUpgrade,
    /// Known items that their page shows, but not so that they can be read.
    pub(crate) unreadable: HashSet<Hash128>,
    /// The variant that the address of the first page names.
    pub(crate) named_variant: Option<Hash128>,
    /// Only the figures about items are set.
    pub(crate) statistics: Statistics,
    pub(crate) findings: Findings,
}

/// Why an item waits for the end of the crawl. Held items are compared in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Hold {
    /// It has lost a field. If most items have, the layout has changed.
    Damaged,
    /// It was on another page. If it is still there, that page wins, whichever answers first.
    Moved,
    /// It is new and has a canonical link, which is believed unless pages with other values have the same.
    Duplicate,
    /// Its URL is new, but it may be a known product that has moved, or one in another language.
    PossiblyKnown,
    /// Nothing links to its page any more. If it has moved, the new page wins.
    Unlinked,
    /// A list mentions it, and its own page wins.
    Mentioned,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Duplicates {
    /// All have these values. One of them may be known under its own id.
    Equal {
        values: ValuesHash,
        has_known: bool,
    },
    Different,
}

/// An item with its page.
#[derive(Serialize, Deserialize)]
struct Candidate {
    found: FoundItem,
    #[serde(rename = "place")]
    page_id: PageId,
    is_paged: bool,
    is_discovered: bool,
    is_unlinked: bool,
    was_overlooked: bool,
}

type Queue = mpsc::Sender<Publication>;

impl Differ {
    pub(crate) fn new(
        folder: &Path,
        plan: Arc<SitePlan>,
        ledger: Ledger,
        mut upgrade: ReaderUpgrade,
        meter: Meter,
    ) -> Self {
        upgrade.begin(&ledger);
        Self {
            plan,
            meter,
            spool: Spool::temporary(folder.join("held.part")),
            held: Vec::new(),
            lost_fields: LostFields::default(),
            identities: Identities::new(folder),
            damaged: HashSet::new(),
            duplicates: HashMap::new(),
            item_pages: HashSet::new(),
            only: None,
            is_uncompared: false,
            is_correction: false,
            diff: RunDiff {
                ledger,
                seen: SeenItems::new(folder),
                upgrade,
                unreadable: HashSet::new(),
                named_variant: None,
                statistics: Statistics::default(),
                findings: Findings::default(),
            },
        }
    }

    /// Compares the items of a page, and sends those that must be published.
    pub(crate) fn offer(&mut self, page_items: PageItems, queue: &Queue) -> io::Result<()> {
        let PageItems {
            page_id,
            is_paged,
            is_discovered,
            is_unlinked,
            was_overlooked,
            items,
            incomplete,
            variant_pages,
        } = page_items;
        self.diff.upgrade.note_variants(page_id, &variant_pages);
        let ledger = &self.diff.ledger;
        self.diff.unreadable.extend(incomplete.into_iter().filter(|id| ledger.published.contains_key(id)));
        let is_first_page = self.item_pages.is_empty();
        let is_page_of_one_variant = items.len() == 1 && variant_pages.iter().any(|other| *other != page_id);
        let has_unnamed = items.iter().any(|found| !found.is_named);
        for mut found in items {
            found.is_named = is_first_page && (is_page_of_one_variant || (found.is_named && has_unnamed));
            if let Some(refined) = found.refined.filter(|id| self.diff.ledger.knows(*id)) {
                found.rename(refined);
            }
            let is_wanted = |only: &HashSet<_>| self.diff.ledger.find(&found).is_some_and(|(id, _)| only.contains(&id));
            if !self.only.as_ref().is_none_or(is_wanted) {
                continue;
            }
            let candidate = Candidate { found, page_id, is_paged, is_discovered, is_unlinked, was_overlooked };
            match self.hold(&candidate)? {
                Some(hold) => self.held.push((hold, self.spool.push(&serde_json::to_vec(&candidate)?)?)),
                None => self.accept(candidate, None, queue)?,
            }
        }
        Ok(())
    }

    /// Compares the items that were held.
    pub(crate) fn release(&mut self, pages: &PageStates, queue: &Queue) -> io::Result<()> {
        let earlier = self.diff.seen.earlier(&std::mem::take(&mut self.damaged))?;
        let mut held = std::mem::take(&mut self.held);
        held.sort_by_key(|(hold, _)| *hold);
        for (hold, span) in held {
            let mut candidate: Candidate = serde_json::from_slice(&self.spool.read(span)?)?;
            let RunDiff { ledger, seen, findings, unreadable, statistics, .. } = &mut self.diff;
            let found = &mut candidate.found;
            let known = ledger.find(found);
            let mut id = None;
            match (hold, known) {
                (Hold::Mentioned, _) => {
                    let page = Url::parse(&found.item.url).ok().map(|url| PageId::from_url(&url));
                    let has_page = page.is_some_and(|page| self.item_pages.contains(&page));
                    let was_on_page =
                        known.is_some_and(|(_, it)| it.sighting.as_ref().is_some_and(|sighting| !sighting.listed));
                    if has_page || was_on_page {
                        continue;
                    }
                }
                // The new page has taken the item, and perhaps the alias by which this page had it.
                (Hold::Unlinked, _) if known.is_none_or(|(id, _)| seen.values(id).is_some()) => continue,
                (Hold::Duplicate, None) if self.plan.explores() && is_original_left_out(found, ledger, pages) => {
                    continue;
                }
                (Hold::Duplicate, None) => {
                    let duplicates =
                        found.canonical.and_then(|canonical| Some((canonical, *self.duplicates.get(&canonical)?)));
                    let values = ValuesHash::from_item(&found.item);
                    match duplicates.map(|(canonical, duplicates)| (canonical, seen.values(canonical), duplicates)) {
                        Some((_, Some(original), _)) if original != values => {}
                        Some((_, Some(_), _) | (_, _, Duplicates::Equal { has_known: true, .. })) => {
                            statistics.items_repeated += 1;
                            continue;
                        }
                        Some((canonical, None, Duplicates::Equal { .. })) => id = Some(canonical),
                        Some((_, None, Duplicates::Different)) | None => {}
                    }
                }
                (_, Some((id, before))) if seen.values(id).is_none() => {
                    let stored = earlier.get(id, before.content);
                    if !self.lost_fields.restore_fields(&self.plan, id, before, found, stored, findings) {
                        unreadable.insert(id);
                        continue;
                    }
                }
                _ => {}
            }
            if matches!(hold, Hold::Duplicate | Hold::PossiblyKnown) && known.is_none() {
                if self.identities.is_translated(found, pages, &self.item_pages) {
                    statistics.items_repeated += 1;
                    continue;
                }
                id = self.identities.predecessor(&found.item, candidate.page_id, pages, ledger, seen).or(id);
            }
            self.accept(candidate, id, queue)?;
        }
        Ok(())
    }

    /// Returns why an item must wait, if it must.
    fn hold(&mut self, Candidate { found, page_id, is_unlinked, .. }: &Candidate) -> io::Result<Option<Hold>> {
        if found.placement == Placement::Mentioned {
            return Ok(Some(Hold::Mentioned));
        }
        if self.plan.is_automatic() {
            self.item_pages.insert(*page_id);
        }

        let known = self.diff.ledger.find(found);
        if let Some(canonical) = found.canonical {
            let values = ValuesHash::from_item(&found.item);
            let is_known = known.is_some();
            let duplicates =
                self.duplicates.entry(canonical).or_insert(Duplicates::Equal { values, has_known: is_known });
            *duplicates = match *duplicates {
                Duplicates::Equal { values: first, has_known } if first == values => {
                    Duplicates::Equal { values, has_known: has_known || is_known }
                }
                _ => Duplicates::Different,
            };
        }

        let Some((id, before)) = known else {
            let is_product = self.plan.mode == Mode::Automatic && found.placement == Placement::Page;
            let may_be_known = is_product && self.identities.may_be_known(found, &self.diff.ledger)?;
            return Ok(found.canonical.map(|_| Hold::Duplicate).or(may_be_known.then_some(Hold::PossiblyKnown)));
        };
        if self.diff.seen.values(id).is_some() {
            return Ok(None);
        }

        let is_damaged = self.lost_fields.count(&self.plan, id, found, before);
        self.damaged.extend(is_damaged.then_some(id));
        if *is_unlinked {
            self.identities.note_unlinked(found, *page_id);
            return Ok(Some(Hold::Unlinked));
        }
        if before.sighting.as_ref().is_some_and(|sighting| sighting.page_id != *page_id) {
            return Ok(Some(Hold::Moved));
        }
        Ok(is_damaged.then_some(Hold::Damaged))
    }

    /// Records an item unless its id was seen, and sends it if it is new or changed. `id` replaces its own.
    fn accept(&mut self, candidate: Candidate, id: Option<Hash128>, queue: &Queue) -> io::Result<()> {
        let Candidate { mut found, page_id, is_paged, is_discovered, was_overlooked, .. } = candidate;
        let RunDiff { ledger, seen, upgrade, statistics, findings, named_variant, .. } = &mut self.diff;
        let own_id = found.id;
        let id = id.or_else(|| Some(ledger.find(&found)?.0)).unwrap_or(own_id);
        let is_correction = self.is_correction || upgrade.is_late_find(id, ledger, was_overlooked, is_discovered);
        let cause = is_correction.then_some(Cause::Reader).or(upgrade.cause(id, &found, page_id, ledger));
        found.rename(id);
        *named_variant = named_variant.or(found.is_named.then_some(id));
        self.identities.note(&found, page_id);
        let FoundItem { item, placement, canonical, .. } = found;
        let listed = match placement {
            Placement::Page => false,
            Placement::Keyed => is_paged,
            Placement::Listed | Placement::Positional | Placement::Mentioned => true,
        };

        let sighting = Sighting::new(&item, page_id, listed, (id != own_id).then_some(own_id));
        if let Some(first) = seen.values(id) {
            statistics.items_repeated += 1;
            if first != sighting.values && placement != Placement::Mentioned {
                statistics.items_conflicting += 1;
                findings.conflict(&item);
            }
            return Ok(());
        }

        seen.add(id, &item, sighting.values)?;
        self.meter.seen();
        statistics.items_seen += 1;

        let Some(mut publication) = self.compare(id, item, sighting, placement, canonical.is_some()) else {
            return Ok(());
        };
        publication.reading.cause = cause;
        self.meter.waiting(1);
        // If this fails, the publisher has ended, and reports why.
        queue.blocking_send(publication).map_err(|_| io::ErrorKind::Interrupted.into())
    }

    /// Records an item in the ledger, and counts it as new, changed or unchanged. Returns its message, if it needs one.
    fn compare(
        &mut self,
        id: Hash128,
        item: Item,
        sighting: Sighting,
        placement: Placement,
        has_canonical: bool,
    ) -> Option<Publication> {
        let RunDiff { ledger, statistics, findings, .. } = &mut self.diff;
        let before = ledger.published.get(&id);
        let content_before = before.map(|before| before.content);
        let was_listed = before.and_then(|before| before.sighting.as_ref()).is_some_and(|old| old.listed);
        let may_move = sighting.listed || was_listed || has_canonical;

        // The title of an automatic item is one of its values, so only its sources or doubts can differ then.
        let present = before.filter(|before| !before.gone).and_then(|before| before.sighting.as_ref());
        let is_same = self.plan.mode == Mode::Automatic
            && present.is_some_and(|old| old.page_id == sighting.page_id && old.values == sighting.values)
            && (self.plan.title.is_some() || item.fields.contains_key("name"));

        let mut publication = match ledger.record(id, item, sighting, may_move) {
            ItemDiff::Unchanged => {
                statistics.items_unchanged += 1;
                return None;
            }
            ItemDiff::New(publication) => {
                statistics.items_new += 1;
                publication
            }
            ItemDiff::Changed(publication) if is_same => {
                statistics.items_unchanged += 1;
                publication
            }
            ItemDiff::Changed(publication) => {
                statistics.items_changed += 1;
                if placement == Placement::Positional && content_before != Some(publication.content) {
                    let sentence = "an item of a list without `key` has changed, or another has taken its position: set \
                                    `key` to tell";
                    findings.warn(sentence, &publication.item.url);
                }
                publication
            }
        };

        publication.reading.uncompared = self.is_uncompared;
        publication.reading.may_move = may_move && self.is_uncompared;
        Some(publication)
    }
}

/// Returns whether the canonical link of an item names a known one, whose page a later run will read.
fn is_original_left_out(found: &FoundItem, ledger: &Ledger, pages: &PageStates) -> bool {
    let original = found.canonical.and_then(|id| ledger.published.get(&id)).filter(|published| !published.gone);
    original.and_then(|published| published.sighting.as_ref()).is_some_and(|it| pages.is_left_out(it.page_id))
}
