//! Turns rows into items, once the meaning of the columns is known.
//!
//! - `parse`, `article`, `totals`: read one row.
//! - `duplicates`: finds rows with the same key.
//! - `diff`: finds rows that differ from the stored items.

mod article;
pub(crate) mod diff;
pub(crate) mod duplicates;
pub(crate) mod parse;
pub(crate) mod totals;
