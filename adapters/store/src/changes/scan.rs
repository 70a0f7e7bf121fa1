//! Reads a long history in large batches, for exports and charts.
//!
//! A parsed change takes many times the memory of its JSON. So a batch holds JSON, and its reader parses one change after the
//! other, or only the part that it needs.

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    change::{Change, ChangeKind, ChangeQuery, ChangedValues},
    item::weight::Weight,
};

use crate::changes::timeline::{self, PageLimit, Position};
use crate::query::row;
use crate::store::Store;

/// Changes in the first batch, and most changes in a batch. [`Weight::STEP_MAX`] limits it, too.
const BATCH_LEN_FIRST: usize = 200;
const BATCH_LEN_MAX: usize = 2_000;

/// The changes of a selection that are not read yet, in the order of [`Store::history`].
pub struct ChangeScan<'a> {
    store: &'a Store,
    query: ChangeQuery,
    /// None after the last batch.
    before: Option<Position>,
    batch_len: usize,
}

/// A change whose values are not parsed yet.
#[derive(Deserialize)]
pub struct RawChange {
    pub(super) id: i64,
    pub(super) kind: ChangeKind,
    pub(super) item_id: String,
    pub(super) site: String,
    pub(super) at_ms: i64,
    pub(super) stored_at_ms: i64,
    pub(super) detail: String,
    #[serde(default)]
    pub(super) is_late: bool,
}

impl Store {
    /// Begins to read the history, from the cursor of a page of [`Store::history`] on. Ignores `query.limit`.
    pub fn scan_changes(&self, query: ChangeQuery) -> Result<ChangeScan<'_>, DatabaseError> {
        let before = Some(Position::from_cursor(query.cursor.as_deref())?);
        Ok(ChangeScan { store: self, query, before, batch_len: BATCH_LEN_FIRST })
    }
}

impl ChangeScan<'_> {
    /// Returns the next batch, which may be empty; none after the last one.
    pub async fn next(&mut self) -> Result<Option<Vec<RawChange>>, DatabaseError> {
        let Some(before) = self.before.take() else { return Ok(None) };
        let limit = PageLimit { len: self.batch_len, weight: Weight::STEP_MAX, weigh: row::size };
        let page = timeline::read(self.store, &self.query, before, limit).await?;

        self.before = page.rows.last().filter(|_| page.is_cut).map(|(position, _)| *position);
        self.batch_len = page.len_next.clamp(1, BATCH_LEN_MAX);
        Ok(Some(page.rows.into_iter().map(|(_, change)| change).collect()))
    }
}

impl RawChange {
    /// Returns the whole change.
    pub fn parse(self) -> Result<Change, DatabaseError> {
        self.parse_values(|json| serde_json::from_str(json))
    }

    /// Returns the change with [an excerpt](ChangedValues::parse_excerpt) of its values.
    pub fn parse_excerpt(self, is_wanted: impl Fn(&str, &str) -> bool) -> Result<Change, DatabaseError> {
        self.parse_values(|json| ChangedValues::parse_excerpt(json, &is_wanted))
    }

    fn parse_values(self, parse: impl Fn(&str) -> serde_json::Result<ChangedValues>) -> Result<Change, DatabaseError> {
        let Self { id, kind, item_id, site, at_ms, stored_at_ms, detail, is_late } = self;
        let damaged = |error| DatabaseError::Unavailable(format!("stored values of the row with id = {id}: {error}"));
        let values = ChangedValues { late: is_late, ..parse(&detail).map_err(damaged)? };
        Ok(Change { id, kind, item_id, site, at_ms, stored_at_ms, values })
    }
}
