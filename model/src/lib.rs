//! The data that Symphony's roles exchange, and the decisions about them.
//!
//! This crate does no I/O and depends on no other crate of Symphony. Other programs may use the modules that are not
//! hidden. The hidden ones make the decisions:
//!
//! - `change`: whether a state of an item is a change, and which items are one product.
//! - `alert`: which rules report a change. `update` applies both to a batch of items. Each of the three keeps
//!   prices and lists in modules of their own, and names them in its documentation.
//! - `feed`: the settings of a feed, and when its link is fetched.
//! - `number`: which number a text or a cell of a table means.
//! - `definition`: how requests and files change sites, feeds and rules.
//! - `schedule`, `run`: when a site is due, which scraper reads it, and what a message about a run means.
//! - `health`: whether a site, a feed or a product is up to date.
//! - `notice`: when a problem causes a notice, who gets it, and its key in the outbox.
//! - `clock`: whether the wall clock has stepped.
//!
//! What only the price tracker needs is in the crate above this one, `symphony-prices` in the folder `prices`.

#[doc(hidden)]
pub mod alert;
pub mod api;
#[doc(hidden)]
pub mod change;
#[doc(hidden)]
pub mod clock;
#[doc(hidden)]
pub mod definition;
#[doc(hidden)]
pub mod feed;
#[doc(hidden)]
pub mod gtin;
#[doc(hidden)]
pub mod health;
pub mod item;
#[doc(hidden)]
pub mod lease;
#[doc(hidden)]
pub mod letter_code;
#[doc(hidden)]
pub mod listing;
#[doc(hidden)]
pub mod notice;
#[doc(hidden)]
pub mod number;
#[doc(hidden)]
pub mod page_url;
pub mod pipeline;
#[doc(hidden)]
pub mod preview;
#[doc(hidden)]
pub mod price;
#[doc(hidden)]
pub mod reach;
pub mod records;
#[doc(hidden)]
pub mod run;
#[doc(hidden)]
pub mod schedule;
pub mod schema;
#[doc(hidden)]
pub mod secret;
#[doc(hidden)]
pub mod shop;
#[doc(hidden)]
pub mod stock;
#[doc(hidden)]
pub mod table;
#[doc(hidden)]
pub mod text;
#[doc(hidden)]
pub mod update;
#[doc(hidden)]
pub mod work;
