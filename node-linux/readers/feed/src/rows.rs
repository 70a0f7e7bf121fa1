//! Turns rows into items, once the meaning of the columns is known.
//!
//! - `parse`: reads one line into an [`article`], or gives it another [`outcome`]. [`checks`], [`stock`] and `long_texts` help.
//! - `duplicates`: finds rows with the same key.
//! - `diff`: finds rows that differ from the stored items. `sampler` keeps some of them for a comparison.
//! - `keyless`: collects the clues in rows that have lost their keys.
//!
//! An empty price, 0 or "on request" gives an item without a price, and a missing currency is `XXX`. Whole numbers that
//! may be cents, as under `price_minor`, are refused until `price_per` is set. If a date of a sale is ambiguous, such
//! as `03/04/2027`, the regular price counts, with a warning.

pub mod article;
pub mod checks;
pub(crate) mod diff;
pub(crate) mod duplicates;
pub(crate) mod keyless;
mod long_texts;
pub mod outcome;
mod parse;
mod sampler;
pub mod stock;
