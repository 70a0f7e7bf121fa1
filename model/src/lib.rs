//! The data that Symphony's roles exchange: items, records and the types of the HTTP API.
//!
//! This crate does no I/O and depends on no other crate of Symphony. `symphony-adapters` stores and sends these types.

#[doc(hidden)]
pub mod alert;
pub mod api;
#[doc(hidden)]
pub mod change;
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
pub mod stock;
#[doc(hidden)]
pub mod table;
#[doc(hidden)]
pub mod text;
