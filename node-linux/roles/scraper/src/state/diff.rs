//! Compares the items of a run with the ledger, and passes the new and the changed ones to the publisher.
//!
//! - The *ledger* has the last published state of each item.
//! - A *sighting* is an item as one page shows it. Only the first sighting of an item in a run counts.
//! - The *values* of an item are its fields, without the two that say where each value was found and which are in
//!   doubt.
//! - The id of a found item comes from its key or its URL. A known item keeps the id under which it is published, and
//!   the id with which it was found is then its *alias*.
//! - A *correction* is a difference that comes from another way of reading the site. Its message says so, and the
//!   leader raises no alert.
//!
//! Most items are compared at once. Some wait in a file until the end of the crawl, because the other pages decide what
//! they mean: see [`postponed`].
//!
//! For example, the ledger has a lamp for €20, a chair for €50, and a sofa at `/sofa`:
//!
//! | the run finds | result |
//! |---|---|
//! | the lamp for €20 | unchanged: no message |
//! | the chair for €45 | changed: a message |
//! | a table | new: a message |
//! | the lamp once more | repeated: only counted, and with a warning if its values differ |
//! | the sofa at `/couch` | postponed; if `/sofa` no longer shows it, it keeps its id and gets an alias |

mod postponed;

use std::{
    collections::{HashMap, HashSet},
    io,
    path::Path,
    sync::Arc,
};

use serde::{Deserialize, Serialize};
use symphony_model::{change::reading::Cause, item::Item};
use tokio::sync::mpsc;

use self::postponed::{Duplicates, Postponed};
use super::{
    identity::Identities,
    ledger::{ItemDiff, Ledger, Publication, Sighting},
    lost_fields::LostFields,
    page_items::PageItems,
    reader_upgrade::ReaderUpgrade,
    seen::SeenItems,
    spool::Spool,
};
use crate::{
    extract::content::{FoundItem, Placement},
    hash::{Hash128, PageId},
    plan::{Mode, SitePlan},
    progress::{Meter, findings::Findings, statistics::Statistics},
};

/// Compares the items of one run, page by page. All functions block.
///
/// The fields from `lost_fields` to `item_pages` gather what the crawl has shown so far. The module [`postponed`]
/// decides by them what a postponed item means.
pub(crate) struct Differ {
    plan: Arc<SitePlan>,
    meter: Meter,
    /// The file with the postponed items.
    spool: Spool,
    postponed: Vec<Postponed>,
    /// Counts the known items that lack a field, to tell whether the site's layout has changed.
    lost_fields: LostFields,
    /// Recognises a known item at another URL: after a move, or in another language.
    identities: Identities,
    /// Known items that have lost a field.
    damaged: HashSet<Hash128>,
    /// What the pages with the same canonical link have shown, by the id that the link gives.
    duplicates: HashMap<Hash128, Duplicates>,
    /// Pages that have shown an item of their own. The set stays empty for a site that is read by selectors.
    item_pages: HashSet<PageId>,
    /// An item is gone only if a second crawl of the same run misses it too. During that crawl, this set has the items
    /// that the first one has missed, and all other items are ignored.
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
    /// The variant that the URL of the first page names.
    pub(crate) named_variant: Option<Hash128>,
    /// Only the figures about items are set.
    pub(crate) statistics: Statistics,
    pub(crate) findings: Findings,
}

/// An item with what is known of its page. The flags about the page are those of [`PageItems`].
#[derive(Serialize, Deserialize)]
struct Candidate {
    found: FoundItem,
    /// Whether the item is the variant that the user has chosen by the URL of the first page.
    is_chosen_variant: bool,
    #[serde(rename = "place")]
    page_id: PageId,
    is_paged: bool,
    is_discovered: bool,
    is_unlinked: bool,
    was_overlooked: bool,
}

/// The channel that leads to the publisher.
type ToPublisher = mpsc::Sender<Publication>;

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
            postponed: Vec::new(),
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
    pub(crate) fn compare_page(&mut self, page_items: PageItems, to_publisher: &ToPublisher) -> io::Result<()> {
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

        // An earlier version of the reader may have missed the variants of this page. `upgrade` notes their pages, so
        // that a new item there can count as a correction.
        self.diff.upgrade.note_variants(page_id, &variant_pages);
        let ledger = &self.diff.ledger;
        self.diff.unreadable.extend(incomplete.into_iter().filter(|id| ledger.published.contains_key(id)));

        // No page has shown an item of its own while `item_pages` is empty. `reason_to_postpone` adds this page in the
        // loop below, so the test must come first.
        let is_first_page = self.item_pages.is_empty();
        let is_page_of_one_variant = items.len() == 1 && variant_pages.iter().any(|other| *other != page_id);
        let has_unselected = items.iter().any(|found| !found.is_named);

        for mut found in items {
            // Only a checked run uses the chosen variant. Its first page is the URL that the user has
            // entered. That URL chooses a variant if the other variants have pages of their own, or if it selects some
            // of the variants on the page, but not all.
            let is_selected_by_url = found.is_named;
            let is_chosen_variant = is_first_page && (is_page_of_one_variant || (is_selected_by_url && has_unselected));

            // A variant that once shared its identifier with others keeps the more specific id that it got then.
            if let Some(refined) = found.refined.filter(|id| self.diff.ledger.knows(*id)) {
                found.rename(refined);
            }
            if !self.is_wanted(&found) {
                continue;
            }

            let candidate =
                Candidate { found, is_chosen_variant, page_id, is_paged, is_discovered, is_unlinked, was_overlooked };
            match self.reason_to_postpone(&candidate)? {
                Some(reason) => {
                    let span = self.spool.push(&serde_json::to_vec(&candidate)?)?;
                    self.postponed.push(Postponed { reason, span });
                }
                None => self.accept(candidate, None, to_publisher)?,
            }
        }
        Ok(())
    }

    /// Returns false for an item that a second crawl does not look for.
    fn is_wanted(&self, found: &FoundItem) -> bool {
        let Some(only) = &self.only else { return true };
        self.diff.ledger.find(found).is_some_and(|(id, _)| only.contains(&id))
    }

    /// Records an item unless this run has seen its id, and sends it if it is new or changed. `other_id` replaces its own id.
    fn accept(
        &mut self,
        candidate: Candidate,
        other_id: Option<Hash128>,
        to_publisher: &ToPublisher,
    ) -> io::Result<()> {
        let Candidate { mut found, is_chosen_variant, page_id, is_paged, is_discovered, was_overlooked, .. } =
            candidate;
        let RunDiff { ledger, seen, upgrade, statistics, findings, named_variant, .. } = &mut self.diff;

        // A known item keeps the id under which it is published. Its own id is then remembered as an alias.
        let own_id = found.id;
        let published_id = || ledger.find(&found).map(|(id, _)| id);
        let id = other_id.or_else(published_id).unwrap_or(own_id);
        let alias = (id != own_id).then_some(own_id);

        // The leader must know whether a difference comes from the site, or from another way of reading it. A late find
        // is an item that only seems new or back, because an earlier release has overlooked it or taken it for gone.
        let is_correction = self.is_correction || upgrade.is_late_find(id, ledger, was_overlooked, is_discovered);
        let cause_by_upgrade = upgrade.cause(id, &found, page_id, ledger);
        let cause = if is_correction { Some(Cause::Reader) } else { cause_by_upgrade };

        found.rename(id);
        if is_chosen_variant && named_variant.is_none() {
            *named_variant = Some(id);
        }
        // A postponed item may turn out to be this offer in another language.
        self.identities.note(&found, page_id);

        let FoundItem { item, placement, canonical, .. } = found;
        // An item in a list may move to another page of the list, and that is no change: see `may_move` below.
        let is_listed = match placement {
            Placement::Page => false,
            // One page of a longer list may have a single item.
            Placement::Keyed => is_paged,
            Placement::Listed | Placement::Mentioned => true,
        };
        let sighting = Sighting::new(&item, page_id, is_listed, alias);

        // The first sighting of an item in a run counts. A later one with other values is only reported. A mere
        // mention in a list is no conflict, because the item's own page takes precedence.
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

        let Some(mut publication) = self.record_in_ledger(id, item, sighting, canonical.is_some()) else {
            return Ok(());
        };
        publication.reading.cause = cause;
        self.meter.waiting(1);

        // Sending fails only if the publisher has ended, and the publisher reports why.
        to_publisher.blocking_send(publication).map_err(|_| io::ErrorKind::Interrupted.into())
    }

    /// Records an item in the ledger, and counts it as new, changed or unchanged. Returns its message, if it needs one.
    fn record_in_ledger(
        &mut self,
        id: Hash128,
        item: Item,
        sighting: Sighting,
        has_canonical: bool,
    ) -> Option<Publication> {
        let RunDiff { ledger, statistics, .. } = &mut self.diff;
        let before = ledger.published.get(&id);

        // In a list, or behind a canonical link, the same values on another page are no change.
        let was_listed = before.and_then(|before| before.sighting.as_ref()).is_some_and(|old| old.listed);
        let may_move = sighting.listed || was_listed || has_canonical;

        // An item may differ only in the two fields that say where its values were found and which are in doubt. It is
        // then published, but in `Mode::Automatic` the statistics count it as unchanged. The hash of the values leaves
        // out the title, so it proves an equal title only if the title comes from a field.
        let present = before.filter(|before| !before.gone).and_then(|before| before.sighting.as_ref());
        let is_title_a_field = self.plan.title.is_some() || item.fields.contains_key("name");
        let has_same_values = self.plan.mode == Mode::Automatic
            && present.is_some_and(|old| old.page_id == sighting.page_id && old.values == sighting.values)
            && is_title_a_field;

        let mut publication = match ledger.record(id, item, sighting, may_move) {
            ItemDiff::Unchanged => {
                statistics.items_unchanged += 1;
                return None;
            }
            ItemDiff::New(publication) => {
                statistics.items_new += 1;
                publication
            }
            ItemDiff::Changed(publication) if has_same_values => {
                statistics.items_unchanged += 1;
                publication
            }
            ItemDiff::Changed(publication) => {
                statistics.items_changed += 1;
                publication
            }
        };

        // The ledger ignores an item that has only moved to another page. But if the ledger was not compared with the
        // database, this message may differ from the stored item only in its URL. `reading.may_move` lets the leader
        // ignore that difference.
        publication.reading.uncompared = self.is_uncompared;
        publication.reading.may_move = may_move && self.is_uncompared;
        Some(publication)
    }
}
