//! The inputs of a tracked product's check, and of its notices.

use std::{collections::BTreeMap, sync::Arc};

use symphony_model::{
    alert::{Notice, Rules},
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
#[derive(Clone, Copy)]
pub struct Products<'a> {
    /// Their sites, by their names.
    pub sites: &'a BTreeMap<String, Arc<TrackedSite>>,
    /// All rules.
    pub rules: &'a Rules,
    /// Words a notice about a product, and the other products that it may name.
    pub word: &'a (dyn Fn(HealthNotice, &ProductView, &[ProductView]) -> Notice + Sync),
}
