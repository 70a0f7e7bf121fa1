//! The data that Symphony's roles exchange, and the decisions about them.
//!
//! This crate does no I/O and depends on no other crate of Symphony.
//! Other programs may use the modules that are not hidden. Of the hidden ones, `change` decides what counts as a change,
//! `change::product` which items are one product, `alert` which alert fires, `feed` what becomes of a price list, and `run`
//! what a run means for its site.

#[doc(hidden)]
pub mod alert;
pub mod api;
#[doc(hidden)]
pub mod change;
#[doc(hidden)]
pub mod clock;
#[doc(hidden)]
pub mod feed;
#[doc(hidden)]
pub mod gtin;
pub mod item;
#[doc(hidden)]
pub mod listing;
pub mod pipeline;
#[doc(hidden)]
pub mod price;
pub mod records;
#[doc(hidden)]
pub mod run;
pub mod schema;
#[doc(hidden)]
pub mod steering;
#[doc(hidden)]
pub mod stock;
#[doc(hidden)]
pub mod table;
#[doc(hidden)]
pub mod text;
