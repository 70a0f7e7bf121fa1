//! Turns rows into items, once the meaning of the columns is known.
//!
//! - `parse`, `article`, `long_texts`, `totals`: read one row.
//! - `duplicates`: finds rows with the same key.
//! - `diff`: finds rows that differ from the stored items. `sampler` keeps some of them for a comparison.
//! - `keyless`: collects the clues in rows that have lost their keys.

pub(crate) mod article;
pub(crate) mod diff;
pub(crate) mod duplicates;
pub(crate) mod keyless;
mod long_texts;
pub(crate) mod parse;
mod sampler;
pub(crate) mod totals;
