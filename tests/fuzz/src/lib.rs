//! The functions that the fuzz targets run: the same as in the fuzz tests of the core.
//!
//! `cargo fuzz run TARGET` in this folder goes on until it finds something, and `.ci/steps/fuzz` runs every target for a
//! minute. `cargo test -p symphony-raft fuzz` runs the kept inputs. To see the events of a finding, copy it from
//! `artifacts` to `corpus`, and run that command.

#[path = "../../../core/tests/common/mod.rs"]
mod common;

pub use common::fuzz::inputs::{contents::contents, forgeries::forgeries, operations, traffic};
