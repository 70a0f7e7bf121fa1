//! The columns of the CSV report.

use symphony_model::{
    item::Item,
    table::{Cell, FieldColumns},
};

use crate::state::summary::Summary;

/// Four fixed columns, and those of the fields.
pub(super) struct Columns(FieldColumns);

impl Columns {
    pub(super) fn new(summary: &Summary) -> Self {
        Self(FieldColumns::new(summary.fields()))
    }

    pub(super) fn headings(&self) -> impl Iterator<Item = String> {
        self.0.headings(&["id", "title", "url", "scraped_at"], &[]).into_iter().map(Cell::Text).map(Cell::into_csv)
    }

    pub(super) fn cells(&self, item: &Item) -> impl Iterator<Item = String> {
        let fixed = [&item.id, &item.title, &item.url].map(Cell::text);
        fixed
            .into_iter()
            .chain([Cell::Time(item.scraped_at_ms)])
            .chain(self.0.cells(item, |_, _| None))
            .map(Cell::into_csv)
    }
}
