//! Decides how messages change some items, and which alerts that raises.
//!
//! [`Update::receive`] applies one state to its item. If that is a change, `record` gives the change its id, and `raised`
//! asks the rules for alerts. Only the rows of tables need `list_rows`. An application takes part as an [`Observer`].

mod list_rows;
mod observer;
mod raised;
mod removal;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, HashMap, btree_map::Entry};

pub use self::{
    list_rows::ListOptions,
    observer::{FurtherEvents, NoObserver, Observer},
    raised::Raised,
    removal::Removal,
};
use crate::{
    alert::{Rule, Rules, Watch},
    change::{
        Change, ChangeKind, ItemState, MessageKind, order,
        reading::{Cause, ItemReading},
    },
    definition::Names,
    item::Item,
};

/// Some items, and what has happened to them. The store reads the inputs, and writes the results.
pub struct Update<'a> {
    /// The items by their ids.
    pub states: BTreeMap<String, ItemState>,
    /// The application's part in each change.
    pub observer: Box<dyn Observer>,
    /// The changes so far, in the order of their ids.
    pub changes: Vec<Change>,
    /// The alerts about these changes.
    pub alerts: Vec<Raised>,
    /// How the rows of a list are applied. Messages from the queue leave it at its default, which has no effect.
    pub list: ListOptions,
    /// The rules that changes are checked against.
    pub rules: &'a Rules,
    /// The watches of the items as rules, by the ids of the items.
    watches: HashMap<String, Vec<Rule>>,
    /// Id of the latest change.
    last_id: i64,
    /// The database's time.
    now_ms: i64,
}

/// A state of an item, from a message or from a row of a table.
pub struct Arrival {
    /// The state.
    pub item: Item,
    /// Whether its message was received before.
    pub kind: MessageKind,
    /// How the state was read from its source.
    pub reading: ItemReading,
}

/// What has become of a message.
#[derive(Debug, PartialEq)]
pub enum Disposition {
    /// It has replaced or confirmed the state of its item.
    Applied,
    /// The item has a newer state, and stays as it is. The message belongs into [the history](crate::change::late).
    Late {
        /// The state in the message.
        item: Item,
        /// The time of the newer state.
        newer_at_ms: i64,
    },
    /// It has changed nothing, for this reason.
    Refused(String),
}

impl<'a> Update<'a> {
    /// Begins with stored items. Their changes get the ids after `last_id`, and are checked against rules and watches.
    pub fn new(states: Vec<ItemState>, watches: &[Watch], rules: &'a Rules, last_id: i64, now_ms: i64) -> Self {
        let states: BTreeMap<_, _> = states.into_iter().map(|state| (state.item.id.clone(), state)).collect();

        let mut by_item: HashMap<_, Vec<_>> = HashMap::new();
        for watch in watches {
            let site = states.get(&watch.item_id).map_or("", |state| state.item.site.as_str());
            by_item.entry(watch.item_id.clone()).or_default().push(rules.of_watch(watch, site));
        }

        Self {
            states,
            observer: Box::new(NoObserver),
            changes: Vec::new(),
            alerts: Vec::new(),
            list: ListOptions::default(),
            rules,
            watches: by_item,
            last_id,
            now_ms,
        }
    }

    /// Applies the messages about one item, in the order in which they were scraped.
    ///
    /// Returns a disposition for each message, in the given order. `names` must know the site of the stored item too.
    pub fn apply_messages(&mut self, messages: Vec<Arrival>, names: &Names) -> Vec<Disposition> {
        let mut messages: Vec<_> = messages.into_iter().enumerate().collect();
        order::sort(&mut messages, |(_, message)| message.item.scraped_at_ms, self.now_ms);

        let mut dispositions = BTreeMap::new();
        for (index, message) in messages {
            dispositions.insert(index, self.apply_message(message, names));
        }
        dispositions.into_values().collect()
    }

    /// Returns why a state may not be stored, if its id is that of another site's item.
    pub fn refusal(&self, Item { id, site, .. }: &Item, names: &Names) -> Option<String> {
        let owner = &self.states.get(id).filter(|state| state.is_foreign_to(site, names))?.item.site;
        Some(format!(
            "the id {id:?} belongs to an item of the site {owner:?}: give the items of {site:?} their own ids, or remove \
             the other site first"
        ))
    }

    /// Returns the sites of the stored items whose ids are `coming` under another site.
    pub fn other_sites<'s>(&'s self, coming: &'s [&Item]) -> impl Iterator<Item = &'s str> {
        coming.iter().filter_map(|item| Some(&*self.states.get(&item.id)?.item.site).filter(|site| *site != item.site))
    }

    /// Works like [`Update::receive`] for a state that says nothing about how it was read.
    pub fn apply(&mut self, item: Item, kind: MessageKind) {
        self.receive(Arrival { item, kind, reading: ItemReading::default() });
    }

    /// Applies one message, or one row of a table.
    pub fn receive(&mut self, Arrival { item, kind, reading }: Arrival) {
        let change = match self.states.entry(item.id.clone()) {
            Entry::Occupied(state) => state.into_mut().apply(item, kind, self.now_ms),
            Entry::Vacant(place) => {
                let (state, change) = ItemState::new(item, self.now_ms);
                place.insert(state);
                Some(change)
            }
        };
        let Some(change) = change.filter(|change| !self.is_only_export_time(change)) else { return };

        // After an upgrade of Symphony, a difference may be due to the new version's reading, and not to the source.
        // `judge` marks such a change. It drops a change only if an item has merely moved to another page of its list.
        let Some(mut change) = reading.judge(change) else { return };

        self.add_list_numbers(&mut change);
        if change.values.correction
            && let Some(state) = self.states.get_mut(&change.item_id)
        {
            state.notes.money.forget_misread(&change);
        }

        self.record(change);
    }

    /// Marks the items of a site as gone, except those that were seen after `at_ms`. Returns how many.
    pub fn leave(&mut self, site: &str, at_ms: i64) -> u64 {
        self.leave_because(site, at_ms, |_| None)
    }

    /// Works like [`Update::leave`] after another version of Symphony has read the source. `cause` gets the id of an item,
    /// and returns whether the new reading may be why the item is missing.
    pub fn leave_because(&mut self, site: &str, at_ms: i64, cause: impl Fn(&str) -> Option<Cause>) -> u64 {
        let mut changes = Vec::new();
        for state in self.states.values_mut().filter(|state| state.item.site == site) {
            let Some(change) = state.leave(at_ms, self.now_ms) else { continue };
            let reading = ItemReading { cause: cause(&change.item_id), ..ItemReading::default() };
            changes.extend(reading.judge(change));
        }
        self.record_all(changes)
    }

    /// Marks the items of a site as no longer tracked, without alerts. Returns how many. If `at_ms` is given, the items
    /// that were seen after that time stay.
    pub fn retire(&mut self, site: &str, at_ms: Option<i64>) -> u64 {
        let now_ms = self.now_ms;
        let mut changes = Vec::new();
        for state in self.states.values_mut().filter(|state| state.item.site == site) {
            if at_ms.is_none_or(|at_ms| state.is_unseen_since(at_ms, now_ms)) {
                changes.extend(state.retire(at_ms.unwrap_or(now_ms), now_ms));
            }
        }
        self.record_all(changes)
    }

    /// Tracks the retired items again, without alerts.
    pub fn resume(&mut self) {
        let changes: Vec<_> = self.states.values_mut().filter_map(|state| state.resume(self.now_ms)).collect();

        let earlier_alerts = self.alerts.len();
        self.record_all(changes);
        self.alerts.truncate(earlier_alerts);
    }

    /// Works like [`Update::apply_messages`] for messages that were in the queue when a user removed their site. They only
    /// complete the item's history: they raise no alert, and the item ends up retired.
    pub fn apply_to_removed_site(&mut self, messages: Vec<Arrival>, names: &Names) -> Vec<Disposition> {
        let first = messages.first().map(|Arrival { item, .. }| (item.id.clone(), item.site.clone()));

        let earlier_alerts = self.alerts.len();
        let dispositions = self.apply_messages(messages, names);
        self.alerts.truncate(earlier_alerts);

        let now_ms = self.now_ms;
        let state = first.and_then(|(id, site)| self.states.get_mut(&id).filter(|state| state.item.site == site));
        if let Some(change) = state.and_then(|state| state.retire(now_ms, now_ms)) {
            self.record(change);
        }
        dispositions
    }

    /// Gives the items the names that their sites have got since they were stored.
    pub fn follow_renames(&mut self, names: &Names) {
        for ItemState { item, .. } in self.states.values_mut() {
            if let Some(name) = names.moving_to(&item.site) {
                item.site.clone_from(name);
            }
        }
    }

    /// Marks all items for writing, because an earlier release has written their rows without the derived columns. The notes
    /// of the items with the `outdated` ids are renewed from their `latest` changes.
    pub fn catch_up<'i>(&mut self, outdated: impl Iterator<Item = &'i str>, latest: &[Change]) {
        let latest: HashMap<_, _> = latest.iter().map(|change| (change.item_id.as_str(), change)).collect();
        for id in outdated {
            if let Some(state) = self.states.get_mut(id) {
                state.catch_up(latest.get(id).copied());
            }
        }
        self.states.values_mut().for_each(ItemState::mark_notes_dirty);
    }

    /// Returns the number of the changes of these kinds so far.
    pub fn count(&self, kinds: &[ChangeKind]) -> u64 {
        self.changes.iter().filter(|change| kinds.contains(&change.kind)).count() as u64
    }

    fn apply_message(&mut self, message: Arrival, names: &Names) -> Disposition {
        if let Some(reason) = self.refusal(&message.item, names) {
            return Disposition::Refused(reason);
        }
        let state = self.states.get(&message.item.id);
        if let Some(newer_at_ms) = state.and_then(|it| it.time_if_newer_than(&message.item, message.kind, self.now_ms))
        {
            return Disposition::Late { item: message.item, newer_at_ms };
        }
        self.receive(message);
        Disposition::Applied
    }

    /// Records some changes, and returns their number.
    fn record_all(&mut self, changes: Vec<Change>) -> u64 {
        let count = changes.len() as u64;
        for change in changes {
            self.record(change);
        }
        count
    }

    /// Gives a change its id, and raises an alert for each rule and watch that reports it.
    fn record(&mut self, mut change: Change) {
        self.last_id += 1;
        change.id = self.last_id;

        if let Some(ItemState { item, .. }) = self.states.get(&change.item_id) {
            self.observer.complete(&mut change, item);

            // Nothing has happened at the source if only the reading has changed, or if a user has stopped the tracking.
            let is_retirement = change.kind == ChangeKind::Gone && change.values.retired;
            if !change.values.correction && !is_retirement {
                let watches = self.watches.get(&change.item_id).map(Vec::as_slice).unwrap_or_default();
                self.alerts.extend(raised::alerts(&change, item, self.rules, watches, &*self.observer));
            }
        }
        self.changes.push(change);
    }
}
