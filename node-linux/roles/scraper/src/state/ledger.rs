//! The last published state of each item, in memory. It decides whether an item needs a message, and with which id.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::Arc,
};

use serde::{Deserialize, Serialize};
use symphony_model::{change::reading::ItemReading, clock::is_far_ahead, item::Item};

use super::unknown_lines::UnknownLines;
use crate::{
    extract::content::FoundItem,
    hash::{Hash128, PageId, ValuesHash},
};

/// Items that a site has not shown for this long are forgotten.
const UNSEEN_AGE_MAX_MS: i64 = 90 * 24 * 3600 * 1000;

/// Most items that the last run did not see. Beyond that, those that have been unseen longest are forgotten.
const UNSEEN_MAX: usize = 100_000;

/// The content of the journal.
#[derive(Debug, Default)]
pub(crate) struct Ledger {
    /// Published items, by id. A hash table would need three times their size while it grows.
    pub(crate) published: BTreeMap<Hash128, Published>,
    /// Items that are not confirmed yet, by id.
    pub(crate) pending: BTreeMap<Hash128, Publication>,
    /// When items were last forgotten, in milliseconds since the Unix epoch.
    pub(crate) forgot_at_ms: Option<i64>,
    /// When the current run started, in milliseconds since the Unix epoch. It is not in the journal.
    pub(crate) run_start_ms: i64,
    /// How far the database's clock is ahead of this machine's, if the run goes by the former.
    pub(crate) clock_offset_ms: Option<i64>,
    /// The time that the journal has for the items of the previous run, if [that is rounded](super::seen_time).
    pub(crate) rounded_seen_at_ms: Option<i64>,
    /// The lines that are not understood, or only in part.
    pub(crate) unknown_lines: UnknownLines,
    /// The items of those lines. They are never forgotten, because such a line would bring an old state back.
    pub(crate) pinned: HashSet<Hash128>,
    /// Ids by [`Sighting::alias`].
    aliases: HashMap<Hash128, Hash128>,
    /// The lists of field names, which most items share.
    names: HashSet<Arc<Vec<String>>>,
}

/// The last published state of an item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Published {
    /// [`Hash128::from_content`] when it was last seen.
    pub(crate) content: Hash128,
    pub(crate) message_id: Hash128,
    /// Time of scraping in the last message, in milliseconds since the Unix epoch.
    pub(crate) scraped_at_ms: i64,
    /// When the broker confirmed it, if known, in milliseconds since the Unix epoch.
    pub(crate) queued_at_ms: Option<i64>,
    /// Reason, if it is a dead letter.
    pub(crate) refused: Option<Box<str>>,
    /// When a run last saw the item, in milliseconds since the Unix epoch.
    pub(crate) seen_at_ms: i64,
    /// Whether it is missing from the page where it was found.
    pub(crate) gone: bool,
    /// None in journals of release 0.1, until the item is seen again.
    pub(crate) sighting: Option<Sighting>,
}

/// Where and how an item was last seen.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Sighting {
    #[serde(rename = "place")]
    pub(crate) page_id: PageId,
    /// Whether the URL of the item is that of another page.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_elsewhere: bool,
    /// Whether the page is a list.
    pub(crate) listed: bool,
    pub(crate) values: ValuesHash,
    /// The names of its fields.
    pub(crate) fields: Arc<Vec<String>>,
    /// The id that its key gives, if it is published under another.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) alias: Option<Box<Hash128>>,
}

/// A message to publish.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Publication {
    /// [`Hash128::from_content`]
    pub(crate) content: Hash128,
    pub(crate) message_id: Hash128,
    pub(crate) item: Item,
    #[serde(default, rename = "trail")]
    pub(crate) sighting: Option<Sighting>,
    #[serde(default, skip_serializing_if = "ItemReading::is_plain")]
    pub(crate) reading: ItemReading,
}

/// The broker's response to a publication.
#[derive(Debug)]
pub(crate) struct Confirmation {
    pub(crate) id: Hash128,
    /// The time at which the queue has taken the message, or why the message is a dead letter.
    pub(crate) outcome: Result<i64, Box<str>>,
}

/// Difference between an item and its last published state.
#[derive(Debug, PartialEq)]
pub(crate) enum ItemDiff {
    /// The same content is published.
    Unchanged,
    /// The item is new.
    New(Publication),
    /// The content has changed, or the item was gone and is back.
    Changed(Publication),
}

impl Ledger {
    /// Returns the id under which an item is published, with its state; none for a new item.
    pub(crate) fn find(&self, found: &FoundItem) -> Option<(Hash128, &Published)> {
        let entry = |id: &Hash128| Some((*id, self.published.get(id)?));
        let alias_of = |published: &Published| published.sighting.as_ref()?.alias.as_deref().copied();
        let aliased = || self.aliases.get(&found.id).and_then(entry).filter(|(_, it)| alias_of(it) == Some(found.id));
        let former = || found.aliases.iter().filter_map(entry).find(|(_, published)| alias_of(published).is_none());
        entry(&found.id).or_else(aliased).or_else(former)
    }

    /// Returns whether an item is published under this id, or has it as its alias.
    pub(crate) fn knows(&self, id: Hash128) -> bool {
        self.published.contains_key(&id) || self.aliases.contains_key(&id)
    }

    /// Compares an item with its last published state, and records it. If the item `may_move`, the same values on another
    /// page are no change.
    ///
    /// The journal must not be compacted until every publication is confirmed.
    ///
    /// The message id depends on the item, its content and the previous message. So a retry has the same id, while a price
    /// that goes from 10 to 12 and back to 10 gives three ids. For an item that the ledger lacks, `forgot_at_ms` stands in
    /// for the previous message, so that an item which returns after it was forgotten gets a new id too.
    ///
    /// The database keeps the state with the latest time. So the message's time is later than that of the previous message,
    /// unless that is far ahead of the database's clock. For the same reason, the time of a new or gone item is later than
    /// the start of this run, and thus of every run that may have reported it as gone.
    pub(crate) fn record(&mut self, id: Hash128, mut item: Item, sighting: Sighting, may_move: bool) -> ItemDiff {
        let content = Hash128::from_content(&item);
        let before = self.published.get(&id);
        item.scraped_at_ms = item.scraped_at_ms.saturating_add(self.clock_offset_ms.unwrap_or(0));
        if self.clock_offset_ms.is_some() || before.is_none_or(|before| before.gone) {
            item.scraped_at_ms = item.scraped_at_ms.max(self.run_start_ms.saturating_add(1));
        }

        if let Some(before) = before {
            let has_moved =
                |old: &Sighting| may_move && old.page_id != sighting.page_id && old.values == sighting.values;
            if !before.gone && (before.content == content || before.sighting.as_ref().is_some_and(has_moved)) {
                self.insert(id, Published { content, sighting: Some(sighting), ..before.clone() });
                return ItemDiff::Unchanged;
            }
            if self.clock_offset_ms.is_none() || !is_far_ahead(before.scraped_at_ms, item.scraped_at_ms) {
                item.scraped_at_ms = item.scraped_at_ms.max(before.scraped_at_ms.saturating_add(1));
            }
        }

        let predecessor = before.map(|before| before.message_id.to_string());
        let predecessor = predecessor.or_else(|| self.forgot_at_ms.map(|at| at.to_string()));
        let diff = if before.is_some() { ItemDiff::Changed } else { ItemDiff::New };
        let message_id = Hash128::digest(&(id, content, predecessor));
        let publication =
            Publication { content, message_id, item, sighting: Some(sighting), reading: ItemReading::default() };
        self.insert(id, Published::from_publication(&publication));
        diff(publication)
    }

    /// Sets the state of an item, which is no longer pending then.
    pub(crate) fn insert(&mut self, id: Hash128, mut published: Published) {
        if let Some(sighting) = &mut published.sighting {
            match self.names.get(&sighting.fields) {
                Some(shared) => sighting.fields = Arc::clone(shared),
                None => drop(self.names.insert(Arc::clone(&sighting.fields))),
            }
            self.aliases.extend(sighting.alias.as_deref().map(|alias| (*alias, id)));
        }
        self.pending.remove(&id);
        self.published.insert(id, published);
    }

    /// Records the broker's response.
    pub(crate) fn confirm(&mut self, Confirmation { id, outcome }: Confirmation) {
        if let Some(pending) = self.pending.get(&id) {
            self.insert(id, Published::from_publication(pending));
        }
        if let Some(published) = self.published.get_mut(&id) {
            published.confirm(outcome);
        }
    }

    /// Forgets old items that the run at `now_ms` has not seen, except for those that wait to be published.
    pub(crate) fn forget(&mut self, complete: bool, now_ms: i64) {
        let unseen =
            self.published.iter().filter(|(id, published)| published.seen_at_ms < now_ms && !self.pinned.contains(id));
        let mut unseen: Vec<_> = unseen.map(|(id, published)| (published.seen_at_ms, *id)).collect();
        unseen.sort_unstable_by(|a, b| b.cmp(a));
        for (index, (seen_at_ms, id)) in unseen.into_iter().enumerate() {
            let is_old = now_ms.saturating_sub(seen_at_ms) > UNSEEN_AGE_MAX_MS;
            if index >= UNSEEN_MAX || (complete && is_old) {
                self.published.remove(&id);
                self.forgot_at_ms = Some(now_ms);
            }
        }
    }

    /// Returns the items that are not gone.
    pub(crate) fn present(&self) -> impl Iterator<Item = (&Hash128, &Published)> {
        self.published.iter().filter(|(_, published)| !published.gone)
    }

    /// Returns a hash of all items that are not gone.
    pub(crate) fn hash(&self) -> Hash128 {
        Hash128::from_members(
            ["{", "}"],
            self.present().map(|(id, published)| format!("\"{id}\":\"{}\"", published.content)),
        )
    }
}

impl Published {
    /// Returns the state after a publication that is not confirmed yet.
    pub(crate) fn from_publication(publication: &Publication) -> Self {
        Self {
            content: publication.content,
            message_id: publication.message_id,
            scraped_at_ms: publication.item.scraped_at_ms,
            queued_at_ms: None,
            refused: None,
            seen_at_ms: publication.item.scraped_at_ms,
            gone: false,
            sighting: publication.sighting.clone(),
        }
    }

    pub(crate) fn confirm(&mut self, outcome: Result<i64, Box<str>>) {
        self.queued_at_ms = outcome.as_ref().ok().copied();
        self.refused = outcome.err();
    }
}

impl Sighting {
    pub(crate) fn new(item: &Item, page_id: PageId, listed: bool, alias: Option<Hash128>) -> Self {
        let fields = Arc::new(item.fields.keys().cloned().collect());
        let is_elsewhere = page_id != PageId::from_text(&item.url);
        Self { page_id, is_elsewhere, listed, values: ValuesHash::from_item(item), fields, alias: alias.map(Box::new) }
    }
}

impl Publication {
    pub(crate) fn id(&self) -> Hash128 {
        // Only a journal that was edited has other ids.
        self.item.id.parse().unwrap_or_else(|_| Hash128::digest(&self.item.id))
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn id(key: &str) -> Hash128 {
        Hash128::from_key("s", key)
    }

    pub(crate) fn item(key: &str, title: &str, scraped_at_ms: i64) -> Item {
        let id = id(key).to_string();
        let url = "http://h.example/".to_owned();
        Item { id, site: "s".to_owned(), url, title: title.to_owned(), fields: BTreeMap::new(), scraped_at_ms }
    }

    pub(crate) fn diff(ledger: &mut Ledger, item: Item) -> ItemDiff {
        let sighting = Sighting::new(&item, PageId::from_url(&item.url.parse().unwrap()), false, None);
        ledger.record(item.id.parse().unwrap(), item, sighting, false)
    }

    pub(crate) fn publication(ledger: &mut Ledger, item: Item) -> Publication {
        match diff(ledger, item) {
            ItemDiff::New(publication) | ItemDiff::Changed(publication) => publication,
            ItemDiff::Unchanged => panic!("unchanged"),
        }
    }

    #[test]
    fn a_message_id_repeats_for_a_retry_and_never_for_a_new_change() {
        let mut ledger = Ledger::default();
        let mut retrying = Ledger::default();
        let mut ids = HashSet::new();
        for title in ["10", "12", "10", "12"] {
            let first = publication(&mut ledger, item("a", title, 0));
            let retry = publication(&mut retrying, item("a", title, 99));
            assert_eq!(retry.message_id, first.message_id, "the time changes nothing");
            assert_eq!(diff(&mut ledger, item("a", title, 99)), ItemDiff::Unchanged);
            ids.insert(first.message_id);
        }
        assert_eq!(ids.len(), 4);
    }

    #[test]
    fn an_item_that_is_back_is_published_and_later_than_the_run_that_missed_it() {
        let mut ledger = Ledger::default();
        let first = publication(&mut ledger, item("a", "1", 100));
        ledger.published.get_mut(&id("a")).unwrap().gone = true;
        ledger.run_start_ms = 900;
        let back = publication(&mut ledger, item("a", "1", 200));
        assert_ne!(back.message_id, first.message_id);
        assert_eq!(back.item.scraped_at_ms, 901);
        assert_eq!(diff(&mut ledger, item("a", "1", 300)), ItemDiff::Unchanged);

        ledger.forget(true, i64::MAX);
        ledger.run_start_ms = 2000;
        assert_eq!(publication(&mut ledger, item("a", "1", 400)).item.scraped_at_ms, 2001);
    }

    #[test]
    fn items_unseen_for_long_are_forgotten_after_a_complete_run() {
        let mut ledger = Ledger { run_start_ms: -1, ..Ledger::default() };
        publication(&mut ledger, item("leaves", "1", 0));
        publication(&mut ledger, item("stays", "1", UNSEEN_AGE_MAX_MS));
        ledger.forget(true, UNSEEN_AGE_MAX_MS);
        ledger.forget(false, UNSEEN_AGE_MAX_MS + 1);
        assert_eq!(ledger.published.len(), 2, "nothing can be said after an incomplete run");
        ledger.forget(true, UNSEEN_AGE_MAX_MS + 1);
        assert!(ledger.published.keys().eq([&id("stays")]));
    }

    #[test]
    fn of_many_unseen_items_the_oldest_are_forgotten() {
        let mut ledger = Ledger::default();
        let published = Published::from_publication(&publication(&mut Ledger::default(), item("a", "1", 0)));
        let id = |number: usize| format!("{number:032x}").parse().unwrap();
        for number in 0..UNSEEN_MAX + 10 {
            ledger.insert(id(number), Published { seen_at_ms: number.try_into().unwrap(), ..published.clone() });
        }
        ledger.forget(false, i64::MAX);
        assert_eq!(ledger.published.len(), UNSEEN_MAX);
        assert!(ledger.published.contains_key(&id(10)) && !ledger.published.contains_key(&id(9)));
    }
}
