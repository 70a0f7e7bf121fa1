//! Tests of the reading of price lists. `memory.rs` is a program of its own, because it measures its process.

#![allow(clippy::indexing_slicing, clippy::panic, clippy::unwrap_used, reason = "a test fails by panicking")]

mod columns;
mod diff;
mod differential;
mod formats;
mod json;
mod lists;
mod meaning;
mod mutations;
mod number_formats;
mod reading;
mod samples;
mod sheets;
mod stock;
mod without_price;
mod xls;
