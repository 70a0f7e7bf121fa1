//! Puts a *late record* into the history: one that has arrived after a newer state of its item.
//!
//! The stream of changes never changes, because its readers apply it in turn. So the store keeps late records beside the
//! stream, each with its whole state, and the history is the two merged. It reads as if all records had come in time:
//!
//! | in time | late | history | note |
//! |---|---|---|---|
//! | 5 at 1:00, 7 at 3:00 | 6 at 2:00 | 5, 5 → 6, 6 → 7 | The change at 3:00 is *amended*. The stream keeps 5 → 7. |
//! | 5 at 1:00, 7 at 3:00 | 7 at 2:00 | 5, 5 → 7 | The amended change has no difference left, and is hidden. |
//! | 5 at 1:00, 7 at 3:00 | 5 at 2:00 | 5, 5 → 7 | The record is kept, because a 9 at 1:30 would make it a change. |
//! | 5 at 1:00, 5 at 3:00 | 9 at 2:00 | 5, 5 → 9, 9 → 5 | The record of 3:00 was no change. It is added like a late one. |
//! | 7 at 3:00 | 6 at 2:00 | 6, 6 → 7 | The late record is `new`, and the amended change is `changed`. |
//!
//! A late record follows the records with the same time. A gone item stays gone, and its return is compared with the values
//! that it has kept.

use super::{Change, ChangeKind, ChangedValues, FieldChange, ItemState, NumberChange};
use crate::item::Item;

/// The time between two changes of an item in the stream. It begins after the latest change, and moves back.
pub struct Gap {
    /// The item's state in this time, by the stream. Its time has no meaning.
    state: Item,
    /// The last time at which the item was seen with that state, if that is known.
    seen_at_ms: Option<i64>,
    /// The change that ends this time.
    end: Option<Change>,
}

/// What the store knows about the time of a late record, besides the [`Gap`].
pub struct Surroundings<'a> {
    /// The item's changes in the stream before the gap, the latest first.
    pub earlier: &'a [Change],
    /// The last late record in the gap that is not later than this one.
    pub previous: Option<Item>,
    /// The first late record in the gap that is later.
    pub next: Option<Item>,
    /// The times of the item's records that have come in time, in rising order. Those that changed nothing are in no stream.
    pub times_ms: &'a [i64],
}

/// A state in the history.
pub struct Entry {
    /// The whole state.
    pub state: Item,
    /// How it differs from the state before; none if it does not. The change has neither an id nor a time of storing.
    pub change: Option<Change>,
}

/// What a late record does to the history.
pub struct Insertion {
    /// The record, and perhaps the return to the state that it has interrupted.
    pub added: Vec<Entry>,
    /// What becomes of [`Surroundings::next`], or else of [`Gap::end`].
    pub amended: Option<Entry>,
}

impl Gap {
    /// Returns the time after the latest change of an item.
    pub fn latest(ItemState { item, notes, .. }: ItemState) -> Self {
        // The confirmation of a gone item may be the time of its removal.
        let confirmed_at_ms = notes.confirmed_at_ms.filter(|_| notes.gone_at_ms.is_none());
        let seen_at_ms = confirmed_at_ms.max(Some(item.scraped_at_ms));

        let mut state = without_nulls(item);
        state.fields.remove(Item::DOUBTS);
        Self { state, seen_at_ms, end: None }
    }

    /// Returns whether a record of the time `at_ms` belongs before a change.
    pub fn is_before(at_ms: i64, change: &Change) -> bool {
        // Only a later state brings an item back.
        at_ms < change.at_ms || (at_ms == change.at_ms && change.kind == ChangeKind::Gone)
    }

    /// Moves back over the change with which the gap begins.
    pub fn move_before(&mut self, change: Change) {
        undo(&mut self.state, &change.values);
        self.seen_at_ms = change.values.old_at_ms.map(|at_ms| at_ms.min(change.at_ms));
        self.end = Some(change);
    }

    /// Returns the change that ends the gap.
    pub fn end(&self) -> Option<&Change> {
        self.end.as_ref()
    }

    /// Returns what a late record of this gap does to the history; none if it has come in time before.
    pub fn insert(&self, record: Item, around: Surroundings<'_>) -> Option<Insertion> {
        let record = without_nulls(record);
        let at_ms = record.scraped_at_ms;
        if self.has_had(&record, &around) {
            return None;
        }

        let first = match &around.previous {
            Some(previous) => Entry::after(previous, record),
            None => self.first_entry(record, around.earlier.first()),
        };

        let next_at_ms = around.next.as_ref().map_or(i64::MAX, |next| next.scraped_at_ms);
        let seen_again = self.seen_after(at_ms, around.times_ms).filter(|seen_at_ms| *seen_at_ms < next_at_ms);
        let resumed = seen_again
            .map(|scraped_at_ms| Entry::after(&first.state, Item { scraped_at_ms, ..self.state.clone() }))
            .filter(|entry| entry.change.is_some());

        let last = &resumed.as_ref().unwrap_or(&first).state;
        let amended = match around.next {
            Some(next) => Some(Entry::after(last, next)),
            None => self.amended_end(last, around.earlier.first()),
        };
        Some(Insertion { added: [first].into_iter().chain(resumed).collect(), amended })
    }

    /// Returns whether a record with this time and content has come in time.
    fn has_had(&self, record: &Item, around: &Surroundings<'_>) -> bool {
        let at_ms = record.scraped_at_ms;
        let equals = |state: &Item| !ChangedValues::between(Some(state), record).differ();
        let is_seen = self.seen_at_ms == Some(at_ms) || around.times_ms.binary_search(&at_ms).is_ok();
        if is_seen && equals(&self.state) {
            return true;
        }

        // Several states may have the record's time.
        let mut state = self.state.clone();
        around.earlier.iter().take_while(|change| change.at_ms == at_ms).any(|change| {
            let is_new_state = equals(&state);
            undo(&mut state, &change.values);
            is_new_state || (change.values.old_at_ms == Some(at_ms) && equals(&state))
        })
    }

    /// Returns the entry of the first late record in the gap, which begins with the change `start`.
    fn first_entry(&self, record: Item, start: Option<&Change>) -> Entry {
        let at_ms = record.scraped_at_ms;
        let compared = ChangedValues::between(Some(&self.state), &record);
        let compared = ChangedValues { old_at_ms: start.map(|start| start.at_ms), ..compared };

        let (kind, values) = match self.appearance(start) {
            Some(ChangeKind::New) => (ChangeKind::New, ChangedValues::between(None, &record)),
            Some(kind) => (kind, compared),
            None if !compared.differ() => return Entry { state: record, change: None },
            // Retention has deleted the change before, so the old values are unknown.
            None if start.is_none() && self.seen_at_ms.is_none_or(|seen_at_ms| seen_at_ms > at_ms) => {
                (ChangeKind::Changed, ChangedValues::between(None, &record))
            }
            None => (ChangeKind::Changed, compared),
        };
        Entry::new(kind, record, values)
    }

    /// Returns `new` or `back` if the item is absent in the gap, and appears at its end. A late record is then the appearance.
    fn appearance(&self, start: Option<&Change>) -> Option<ChangeKind> {
        let is_gone = start.is_some_and(|start| start.kind == ChangeKind::Gone);
        let kind = self.end.as_ref()?.kind;
        (kind == ChangeKind::New || (kind == ChangeKind::Back && is_gone)).then_some(kind)
    }

    /// Returns the first time after `at_ms` at which the item is known to have had the state of the gap.
    fn seen_after(&self, at_ms: i64, times_ms: &[i64]) -> Option<i64> {
        let last_ms = self.seen_at_ms.filter(|last_ms| *last_ms > at_ms)?;
        let first_ms = times_ms.get(times_ms.partition_point(|time_ms| *time_ms <= at_ms));
        Some(first_ms.map_or(last_ms, |first_ms| last_ms.min(*first_ms)))
    }

    /// Returns the end of the gap as a change from `last`; none if it stays as it is.
    fn amended_end(&self, last: &Item, start: Option<&Change>) -> Option<Entry> {
        let end = self.end.as_ref().filter(|end| end.kind != ChangeKind::Gone)?;
        let mut state = Item { site: end.site.clone(), scraped_at_ms: end.at_ms, ..self.state.clone() };
        redo(&mut state, &end.values);

        let kind = if self.appearance(start).is_some() { ChangeKind::Changed } else { end.kind };
        let compared = ChangedValues::between(Some(last), &state);
        if kind == ChangeKind::Changed && !compared.differ() {
            return Some(Entry { state, change: None });
        }

        // What the change says about its new state stays true.
        let original = end.values.clone();
        let only_new = |(path, number): (_, NumberChange)| (path, NumberChange { old: None, ..number });
        let values = ChangedValues {
            numbers: original.numbers.into_iter().map(only_new).collect(),
            other_units: original.other_units,
            undercuts: original.undercuts,
            undercut_by: original.undercut_by,
            doubts: original.doubts,
            reading_changed: original.reading_changed,
            correction: original.correction,
            retired: original.retired && kind == end.kind,
            ..compared
        };
        Some(Entry::new(kind, state, values))
    }
}

impl Entry {
    fn new(kind: ChangeKind, state: Item, values: ChangedValues) -> Self {
        let item_id = state.id.clone();
        let site = state.site.clone();
        let change = Change { id: 0, kind, item_id, site, at_ms: state.scraped_at_ms, stored_at_ms: 0, values };
        Self { state, change: Some(change) }
    }

    fn after(previous: &Item, state: Item) -> Self {
        let values = ChangedValues::between(Some(previous), &state);
        if values.differ() { Self::new(ChangeKind::Changed, state, values) } else { Self { state, change: None } }
    }
}

/// Drops the fields that are `null`. A stored change cannot tell them from missing ones.
fn without_nulls(mut item: Item) -> Item {
    item.fields.retain(|_, value| !value.is_null());
    item
}

/// Turns the state after a change into the state before it.
pub(super) fn undo(state: &mut Item, values: &ChangedValues) {
    state.title.clone_from(values.old_title.as_ref().unwrap_or(&values.title));
    state.url.clone_from(values.old_url.as_ref().unwrap_or(&values.url));
    set_fields(state, values, |field| field.old.clone());
}

/// Turns the state before a change into the state after it.
pub(super) fn redo(state: &mut Item, values: &ChangedValues) {
    state.title.clone_from(&values.title);
    state.url.clone_from(&values.url);
    set_fields(state, values, |field| field.new.clone());
}

fn set_fields(state: &mut Item, values: &ChangedValues, side: fn(&FieldChange) -> Option<serde_json::Value>) {
    for (name, field) in &values.fields {
        match (side(field).filter(|value| !value.is_null()), state.fields.get_mut(name)) {
            (Some(value), Some(present)) => *present = value,
            (Some(value), None) => drop(state.fields.insert(name.clone(), value)),
            (None, _) => drop(state.fields.remove(name)),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::change::{ChangeKind::*, MessageKind};

    const NOW_MS: i64 = 1_000;

    /// The time, the kind, and the old and new level of a change.
    type Row = (i64, ChangeKind, Option<i64>, Option<i64>);

    fn reading((at_ms, level): (i64, i64)) -> Item {
        let fields = json!({"level": level, "unit": "cm", "fault": null});
        let item = json!({"id": "a", "site": "s", "url": "", "title": "", "fields": fields, "scraped_at_ms": at_ms});
        serde_json::from_value(item).unwrap()
    }

    /// Returns the rows of what a late reading adds and amends. A row without a change is none.
    fn insert(in_time: &[(i64, i64)], late: (i64, i64), deleted: usize) -> Option<Vec<Option<Row>>> {
        let (mut state, first) = ItemState::new(reading(in_time[0]), NOW_MS);
        let mut stream = vec![first];
        stream.extend(in_time[1..].iter().filter_map(|it| state.apply(reading(*it), MessageKind::New, NOW_MS)));
        stream.drain(..deleted);

        let mut gap = Gap::latest(state);
        while let Some(change) = stream.pop_if(|change| Gap::is_before(late.0, change)) {
            gap.move_before(change);
        }
        stream.reverse();
        let times_ms: Vec<_> = in_time.iter().map(|(at_ms, _)| *at_ms).collect();
        let around = Surroundings { earlier: &stream, previous: None, next: None, times_ms: &times_ms };
        let Insertion { added, amended } = gap.insert(reading(late), around)?;

        let row = |Change { at_ms, kind, values, .. }: Change| {
            let FieldChange { old, new } = &values.fields["level"];
            let [old, new] = [old, new].map(|side| side.as_ref().and_then(serde_json::Value::as_i64));
            (at_ms, kind, old, new)
        };
        Some(added.into_iter().chain(amended).map(|entry| entry.change.map(row)).collect())
    }

    fn changed(at_ms: i64, old: i64, new: i64) -> Row {
        (at_ms, Changed, Some(old), Some(new))
    }

    #[test]
    fn a_late_record_amends_the_change_after_it() {
        let rows = |late| insert(&[(10, 5), (30, 7)], late, 0).unwrap();
        assert_eq!(rows((20, 6)), [Some(changed(20, 5, 6)), Some(changed(30, 6, 7))]);
        assert_eq!(rows((20, 7)), [Some(changed(20, 5, 7)), None]);
        assert_eq!(rows((20, 5)), [None, Some(changed(30, 5, 7))]);
        assert_eq!(rows((10, 6)), [Some(changed(10, 5, 6)), Some(changed(30, 6, 7))]);
        assert_eq!(rows((1, 4)), [Some((1, New, None, Some(4))), Some(changed(10, 4, 5))]);
    }

    #[test]
    fn an_interrupted_state_returns_when_it_was_first_seen_again() {
        let rows = insert(&[(10, 5), (30, 5), (40, 5)], (20, 9), 0).unwrap();
        assert_eq!(rows, [Some(changed(20, 5, 9)), Some(changed(30, 9, 5))]);
    }

    #[test]
    fn a_record_that_has_come_in_time_is_not_added() {
        let in_time = [(10, 5), (20, 5), (30, 5), (30, 6), (30, 7), (40, 8)];
        for repeated in &in_time[..5] {
            assert_eq!(insert(&in_time, *repeated, 0), None, "{repeated:?}");
        }
    }

    #[test]
    fn old_values_that_retention_has_deleted_are_not_guessed() {
        let rows = insert(&[(10, 5), (30, 7)], (20, 6), 2).unwrap();
        assert_eq!(rows, [Some((20, Changed, None, Some(6))), Some(changed(30, 6, 7))]);
    }
}
