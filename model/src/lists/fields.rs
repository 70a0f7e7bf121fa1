//! Decides which fields of an item a list with `changes_only` may set.

use std::{borrow::Cow, collections::HashMap, sync::Arc};

use crate::item::Item;

/// The fields that a list has columns for. A list that comes late leaves those alone that a newer one has set.
#[derive(Debug, Default)]
pub struct ListFields {
    /// The names of the fields.
    pub own: Vec<String>,
    /// For the id of an item, the fields of each newer list that has it.
    pub newer: HashMap<String, Vec<Arc<[String]>>>,
}

impl ListFields {
    /// Removes the fields from a row that a newer list has set. Returns the names of those that the row decides.
    pub fn trim(&self, row: &mut Item) -> Cow<'_, [String]> {
        let Some(newer) = self.newer.get(&row.id) else { return Cow::Borrowed(&self.own) };
        let is_open = |name: &String| !newer.iter().any(|fields| fields.contains(name));
        row.fields.retain(|name, _| is_open(name));
        self.own.iter().filter(|name| is_open(name)).cloned().collect()
    }
}
