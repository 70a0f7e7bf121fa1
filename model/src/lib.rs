//! The data that Symphony's roles exchange, and the decisions about them.
//!
//! This crate does no I/O and depends on no other crate of Symphony. It promises nothing to other programs. These
//! modules make the decisions:
//!
//! - `change`: whether a state of an item is a change.
//! - `alert`: which rules report a change. `update` applies both to a batch of items.
//! - `feed`: the settings of a feed, and when its link is fetched.
//! - `lists`: how a table was read, and whether it is stored, held or outdated.
//! - `number`: which number a text or a cell of a table means.
//! - `definition`: how requests and files change sites, feeds and rules.
//! - `schedule`, `run`: when a site is due, which scraper reads it, and what a message about a run means.
//! - `health`: whether a site or a feed is up to date.
//! - `notice`: when a problem causes a notice, who gets it, and its key in the outbox.
//! - `clock`: whether the wall clock has stepped.
//!
//! The model knows that a value may be money or a stock, as it knows numbers and times. What follows from prices is the
//! business of an application: see [`update::Observer`].

pub mod alert;
pub mod api;
pub mod change;
pub mod clock;
pub mod definition;
pub mod erasure;
pub mod feed;
pub mod gtin;
pub mod health;
pub mod item;
pub mod lease;
pub mod letter_code;
pub mod listing;
pub mod lists;
pub mod notice;
pub mod number;
pub mod oauth_fault;
pub mod page_url;
pub mod pipeline;
pub mod preview;
pub mod price;
pub mod reach;
pub mod records;
pub mod run;
pub mod schedule;
pub mod schema;
pub mod secret;
pub mod stock;
pub mod table;
pub mod text;
pub mod update;
pub mod work;
