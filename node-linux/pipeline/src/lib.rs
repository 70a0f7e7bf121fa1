//! From the queue and the FTP server to the database: the roles `web`, `manager` and `ftp`.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

pub mod alerts;
mod cached;
mod change_feed;
pub mod compat;
mod database;
mod error;
pub mod ftp;
mod gauge;
pub mod manager;
pub mod metric_help;
mod origin;
mod stages;
#[cfg(test)]
mod testing;
pub mod web;
mod wording;

pub use error::PipelineError;
