//! The decisions that only the price tracker needs. This crate does no I/O.
//!
//! - `watchlist`: what a check means for a tracked product: its offer, its history and its alert.
//! - `comparison`: who has each product cheapest.
//!
//! It builds on `symphony-model`, which therefore cannot call it. What the pipeline itself needs of prices is there:
//! [`symphony_model::update`] lists those calls.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

pub mod comparison;
pub mod watchlist;
