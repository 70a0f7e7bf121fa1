//! The application's part in the decisions of an [`Update`](super::Update).

use crate::{
    alert::{Event, Rule},
    change::Change,
    item::Item,
};

/// Tells whether one change is an event by the settings of a rule.
pub type FurtherEvents<'a> = Box<dyn Fn(Event, &Rule) -> bool + 'a>;

/// Sees each change before the rules do, and decides the events that are not about fields and numbers.
///
/// This is the half of the seam for batches that needs no database. The store's `Extension` makes an observer for each update.
pub trait Observer: Send + Sync {
    /// Adds to a change what only the application knows. `item` is the state after the change.
    fn complete(&mut self, _change: &mut Change, _item: &Item) {}

    /// Prepares a change for the questions of many rules.
    fn examine<'a>(&self, _change: &'a Change) -> FurtherEvents<'a> {
        Box::new(|_, _| false)
    }

    /// Removes the `events` of a change that the item's `history` rules out. It has the earlier changes, the latest first.
    fn drop_repeats<'a>(
        &self,
        _events: &mut Vec<Event>,
        _rule: &Rule,
        _change: &'a Change,
        _history: &mut dyn Iterator<Item = &'a Change>,
    ) {
    }
}

/// The observer of a pipeline without an application.
pub struct NoObserver;

impl Observer for NoObserver {}
