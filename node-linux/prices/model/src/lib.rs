//! The decisions of the price tracker. This crate does no I/O.
//!
//! - `alerts`: which changes of price and stock are events.
//! - `matching`: which items are one product. `offers`: which of them a new price passes.
//! - `shop`, `sources`: the shops and suppliers behind sites and feeds.
//! - `watchlist`: what a check means for a tracked product: its offer, its history and its alert.
//! - `identity`: whether a page still shows the same product.
//! - `comparison`: who has each product cheapest.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

pub mod alerts;
pub mod comparison;
pub mod identity;
pub mod matching;
pub mod offers;
pub mod shop;
pub mod sources;
pub mod watchlist;
