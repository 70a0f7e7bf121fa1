//! Combines structured data, scripts and the visible page into one product.
//!
//! 1. `subject` decides which product the page is about.
//! 2. `variants` and `form_variants` make an entry for each variant.
//! 3. `merge` fills in missing fields.
//! 4. `price` and `stock` decide between the candidates, each by a list of named rules. `hint` applies the user's choice.
//! 5. `doubts` derives the doubts from the candidates that lost.
//! 6. `buy_box` adds what only the box tells: the stock by its button, and the condition of its price.
//!
//! `listed` reads the products of a list, and `explain` describes the decisions.

pub(crate) mod buy_box;
mod doubts;
pub(crate) mod explain;
pub(crate) mod form_variants;
pub(crate) mod hint;
pub(crate) mod listed;
pub(crate) mod merge;
mod price;
mod stock;
mod subject;
pub(crate) mod variants;
