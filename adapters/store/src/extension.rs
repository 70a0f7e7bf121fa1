//! The seam at which an application joins the transactions of the store.

use std::any::Any;

use async_trait::async_trait;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    alert::Rules,
    change::Change,
    health::SiteChecks,
    item::Item,
    update::{NoObserver, Observer, Raised, Update},
};

use crate::write::Write;

/// An application's part in the transactions of the store. [`Store::with_extension`](crate::Store::with_extension) adds one.
///
/// A batch meets the first four methods in their order here. An error rolls its transaction back. The defaults do nothing.
#[async_trait]
pub trait Extension: Any + Send + Sync {
    /// Returns the observer of an update.
    fn observer(&self) -> Box<dyn Observer> {
        Box::new(NoObserver)
    }

    /// Sees the items that an update is about to receive, and may give it an observer that knows more.
    async fn before_changes(
        &self,
        _write: &mut Write,
        _update: &mut Update<'_>,
        _coming: &[&Item],
    ) -> Result<(), DatabaseError> {
        Ok(())
    }

    /// Returns the codes that are stored beside an item.
    fn codes(&self, _item: &Item) -> ItemCodes {
        ItemCodes::default()
    }

    /// Changes or removes the alerts of an update before they are stored. The `changes` are stored already.
    async fn after_changes(
        &self,
        _write: &mut Write,
        _alerts: &mut Vec<Raised>,
        _changes: &[Change],
        _rules: &Rules,
    ) -> Result<(), DatabaseError> {
        Ok(())
    }

    /// Gives its rows of a site or feed the new name.
    async fn rename_source(&self, _write: &mut Write, _old: &str, _new: &str) -> Result<(), DatabaseError> {
        Ok(())
    }

    /// Deletes what a removed site or feed does not need if it is added again.
    async fn remove_source(&self, _write: &mut Write, _name: &str) -> Result<(), DatabaseError> {
        Ok(())
    }

    /// Deletes its rows that repeat values of a site or feed, because some or all of its items are erased.
    async fn erase_source(&self, _write: &mut Write, _name: &str) -> Result<(), DatabaseError> {
        Ok(())
    }

    /// Deletes its rows about the erased items with these [`keys`](crate::query::value::keys).
    async fn erase_items(&self, _write: &mut Write, _keys: &str) -> Result<(), DatabaseError> {
        Ok(())
    }

    /// Returns a table or subquery with a row for each managed site: its `name`, its `summary`, and `has_problem` as 0 or 1.
    fn managed_sites(&self) -> &'static str {
        "(SELECT '' AS name, '' AS summary, 0 AS has_problem WHERE 1 = 0)"
    }

    /// Reads the health of a managed site from its `summary`.
    fn checks(&self, _summary: &str) -> Result<Option<SiteChecks>, DatabaseError> {
        Ok(None)
    }

    /// Drops what the application keeps in memory, because a large file needs the room.
    fn free_memory(&self) {}
}

/// The indexed columns by which an application finds the items that stand for one thing.
#[derive(Default)]
pub struct ItemCodes {
    /// The thing's worldwide number.
    pub gtin: Option<String>,
    /// Its maker, and the maker's number for it.
    pub mpn: Option<String>,
}

/// The extension of a store without an application.
pub struct NoExtension;

impl Extension for NoExtension {}
