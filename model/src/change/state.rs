//! The stored state of an item, and how a message changes it.
//!
//! Messages arrive out of order, and some arrive twice. So a message counts only if it is later than the stored content, and
//! later than the last message that has confirmed that content. [`order`] defines "later", also for wrong clocks.

use std::{borrow::Cow, mem};

use super::{Change, ChangeKind, ChangedValues, MoneyNotes, changed_fields, order};
use crate::{
    clock::{follows_step_back, is_far_ahead},
    definition::Names,
    item::Item,
};

/// Whether a message was received before, which decides what it may change.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum MessageKind {
    /// The message has an unknown id. It replaces an older state of its item.
    New,
    /// The message has a known id, but another time.
    ///
    /// The id of a message is derived from its item's content and the message before, so a scraper that has lost its state
    /// uses old ids again. If the item has returned to an earlier content, the message replaces the stored state. Otherwise
    /// it confirms the stored state.
    Repeated,
    /// The very message was received before, and was late. It never replaces a state, but the history may still lack it,
    /// because releases up to 0.2.7 have dropped late records.
    Late,
}

/// Which columns of a row must be written.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Dirty {
    /// No column.
    Nothing,
    /// The columns of the [`Notes`], and those that are derived from the content.
    Notes,
    /// All columns, because the content has changed.
    All,
}

/// What is known of an item.
pub struct ItemState {
    /// The item's latest content.
    pub item: Item,
    /// When that content was stored, by the database's clock.
    pub stored_at_ms: i64,
    /// Number of the messages that have replaced the content. Each message id counts once, so a
    /// [repeated](MessageKind::Repeated) message that brings an earlier content back adds nothing.
    pub revision: i64,
    /// The results of earlier messages.
    pub notes: Notes,
    /// What differs from the stored row.
    pub dirty: Dirty,
    /// A hash of the indexed columns of the stored row, such as the site and the title. While it stays the same, the
    /// store does not write these columns, which spares their indexes. None without a row.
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
    /// The earlier amount of money and stock. They stay empty for an item that has neither.
    pub money: MoneyNotes,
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

    /// Applies a message, and returns the change that it makes. An older state never replaces a newer one.
    pub(crate) fn apply(&mut self, item: Item, kind: MessageKind, now_ms: i64) -> Option<Change> {
        let at_ms = item.scraped_at_ms;
        let differs = self.differs_from(&item);
        if !self.accepts(at_ms, kind, differs, now_ms) {
            return None;
        }

        // A state from before the item has left still updates its content, but does not bring the item back.
        let stays_gone = self.stays_gone_at(at_ms, now_ms);
        let ended_gone_at_ms = self.notes.gone_at_ms.take_if(|_| !stays_gone);
        let is_back = ended_gone_at_ms.is_some();

        let mut values = self.compared_with(&item);
        if is_back {
            // In a return, `retired` says that the item is only tracked again: it was retired, and has not left its
            // site.
            values.retired = self.notes.retired_at_ms.take() == ended_gone_at_ms;
        }

        if kind == MessageKind::Repeated && !differs {
            self.confirm(at_ms, now_ms);
        } else {
            self.notes.money.note(&values, at_ms);
            let old = self.replace(item, kind, now_ms);
            // The old values move into the change. A copy of the heaviest ones would take 33 MiB.
            let old_values = old.into_values().map(|(name, value)| (name, Cow::Owned(value)));
            values.fields = changed_fields(old_values, &self.item);
        }

        // A new spelling of a number, for example, is stored, but is no change.
        if !is_back && !values.differ() {
            return None;
        }
        let change_kind = if is_back { ChangeKind::Back } else { ChangeKind::Changed };
        Some(self.change(change_kind, at_ms, values, now_ms))
    }

    /// Returns when the item was last seen, if [`ItemState::apply`] would ignore a message for being older than that.
    pub(crate) fn time_if_newer_than(&self, item: &Item, kind: MessageKind, now_ms: i64) -> Option<i64> {
        let at_ms = item.scraped_at_ms;
        let seen_at_ms = self.item.scraped_at_ms.max(self.notes.confirmed_at_ms.unwrap_or(i64::MIN));
        let is_late = at_ms < seen_at_ms && !self.accepts(at_ms, kind, self.differs_from(item), now_ms);
        is_late.then_some(seen_at_ms)
    }

    /// Returns whether the item belongs to another site than `site`, which therefore may not use its id.
    ///
    /// Nobody reads a retired item or one of a removed site any more, so another site may have its id.
    pub fn is_foreign_to(&self, site: &str, names: &Names) -> bool {
        if self.item.site == site || self.is_retired() {
            return false;
        }
        let owner = names.present(&self.item.site);
        owner != names.present(site) && !names.is_removed(owner)
    }

    /// Marks the item as gone from its site, unless it was seen after `at_ms`.
    pub(crate) fn leave(&mut self, at_ms: i64, now_ms: i64) -> Option<Change> {
        if self.notes.gone_at_ms.is_some() || !self.is_unseen_since(at_ms, now_ms) {
            return None;
        }
        self.notes.retired_at_ms = None;
        Some(self.mark_gone(at_ms, now_ms))
    }

    /// Marks the item as no longer tracked, whenever it was seen. An item that is gone already stays as it is.
    pub(crate) fn retire(&mut self, at_ms: i64, now_ms: i64) -> Option<Change> {
        if self.notes.gone_at_ms.is_some() {
            return None;
        }
        self.notes.retired_at_ms = Some(at_ms);
        Some(self.mark_gone(at_ms, now_ms))
    }

    /// Tracks a retired item again, with the content that it had. An item that has left its site stays gone.
    pub(crate) fn resume(&mut self, now_ms: i64) -> Option<Change> {
        if !self.is_retired() {
            return None;
        }
        self.notes.gone_at_ms = None;
        self.notes.retired_at_ms = None;
        self.mark_notes_dirty();

        let values = ChangedValues { retired: true, ..self.compared_with(&self.item) };
        Some(self.change(ChangeKind::Back, now_ms, values, now_ms))
    }

    /// Marks the notes for writing, unless the whole row is marked already.
    pub(crate) fn mark_notes_dirty(&mut self) {
        self.dirty = self.dirty.max(Dirty::Notes);
    }

    /// Returns whether the item was last seen before `at_ms`.
    pub(crate) fn is_unseen_since(&self, at_ms: i64, now_ms: i64) -> bool {
        !self.is_confirmed_after(at_ms, now_ms) && self.is_older_than(at_ms, now_ms)
    }

    /// Renews the notes after an earlier release has replaced the item's content without them. `latest` is the item's latest
    /// change.
    pub(crate) fn catch_up(&mut self, latest: Option<&Change>) {
        // An item that was scraped after it had left is back.
        self.notes.gone_at_ms = self.notes.gone_at_ms.filter(|gone_ms| *gone_ms >= self.item.scraped_at_ms);
        self.notes.money = MoneyNotes::from_latest_change(&self.item, latest);
    }

    /// Returns a time that counts as later than all that is known of the item. That is `at_ms` if it is late enough.
    pub fn time_after(&self, at_ms: i64, now_ms: i64) -> i64 {
        // Other content with the time of the stored one is accepted too.
        let is_late_enough = self.is_unseen_since(at_ms, now_ms) || at_ms == self.item.scraped_at_ms;
        if is_late_enough && !self.stays_gone_at(at_ms, now_ms) {
            return at_ms;
        }

        let noted_times = [self.notes.confirmed_at_ms, self.notes.gone_at_ms].into_iter().flatten();
        let latest_ms = noted_times.fold(self.item.scraped_at_ms, i64::max);
        latest_ms.saturating_add(1)
    }

    /// Notes that the item still had its content at `at_ms`, so that a delayed message from before cannot replace it.
    fn confirm(&mut self, at_ms: i64, now_ms: i64) {
        // A time in the future counts as now.
        self.notes.confirmed_at_ms = Some(at_ms.min(now_ms));
        self.mark_notes_dirty();
    }

    /// Takes the content of a message, and returns the content before.
    fn replace(&mut self, item: Item, kind: MessageKind, now_ms: i64) -> Item {
        // An accepted message is earlier than the confirmation only if the clock was set back after that confirmation.
        // If the confirmation stayed, it would refuse messages again when the clock comes near its time.
        self.notes.confirmed_at_ms.take_if(|confirmed_ms| *confirmed_ms > item.scraped_at_ms);
        if kind == MessageKind::New {
            self.revision += 1;
        }
        self.stored_at_ms = now_ms;
        self.dirty = Dirty::All;
        mem::replace(&mut self.item, item)
    }

    /// Notes that the item is gone, and returns that change. The caller has set [`Notes::retired_at_ms`].
    fn mark_gone(&mut self, at_ms: i64, now_ms: i64) -> Change {
        self.notes.gone_at_ms = Some(at_ms);
        self.mark_notes_dirty();

        // A gone item keeps its last amount of money, but has no stock.
        let values = ChangedValues { stock: None, retired: self.is_retired(), ..self.compared_with(&self.item) };
        self.change(ChangeKind::Gone, at_ms, values, now_ms)
    }

    fn is_retired(&self) -> bool {
        self.notes.gone_at_ms.is_some() && self.notes.gone_at_ms == self.notes.retired_at_ms
    }

    fn differs_from(&self, other: &Item) -> bool {
        let Item { id: _, site, url, title, fields, scraped_at_ms: _ } = &self.item;
        (site, url, title, fields) != (&other.site, &other.url, &other.title, &other.fields)
    }

    /// Returns whether a message of the time `at_ms` replaces or confirms this state.
    fn accepts(&self, at_ms: i64, kind: MessageKind, differs: bool, now_ms: i64) -> bool {
        // A new message with the time of the stored state is accepted only with other content. Retention deletes old ids, so
        // a message that looks new may have been stored before. It then has the same time and content as its item.
        let is_amendment = kind == MessageKind::New && differs && at_ms == self.item.scraped_at_ms;
        let is_later = !self.is_confirmed_after(at_ms, now_ms) && (is_amendment || self.is_older_than(at_ms, now_ms));
        is_later && kind != MessageKind::Late
    }

    /// Returns whether a repeated message has shown the stored content after `at_ms`.
    fn is_confirmed_after(&self, at_ms: i64, now_ms: i64) -> bool {
        self.notes.confirmed_at_ms.is_some_and(|confirmed_ms| !order::is_later(at_ms, confirmed_ms, now_ms))
    }

    /// Returns whether the item is gone, and a state of the time `at_ms` is too early to bring it back.
    fn stays_gone_at(&self, at_ms: i64, now_ms: i64) -> bool {
        let Some(gone_ms) = self.notes.gone_at_ms else { return false };
        // A time of leaving from a clock that was ahead would keep the item gone until that time has come.
        let was_clock_ahead = follows_step_back(at_ms, gone_ms, now_ms) || is_far_ahead(gone_ms, at_ms.max(now_ms));
        at_ms <= gone_ms && !was_clock_ahead
    }

    /// Returns whether the content is older than a state of the time `at_ms`.
    fn is_older_than(&self, at_ms: i64, now_ms: i64) -> bool {
        if self.dirty == Dirty::All {
            // The content has come with this batch, and is not stored yet.
            order::is_later(at_ms, self.item.scraped_at_ms, now_ms)
        } else {
            order::is_later_than_stored(at_ms, &self.item, self.stored_at_ms, now_ms)
        }
    }

    /// Returns the differences between the content and a later state, apart from the changed fields.
    fn compared_with(&self, item: &Item) -> ChangedValues {
        let mut values = ChangedValues::without_fields(Some(&self.item), item);
        self.notes.money.add_last_known(&mut values, &self.item, item);
        values
    }

    /// Returns a change of this item, which has no id yet.
    fn change(&self, kind: ChangeKind, at_ms: i64, values: ChangedValues, now_ms: i64) -> Change {
        let item_id = self.item.id.clone();
        let site = self.item.site.clone();
        Change { id: 0, kind, item_id, site, at_ms, stored_at_ms: now_ms, values }
    }
}
