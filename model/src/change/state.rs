//! The stored state of an item, and how a message changes it.

use super::{Change, ChangeKind, ChangedValues, PriceNotes, order};
use crate::{
    clock::{follows_step_back, is_far_ahead},
    item::Item,
};

/// Whether a message was received before, which decides what it may change.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum MessageKind {
    /// It replaces an older state of its item.
    New,
    /// It has an old id, but another time. The id of a message is derived from its item's content and the message
    /// before, so a scraper that has lost its state uses old ids again. If the item has returned to an earlier state,
    /// the message replaces the stored one. Otherwise it confirms the stored one.
    Repeated,
}

/// Which columns of a row must be written.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Dirty {
    /// None.
    Nothing,
    /// Those of the [`Notes`].
    Notes,
    /// All.
    All,
}

/// What is known of an item.
pub struct ItemState {
    /// Its latest content.
    pub item: Item,
    /// When that was stored.
    pub stored_at_ms: i64,
    /// Number of the messages that have changed it.
    pub revision: i64,
    /// The results of earlier messages.
    pub notes: Notes,
    /// What differs from the stored row.
    pub dirty: Dirty,
    /// A hash of the keys in that row, by which the store sees whether their indexes change. None without a row.
    pub stored_keys: Option<u64>,
}

/// What earlier messages have told about an item.
#[derive(Default)]
pub struct Notes {
    /// When a repeated message last showed the same content.
    pub confirmed_at_ms: Option<i64>,
    /// When the item left its site.
    pub gone_at_ms: Option<i64>,
    /// Equals `gone_at_ms` if the item is gone only because it is no longer tracked.
    pub retired_at_ms: Option<i64>,
    /// The earlier price and stock of an offer. They stay empty for other items.
    pub prices: PriceNotes,
}

impl ItemState {
    /// Returns the state of a new item, and its change.
    pub(crate) fn new(item: Item, now_ms: i64) -> (Self, Change) {
        let state = Self {
            item,
            stored_at_ms: now_ms,
            revision: 1,
            notes: Notes::default(),
            dirty: Dirty::All,
            stored_keys: None,
        };
        let values = ChangedValues::between(None, &state.item);
        let change = state.change(ChangeKind::New, state.item.scraped_at_ms, values, now_ms);
        (state, change)
    }

    /// Applies a message, and returns the change that it makes. Messages may arrive out of order, so an older state
    /// never replaces a newer one.
    pub(crate) fn apply(&mut self, item: Item, kind: MessageKind, now_ms: i64) -> Option<Change> {
        let at_ms = item.scraped_at_ms;
        let differs = self.differs_from(&item);
        if !self.accepts(at_ms, kind, differs, now_ms) {
            return None;
        }
        let has_returned = !self.is_gone_at(at_ms, now_ms);
        let gone_at_ms = self.notes.gone_at_ms.take_if(|_| has_returned);
        let is_back = gone_at_ms.is_some();
        let retired = is_back && self.notes.retired_at_ms.take() == gone_at_ms;
        let values = ChangedValues { retired, ..self.compared_with(&item) };
        if kind == MessageKind::Repeated && !differs {
            // A delayed message from before must not replace this state. A time in the future counts as now.
            self.notes.confirmed_at_ms = Some(at_ms.min(now_ms));
            self.dirty = self.dirty.max(Dirty::Notes);
        } else {
            self.notes.prices.note(&values, at_ms);
            // A confirmation from the future would refuse states again when the clock comes near it.
            self.notes.confirmed_at_ms.take_if(|confirmed_ms| *confirmed_ms > at_ms);
            self.revision += i64::from(kind == MessageKind::New);
            self.item = item;
            self.stored_at_ms = now_ms;
            self.dirty = Dirty::All;
        }
        let kind = if is_back { ChangeKind::Back } else { ChangeKind::Changed };
        (is_back || values.differ()).then(|| self.change(kind, at_ms, values, now_ms))
    }

    /// Returns the time of this state if [`ItemState::apply`] drops a message for being older.
    pub(crate) fn outdates(&self, item: &Item, kind: MessageKind, now_ms: i64) -> Option<i64> {
        let seen_at_ms = self.item.scraped_at_ms.max(self.notes.confirmed_at_ms.unwrap_or(i64::MIN));
        let at_ms = item.scraped_at_ms;
        (at_ms < seen_at_ms && !self.accepts(at_ms, kind, self.differs_from(item), now_ms)).then_some(seen_at_ms)
    }

    /// Marks the item as gone, unless it was seen after `at_ms`.
    pub(crate) fn leave(&mut self, at_ms: i64, now_ms: i64) -> Option<Change> {
        if self.notes.gone_at_ms.is_some() || !self.is_unseen_since(at_ms, now_ms) {
            return None;
        }
        Some(self.mark_gone(at_ms, false, now_ms))
    }

    /// Marks the item as no longer tracked, whenever it was seen.
    pub(crate) fn retire(&mut self, at_ms: i64, now_ms: i64) -> Option<Change> {
        self.notes.gone_at_ms.is_none().then(|| self.mark_gone(at_ms, true, now_ms))
    }

    /// Tracks a retired item again, as it was.
    pub(crate) fn resume(&mut self, now_ms: i64) -> Option<Change> {
        self.notes.gone_at_ms.take_if(|gone_ms| Some(*gone_ms) == self.notes.retired_at_ms)?;
        self.notes.retired_at_ms = None;
        self.dirty = self.dirty.max(Dirty::Notes);
        let values = ChangedValues { retired: true, ..self.compared_with(&self.item) };
        Some(self.change(ChangeKind::Back, now_ms, values, now_ms))
    }

    fn mark_gone(&mut self, at_ms: i64, retired: bool, now_ms: i64) -> Change {
        self.notes.gone_at_ms = Some(at_ms);
        self.notes.retired_at_ms = retired.then_some(at_ms);
        self.dirty = self.dirty.max(Dirty::Notes);
        let values = ChangedValues { stock: None, retired, ..self.compared_with(&self.item) };
        self.change(ChangeKind::Gone, at_ms, values, now_ms)
    }

    /// Returns whether the item was last seen before `at_ms`.
    pub(crate) fn is_unseen_since(&self, at_ms: i64, now_ms: i64) -> bool {
        !self.is_confirmed_after(at_ms, now_ms) && self.is_before(at_ms, now_ms)
    }

    /// Drops the notes that an earlier release has made untrue by replacing the item. `latest` is its latest change.
    pub(crate) fn catch_up(&mut self, latest: Option<&Change>) {
        self.notes.gone_at_ms = self.notes.gone_at_ms.filter(|gone_ms| *gone_ms >= self.item.scraped_at_ms);
        self.notes.prices = PriceNotes::from_latest_change(&self.item, latest);
    }

    /// Returns a time that counts as later than all that is known of the item: `at_ms`, if that does.
    pub fn time_after(&self, at_ms: i64, now_ms: i64) -> i64 {
        let is_later = self.is_unseen_since(at_ms, now_ms) || at_ms == self.item.scraped_at_ms;
        if is_later && !self.is_gone_at(at_ms, now_ms) {
            return at_ms;
        }
        let noted = [self.notes.confirmed_at_ms, self.notes.gone_at_ms];
        noted.into_iter().flatten().fold(self.item.scraped_at_ms, i64::max).saturating_add(1)
    }

    fn differs_from(&self, other: &Item) -> bool {
        let Item { id: _, site, url, title, fields, scraped_at_ms: _ } = &self.item;
        (site, url, title, fields) != (&other.site, &other.url, &other.title, &other.fields)
    }

    /// Returns whether a message of the time `at_ms` replaces or confirms this state.
    fn accepts(&self, at_ms: i64, kind: MessageKind, differs: bool, now_ms: i64) -> bool {
        // Retention deletes old ids, so a message that looks new may have been stored before. It then has the same time
        // and content as its item.
        let is_amendment = kind == MessageKind::New && differs && at_ms == self.item.scraped_at_ms;
        !self.is_confirmed_after(at_ms, now_ms) && (is_amendment || self.is_before(at_ms, now_ms))
    }

    fn is_confirmed_after(&self, at_ms: i64, now_ms: i64) -> bool {
        self.notes.confirmed_at_ms.is_some_and(|confirmed_ms| !order::is_later(at_ms, confirmed_ms, now_ms))
    }

    fn is_gone_at(&self, at_ms: i64, now_ms: i64) -> bool {
        let Some(gone_ms) = self.notes.gone_at_ms else { return false };
        let was_clock_ahead = follows_step_back(at_ms, gone_ms, now_ms) || is_far_ahead(gone_ms, at_ms.max(now_ms));
        at_ms <= gone_ms && !was_clock_ahead
    }

    fn is_before(&self, at_ms: i64, now_ms: i64) -> bool {
        if self.dirty == Dirty::All {
            order::is_later(at_ms, self.item.scraped_at_ms, now_ms)
        } else {
            order::is_later_than_stored(at_ms, &self.item, self.stored_at_ms, now_ms)
        }
    }

    fn compared_with(&self, item: &Item) -> ChangedValues {
        let mut values = ChangedValues::between(Some(&self.item), item);
        self.notes.prices.add_last_known(&mut values, &self.item, item);
        values
    }

    /// Returns a change of this item, which has no id yet.
    fn change(&self, kind: ChangeKind, at_ms: i64, values: ChangedValues, now_ms: i64) -> Change {
        let item_id = self.item.id.clone();
        let site = self.item.site.clone();
        Change { id: 0, kind, item_id, site, at_ms, stored_at_ms: now_ms, values }
    }
}
