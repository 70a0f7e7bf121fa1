//! What only the price tracker needs: tracked products, suppliers' lists, and the comparison of offers.
//!
//! - `api`, `leader`, `ui`: its routes, its tasks and its pages. The crate's modules of the same names mount and start them.
//! - `watchlist`: puts the tracked products together. `cadences`: the rounds in which they are checked.

pub(crate) mod api;
pub(crate) mod cadences;
pub(crate) mod leader;
pub(crate) mod ui;
pub(crate) mod watchlist;
