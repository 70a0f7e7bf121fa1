//! Tests with many or long price lists. `memory.rs` is a program of its own, because it measures its process.

#![allow(clippy::indexing_slicing, clippy::panic, clippy::unwrap_used, reason = "a test fails by panicking")]

mod acme;
mod buyer;
mod diff;
mod histories;
mod long_texts;
mod mutations;
mod next_list;
#[allow(dead_code, reason = "the other tests use more of it")]
mod reading;
mod samples;
mod stock;
