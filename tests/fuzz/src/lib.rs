//! The functions that the fuzz targets run: the same as in the property tests of the core.
//!
//! `cargo fuzz run TARGET` in this folder goes on until it finds something, and `.ci/steps/fuzz` runs every target for a
//! minute. `cargo test -p symphony-raft fuzz` runs the kept inputs.

#[path = "../../../core/tests/common/mod.rs"]
mod common;

pub use common::fuzz::{contents, forgeries, messages, operations, traffic};
