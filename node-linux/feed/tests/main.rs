//! Tests of the reading of price lists. `memory.rs` is a program of its own, because it measures its process.

#![allow(clippy::indexing_slicing, clippy::panic, clippy::unwrap_used, reason = "a test fails by panicking")]

mod buyer;
mod columns;
mod diff;
mod differential;
mod formats;
mod histories;
mod json;
mod lists;
mod meaning;
mod mutations;
mod next_list;
mod number_formats;
mod reading;
mod samples;
mod sheets;
mod side_columns;
mod stock;
mod without_price;
mod xls;
