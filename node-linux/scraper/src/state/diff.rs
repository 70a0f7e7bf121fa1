//! Sorts the items of a run into new, changed, unchanged and repeated ones.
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
use symphony_model::item::Item;
use tokio::sync::mpsc;
use url::Url;

use super::{
    identity::{Identities, Whereabouts},
    ledger::{Ledger, News, Publication, Trail},
    lost_fields::Losses,
    page_items::Harvest,
    reader_upgrade::Rereading,
    seen::Seen,
    spool::{self, Span, Spool},
};
use crate::{
    extract::content::{Found, Standing},
    hash::{Hash128, Place, Values},
    plan::{Mode, SitePlan},
    progress::{Meter, findings::Findings, statistics::Statistics},
};

/// The items of a run. All functions block.
pub(crate) struct Sorter {
    plan: Arc<SitePlan>,
    meter: Meter,
    spool: Spool,
    held: Vec<(Hold, Span)>,
    losses: Losses,
    identities: Identities,
    /// Known items that have lost a field.
    damaged: HashSet<Hash128>,
    /// What the pages with the same canonical link have shown, by the id that the link gives.
    twins: HashMap<Hash128, Twins>,
    /// Pages that have shown an item of their own.
    item_pages: HashSet<Place>,
    /// The items that a second look is for. It ignores all others.
    pub(crate) only: Option<HashSet<Hash128>>,
    /// Whether messages tell the leader that the ledger may differ from the database.
    pub(crate) is_uncompared: bool,
    pub(crate) sorted: Sorted,
}

/// The result of sorting.
pub(crate) struct Sorted {
    pub(crate) ledger: Ledger,
    pub(crate) seen: Seen,
    pub(crate) rereading: Rereading,
    /// Known items that their page shows, but not so that they can be read.
    pub(crate) unreadable: HashSet<Hash128>,
    /// Only the figures about items are set.
    pub(crate) statistics: Statistics,
    pub(crate) findings: Findings,
}

/// Why an item waits for the end of the crawl. Held items are sorted in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Hold {
    /// It has lost a field. If most items have, the layout has changed.
    Damaged,
    /// It was on another page. If it is still there, that page wins, whichever answers first.
    Moved,
    /// It is new and has a canonical link, which is believed unless pages with other values have the same.
    Twin,
    /// Its address is new, but it may be a known product that has moved, or one in another language.
    Namesake,
    /// A list mentions it, and its own page wins.
    Mentioned,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Twins {
    /// All have these values. One of them may be known under its own id.
    Equal {
        values: Values,
        has_known: bool,
    },
    Different,
}

/// An item with its page.
#[derive(Serialize, Deserialize)]
struct Sighting {
    found: Found,
    place: Place,
    is_paged: bool,
}

type Queue = mpsc::Sender<Publication>;

impl Sorter {
    pub(crate) fn new(
        folder: &Path,
        plan: Arc<SitePlan>,
        ledger: Ledger,
        mut rereading: Rereading,
        meter: Meter,
    ) -> io::Result<Self> {
        rereading.begin(&ledger);
        let held = folder.join("held.part");
        let spool = Spool::create(&held)?;
        // The open file stays usable, and its space is freed however the run ends.
        spool::remove(&held)?;
        Ok(Self {
            plan,
            meter,
            spool,
            held: Vec::new(),
            losses: Losses::default(),
            identities: Identities::new(folder),
            damaged: HashSet::new(),
            twins: HashMap::new(),
            item_pages: HashSet::new(),
            only: None,
            is_uncompared: false,
            sorted: Sorted {
                ledger,
                seen: Seen::create(folder)?,
                rereading,
                unreadable: HashSet::new(),
                statistics: Statistics::default(),
                findings: Findings::default(),
            },
        })
    }

    /// Sorts the items of a page, and sends those that must be published.
    pub(crate) fn offer(&mut self, harvest: Harvest, queue: &Queue) -> io::Result<()> {
        let Harvest { place, is_paged, items, incomplete, variant_pages } = harvest;
        self.sorted.rereading.note_variants(place, &variant_pages);
        let ledger = &self.sorted.ledger;
        self.sorted.unreadable.extend(incomplete.into_iter().filter(|id| ledger.published.contains_key(id)));
        for mut found in items {
            if let Some(refined) = found.refined.filter(|id| self.sorted.ledger.knows(*id)) {
                found.rename(refined);
            }
            let is_wanted =
                |only: &HashSet<_>| self.sorted.ledger.find(&found).is_some_and(|(id, _)| only.contains(&id));
            if !self.only.as_ref().is_none_or(is_wanted) {
                continue;
            }
            let sighting = Sighting { found, place, is_paged };
            match self.hold(&sighting)? {
                Some(hold) => self.held.push((hold, self.spool.push(&serde_json::to_vec(&sighting)?)?)),
                None => self.accept(sighting, None, queue)?,
            }
        }
        Ok(())
    }

    /// Sorts the items that were held.
    pub(crate) fn release(&mut self, pages: &Whereabouts, queue: &Queue) -> io::Result<()> {
        let earlier = self.sorted.seen.earlier(&std::mem::take(&mut self.damaged))?;
        let mut held = std::mem::take(&mut self.held);
        held.sort_by_key(|(hold, _)| *hold);
        for (hold, span) in held {
            let mut sighting: Sighting = serde_json::from_slice(&span.read(self.spool.flush()?)?)?;
            let Sorted { ledger, seen, findings, unreadable, statistics, .. } = &mut self.sorted;
            let found = &mut sighting.found;
            let known = ledger.find(found);
            let mut id = None;
            match (hold, known) {
                (Hold::Mentioned, _) => {
                    let page = Url::parse(&found.item.url).ok().map(|url| Place::of(&url));
                    let has_page = page.is_some_and(|page| self.item_pages.contains(&page));
                    let was_on_page = known.is_some_and(|(_, it)| it.trail.as_ref().is_some_and(|trail| !trail.listed));
                    if has_page || was_on_page {
                        continue;
                    }
                }
                (Hold::Twin, None) => {
                    let twins = found.canonical.and_then(|canonical| Some((canonical, *self.twins.get(&canonical)?)));
                    let values = Values::of(&found.item);
                    match twins.map(|(canonical, twins)| (canonical, seen.values(canonical), twins)) {
                        Some((_, Some(original), _)) if original != values => {}
                        Some((_, Some(_), _) | (_, _, Twins::Equal { has_known: true, .. })) => {
                            statistics.items_repeated += 1;
                            continue;
                        }
                        Some((canonical, None, Twins::Equal { .. })) => id = Some(canonical),
                        Some((_, None, Twins::Different)) | None => {}
                    }
                }
                (_, Some((id, before))) if seen.values(id).is_none() => {
                    let stored = earlier.get(id, before.content);
                    if !self.losses.mend(&self.plan, id, before, found, stored, findings) {
                        unreadable.insert(id);
                        continue;
                    }
                }
                _ => {}
            }
            if matches!(hold, Hold::Twin | Hold::Namesake) && known.is_none() {
                if self.identities.is_translated(found, pages, &self.item_pages) {
                    statistics.items_repeated += 1;
                    continue;
                }
                id = self.identities.predecessor(&found.item, sighting.place, pages, ledger, seen).or(id);
            }
            self.accept(sighting, id, queue)?;
        }
        Ok(())
    }

    /// Returns why an item must wait, if it must.
    fn hold(&mut self, Sighting { found, place, .. }: &Sighting) -> io::Result<Option<Hold>> {
        if found.standing == Standing::Mentioned {
            return Ok(Some(Hold::Mentioned));
        }
        if self.plan.is_automatic() {
            self.item_pages.insert(*place);
        }
        let known = self.sorted.ledger.find(found);
        if let Some(canonical) = found.canonical {
            let values = Values::of(&found.item);
            let is_known = known.is_some();
            let twins = self.twins.entry(canonical).or_insert(Twins::Equal { values, has_known: is_known });
            *twins = match *twins {
                Twins::Equal { values: first, has_known } if first == values => {
                    Twins::Equal { values, has_known: has_known || is_known }
                }
                _ => Twins::Different,
            };
        }
        let Some((id, before)) = known else {
            let is_product = self.plan.mode == Mode::Automatic && found.standing == Standing::Page;
            let is_namesake = is_product && self.identities.may_be_known(found, &self.sorted.ledger)?;
            return Ok(found.canonical.map(|_| Hold::Twin).or(is_namesake.then_some(Hold::Namesake)));
        };
        if self.sorted.seen.values(id).is_some() {
            return Ok(None);
        }
        let is_damaged = self.losses.count(&self.plan, id, found, before);
        self.damaged.extend(is_damaged.then_some(id));
        if before.trail.as_ref().is_some_and(|trail| trail.place != *place) {
            return Ok(Some(Hold::Moved));
        }
        Ok(is_damaged.then_some(Hold::Damaged))
    }

    /// Records an item unless its id was seen, and sends it if it is news. `id` replaces its own.
    fn accept(&mut self, sighting: Sighting, id: Option<Hash128>, queue: &Queue) -> io::Result<()> {
        let Sighting { mut found, place, is_paged } = sighting;
        let Sorted { ledger, seen, rereading, statistics, findings, .. } = &mut self.sorted;
        let own_id = found.id;
        let id = id.or_else(|| Some(ledger.find(&found)?.0)).unwrap_or(own_id);
        let cause = rereading.cause(id, &found, place, ledger);
        found.rename(id);
        self.identities.note(&found, place);
        let Found { item, standing, canonical, .. } = found;
        let listed = match standing {
            Standing::Page => false,
            Standing::Keyed => is_paged,
            Standing::Listed | Standing::Positional | Standing::Mentioned => true,
        };
        let trail = Trail::new(&item, place, listed, (id != own_id).then_some(own_id));
        if let Some(first) = seen.values(id) {
            statistics.items_repeated += 1;
            if first != trail.values && standing != Standing::Mentioned {
                statistics.items_conflicting += 1;
                findings.conflict(&item);
            }
            return Ok(());
        }
        seen.add(id, &item, trail.values)?;
        self.meter.seen();
        statistics.items_seen += 1;

        let Some(mut publication) = self.compare(id, item, trail, standing, canonical.is_some()) else { return Ok(()) };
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
        trail: Trail,
        standing: Standing,
        has_canonical: bool,
    ) -> Option<Publication> {
        let Sorted { ledger, statistics, findings, .. } = &mut self.sorted;
        let before = ledger.published.get(&id);
        let content_before = before.map(|before| before.content);
        let was_listed = before.and_then(|before| before.trail.as_ref()).is_some_and(|old| old.listed);
        let may_move = trail.listed || was_listed || has_canonical;

        // The title of an automatic item is one of its values, so only its sources or doubts can differ then.
        let present = before.filter(|before| !before.gone).and_then(|before| before.trail.as_ref());
        let is_same = self.plan.mode == Mode::Automatic
            && present.is_some_and(|old| old.place == trail.place && old.values == trail.values)
            && (self.plan.title.is_some() || item.fields.contains_key("name"));

        let mut publication = match ledger.record(id, item, trail, may_move) {
            News::Unchanged => {
                statistics.items_unchanged += 1;
                return None;
            }
            News::New(publication) => {
                statistics.items_new += 1;
                publication
            }
            News::Changed(publication) if is_same => {
                statistics.items_unchanged += 1;
                publication
            }
            News::Changed(publication) => {
                statistics.items_changed += 1;
                if standing == Standing::Positional && content_before != Some(publication.content) {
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
