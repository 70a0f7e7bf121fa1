//! The inputs of a check.

use symphony_model::{
    alert::Rule,
    change::Change,
    item::Item,
    run::{RunResult, check::SettingsHashes},
};

use super::site::TrackedSite;

/// A run of a tracked product's site.
pub struct Check<'a> {
    /// The product's settings.
    pub site: &'a TrackedSite,
    /// When the run has started.
    pub started_at_ms: i64,
    /// The result of the run.
    pub result: &'a RunResult,
    /// When the last run with a result has started.
    pub previous_at_ms: Option<i64>,
    /// The items of the site that are not gone.
    pub items: &'a [Item],
    /// The changes of the site after [`super::Product::last_change_id`], the oldest first.
    pub changes: &'a [Change],
    /// The alert of the product.
    pub rule: Option<&'a Rule>,
}

/// What the database holds about the items of a product.
#[derive(Debug, Default)]
pub struct StoredFacts {
    /// The items that are not gone.
    pub items: Vec<Item>,
    /// The changes after [`super::Product::first_change_id`], the oldest first.
    pub changes: Vec<Change>,
    /// The changes up to this id may be missing, because retention has deleted them.
    pub deleted_change_id: i64,
}

impl Check<'_> {
    /// Returns the settings with which the scraper has read the page. The results of release 0.2.1 name none.
    pub(super) fn settings(&self) -> Option<SettingsHashes> {
        self.result.check.as_ref().map(|result| result.settings)
    }

    pub(super) fn item(&self, id: &str) -> Option<&Item> {
        self.items.iter().find(|item| item.id == id)
    }
}
