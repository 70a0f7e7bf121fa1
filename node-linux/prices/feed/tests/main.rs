//! Tests of the reading of price lists. Those with many or long lists are in `large.rs`.

#![allow(clippy::indexing_slicing, clippy::panic, clippy::unwrap_used, reason = "a test fails by panicking")]

mod acme;
mod columns;
mod encodings;
mod formats;
mod json;
mod judgement;
mod lists;
mod meaning;
mod number_formats;
#[path = "../../../readers/feed/tests/reading/mod.rs"]
mod reading;
#[path = "../../../readers/feed/tests/samples/mod.rs"]
mod samples;
mod sheets;
mod side_columns;

/// The application with which the tests read their lists.
const APPLICATION: &dyn symphony_feed::TableReader = &symphony_prices_feed::PriceLists;
