//! The tables of the price tracker, and its part in the transactions of the pipeline.
//!
//! - `extension`: joins each batch of items. It calls `products::matching` before the changes, and `alerts` after them.
//!   It also renames and erases the tracker's rows with their sites and items.
//! - `products`: the items of several sites that are one product, and the shops behind them.
//! - `watchlist`: tracked products. `watchlist::check` stores the result of a run.
//!
//! Each subject adds its methods to [`PriceStore`]. The migrations of these tables are in the list of `symphony-store`.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

mod alerts;
mod extension;

mod products {
    pub(crate) mod comparison;
    mod listed;
    pub(crate) mod matches;
    pub(crate) mod matching;
    pub(crate) mod sources;
}

mod watchlist {
    mod after_check;
    mod check;
    pub(crate) mod edit;
    mod health;
    pub(crate) mod list;
    mod overdue;
    mod pictures;
    mod rounds;
    mod row;
    pub(crate) mod run;
    mod same_product;
    pub(crate) mod tracked;
    mod unsent;
}

use std::ops::Deref;

use symphony_store::Store;

pub use self::{
    extension::PriceExtension,
    products::matches::MatchChoice,
    watchlist::{
        edit::ProductEdit,
        list::{ProductLabel, ProductSet, ProductTexts},
        run::{ProductRun, Products, TrackedSites, WordNotice},
    },
};

/// A store, with the methods of the price tracker.
#[derive(Clone, Copy)]
pub struct PriceStore<'a>(&'a Store);

/// Leads from a store to the tracker's tables in it.
pub trait Prices {
    /// Returns the store with the methods of the price tracker.
    fn prices(&self) -> PriceStore<'_>;
}

impl Prices for Store {
    fn prices(&self) -> PriceStore<'_> {
        PriceStore(self)
    }
}

impl Deref for PriceStore<'_> {
    type Target = Store;

    fn deref(&self) -> &Store {
        self.0
    }
}
