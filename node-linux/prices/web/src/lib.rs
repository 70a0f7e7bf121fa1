//! The price tracker's part in a web node: its routes, its pages, its tasks and its words.
//!
//! - `application`: joins all of it to the pipeline. `checks` follows a check from its grant to its alerts.
//! - `api`, `ui`: the routes and the pages. `leader`: the leader's task. `wording`: the words of mails and messages.
//! - `watchlist`: puts the tracked products together. `tracked`: finds them among the definitions.
//! - `cadences`: the rounds in which products are checked.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

mod api;
mod application;
mod cadences;
mod checks;
mod leader;
mod tracked;
mod ui;
mod watchlist;
mod wording;

pub use self::{application::PriceTracker, wording::PricePhrasing};
