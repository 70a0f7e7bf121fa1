//! Finds the columns for the fields of items, and fills them.

use std::collections::{BTreeMap, HashMap};

use serde_json::{Map, Value};
use symphony_model::{
    item::{Item, Money, raw::RawMembers},
    number::FeedExport,
    table::{Cell, FieldColumns},
};
use symphony_store::{DatabaseError, Store};

use super::ExportFormat;

/// Most fields with a column of their own.
const FIELD_COLUMNS_MAX: usize = 200;

/// What an export of items must know before its first row.
#[derive(Default)]
pub(super) struct ItemSurvey {
    /// The fields that get a column, and whether each holds money.
    fields: BTreeMap<String, bool>,
    feeds: HashMap<String, FeedExport>,
}

/// The result of a survey.
pub(super) struct ItemColumns {
    fields: FieldColumns,
    feeds: HashMap<String, FeedExport>,
    format: ExportFormat,
}

impl ItemSurvey {
    /// Reads how the cells of each feed are exported. What was noted of a feed stays.
    pub(super) async fn read_feeds(&mut self, database: &Store) -> Result<(), DatabaseError> {
        for (name, earlier) in std::mem::replace(&mut self.feeds, database.feed_exports().await?) {
            if let Some(feed) = self.feeds.get_mut(&name) {
                feed.keep_notes_of(earlier);
            }
        }
        Ok(())
    }

    /// Works like [`ItemSurvey::note`], but parses only the fields that may tell something new.
    pub(super) fn note_raw(&mut self, site: String, fields: RawMembers<'_>) -> serde_json::Result<()> {
        let fields = fields.parse(|name, json| self.needs(&site, name, || json.starts_with('{')))?;
        self.note(&Item {
            id: String::new(),
            site,
            url: String::new(),
            title: String::new(),
            fields,
            scraped_at_ms: 0,
        });
        Ok(())
    }

    pub(super) fn note(&mut self, item: &Item) {
        for (name, value) in item.values() {
            if let Some(is_money) = self.fields.get_mut(name) {
                *is_money = *is_money || Money::of(value).is_some();
            } else if self.fields.len() < FIELD_COLUMNS_MAX {
                self.fields.insert(name.to_owned(), Money::of(value).is_some());
            }
        }
        if let Some(feed) = self.feeds.get_mut(&item.site) {
            feed.note(item);
        }
    }

    /// Returns whether the JSON of a field's change may tell something new.
    pub(super) fn needs_change(&self, site: &str, name: &str, json: &str) -> bool {
        self.needs(site, name, || json.rfind('{') > Some(0))
    }

    fn needs(&self, site: &str, name: &str, may_be_money: impl Fn() -> bool) -> bool {
        let may_be_new = self.fields.get(name).is_none_or(|is_money| !is_money && may_be_money());
        may_be_new || self.feeds.get(site).is_some_and(|feed| feed.has_column(name))
    }

    pub(super) fn into_columns(self, format: ExportFormat) -> ItemColumns {
        let fields = FieldColumns::new(self.fields.iter().map(|(name, is_money)| (name.as_str(), *is_money)));
        ItemColumns { fields, feeds: self.feeds, format }
    }
}

impl ItemColumns {
    /// See [`FieldColumns::headings`].
    pub(super) fn headings(&self, before: &[&str], after: &[&str]) -> Vec<String> {
        self.fields.headings(before, after)
    }

    pub(super) fn cells(&self, item: &Item) -> Vec<Cell> {
        self.fields.cells(item, |field, value| {
            let feed = self.feeds.get(&item.site)?;
            if self.format == ExportFormat::Xlsx {
                feed.workbook_cell(field, value)
            } else {
                feed.csv_cell(field, value)
            }
        })
    }

    /// Returns the cell with the fields that have no column, as JSON.
    pub(super) fn other_fields(&self, item: &Item) -> Cell {
        let others = self.fields.others(item);
        let others: Map<_, _> = others.map(|(name, value)| (name.to_owned(), value.clone())).collect();
        if others.is_empty() { Cell::Empty } else { Cell::Text(Value::Object(others).to_string()) }
    }
}
