//! Tests of the reading of plain tables, and of the cells of each format.

#![allow(clippy::indexing_slicing, clippy::panic, clippy::unwrap_used, reason = "a test fails by panicking")]

mod differential;
mod known_values;
mod number_columns;
mod plain_tables;
mod reading;
mod samples;
mod table_reader;
mod without_price;
mod xls;

/// The application with which the tests read their lists.
const APPLICATION: &dyn symphony_feed::TableReader = &symphony_feed::PlainTables;
