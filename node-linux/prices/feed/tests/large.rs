//! Tests with many or long price lists. `memory.rs` is a program of its own, because it measures its process.

#![allow(clippy::indexing_slicing, clippy::panic, clippy::unwrap_used, reason = "a test fails by panicking")]

mod acme;
mod buyer;
mod diff;
mod histories;
mod long_texts;
mod mutations;
mod next_list;
#[path = "../../../readers/feed/tests/reading/mod.rs"]
mod reading;
#[path = "../../../readers/feed/tests/samples/mod.rs"]
mod samples;
mod stock;

/// The application with which the tests read their lists.
const APPLICATION: &dyn symphony_feed::TableReader = &symphony_prices_feed::PriceLists;
