//! The data that Symphony's roles exchange: items, records and the types of the HTTP API.
//!
//! This crate does no I/O and depends on no other crate of Symphony. `symphony-adapters` stores and sends these types.

pub mod api;
pub mod item;
pub mod pipeline;
pub mod records;
pub mod schema;
