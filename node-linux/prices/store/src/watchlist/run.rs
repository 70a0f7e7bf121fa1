//! The inputs of a tracked product's check, and of its notices.

use std::sync::Arc;

use symphony_model::{
    alert::{Notice, Rules},
    definition::ManagedSites,
    run::{RunMessage, RunResult},
};
use symphony_prices_model::watchlist::{HealthNotice, ProductView, TrackedSite};

/// The last message of a tracked product's run, and what its effects depend on.
pub struct ProductRun<'a> {
    /// The message.
    pub message: &'a RunMessage,
    /// The result in the message.
    pub result: &'a RunResult,
    /// The product.
    pub site: &'a TrackedSite,
    /// All products.
    pub products: Products<'a>,
}

/// The tracked products, and what their notices depend on.
#[derive(Clone)]
pub struct Products<'a> {
    /// Their sites, by their names.
    pub sites: TrackedSites<'a>,
    /// All rules.
    pub rules: &'a Rules,
    /// Words a notice about a product, and the other products that it may name.
    pub word: Arc<WordNotice>,
}

/// See [`Products::word`].
pub type WordNotice = dyn Fn(HealthNotice, &ProductView, &[ProductView]) -> Notice + Send + Sync;

/// The managed sites of the pipeline, as the tracked products that they are.
#[derive(Clone, Copy)]
pub struct TrackedSites<'a>(pub &'a ManagedSites);

impl<'a> TrackedSites<'a> {
    /// Returns the product with this name.
    pub fn get(self, name: &str) -> Option<&'a TrackedSite> {
        self.0.get(name)?.downcast_ref()
    }

    /// Returns all products, in the order of their names.
    pub fn values(self) -> impl Iterator<Item = &'a TrackedSite> {
        self.0.values().filter_map(|site| site.downcast_ref())
    }
}
