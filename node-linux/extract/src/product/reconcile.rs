//! Combines structured data, scripts and the visible page into one product.
//!
//! 1. `subject` decides which product the page is about.
//! 2. `variants` and `form_variants` make an entry for each variant.
//! 3. `merge` fills in missing fields, and `conflicts` decides where the sources disagree.

mod conflicts;
pub(crate) mod form_variants;
pub(crate) mod merge;
mod subject;
pub(crate) mod variants;
