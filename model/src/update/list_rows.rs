//! The part of an [`Update`] that only the rows of a list need. A list is a table from a file, with or without prices.

use super::Update;
use crate::{
    change::{Change, ChangeKind, Dirty, FieldChange},
    item::Item,
    number::ListNumbers,
};

/// How the rows of one list are applied to their items.
#[derive(Default)]
pub struct ListOptions {
    /// The fields of a list with its time of export. Their values are no part of a fingerprint.
    pub export_times: Vec<String>,
    /// The fields that an item keeps if its row lacks them, because their columns have damaged cells.
    pub damaged_fields: Vec<String>,
    /// How the numbers in the cells of a list are read.
    pub numbers: ListNumbers,
    /// Whether a row that returns is another event, such as the next alarm of a pump.
    pub rows_come_and_go: bool,
}

impl Update<'_> {
    /// Returns whether a row of a price list says something new. If `fields` are given, the row first gets the other
    /// fields of its item.
    pub fn complete_row(&mut self, row: &mut Item, fields: Option<&[String]>) -> bool {
        let Some(state) = self.states.get_mut(&row.id) else { return true };
        // The leader has put the lists in order, so no clock may make a row outdated.
        row.scraped_at_ms = state.time_after(row.scraped_at_ms, self.now_ms);
        let stored = &state.item;
        if let Some(fields) = fields {
            complete(row, fields, stored);
        }
        for (name, value) in self.list.damaged_fields.iter().filter_map(|name| stored.fields.get_key_value(name)) {
            row.fields.entry(name.clone()).or_insert_with(|| value.clone());
        }

        let is_same_field = |(name, value)| {
            stored.fields.get::<String>(name).is_some_and(|old| old == value || self.list.export_times.contains(name))
        };
        let is_same = (&stored.url, &stored.title, stored.fields.len()) == (&row.url, &row.title, row.fields.len())
            && row.fields.iter().all(is_same_field);
        if is_same && !self.list.export_times.is_empty() {
            // The stored fingerprint still includes the time. With a new one, the next list skips this row.
            state.dirty = state.dirty.max(Dirty::Notes);
        }
        !is_same || state.notes.gone_at_ms.is_some()
    }

    /// Adds to a row's change the numbers that only the columns of its list explain, such as 1250 for `"1.250"`.
    pub(super) fn add_list_numbers(&self, change: &mut Change) {
        if self.list.rows_come_and_go && change.kind == ChangeKind::Back && !change.values.retired {
            self.restart_numbers(change);
        }
        change.values.numbers = self.list.numbers.of_changed(&change.values.fields, change.values.old_at_ms);
    }

    /// Records the numbers of a returned row as first values, so that those beyond a limit cross it.
    fn restart_numbers(&self, change: &mut Change) {
        let Some(state) = self.states.get(&change.item_id) else { return };
        for (name, value) in &state.item.fields {
            // A price has its own events, which compare it with the price before.
            if !value.is_object() && self.list.numbers.new.number(name, value).is_some() {
                change.values.fields.insert(name.clone(), FieldChange { old: None, new: Some(value.clone()) });
            }
        }
    }
}

/// Adds the stored values for which a row has no column.
fn complete(row: &mut Item, columns: &[String], stored: &Item) {
    let lacks = |name: &str| !columns.iter().any(|column| column == name);
    row.fields.extend(
        stored.fields.iter().filter(|(name, _)| lacks(name)).map(|(name, value)| (name.clone(), value.clone())),
    );
    if lacks("name") {
        row.title.clone_from(&stored.title);
    }
    if lacks("url") {
        row.url.clone_from(&stored.url);
    }
}
