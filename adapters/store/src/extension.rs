//! The seam at which an application looks at a batch, in its transaction.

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

    /// Lets the application's rows follow a site or an item, in the transaction that changes it.
    async fn follow(&self, _write: &mut Write, _event: SourceEvent<'_>) -> Result<(), DatabaseError> {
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

/// What has happened to a site or a feed, or to some of its items.
#[derive(Clone, Copy, Debug)]
pub enum SourceEvent<'a> {
    /// It has got another name.
    Renamed {
        /// The old name.
        from: &'a str,
        /// The new name.
        to: &'a str,
    },
    /// The source with this name is removed. It may be added again.
    Removed(&'a str),
    /// Some or all items of the source with this name are erased, so nothing may repeat their values.
    Erased(&'a str),
    /// The items with these [`keys`](crate::query::value::keys) no longer exist.
    ItemsErased(&'a str),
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
