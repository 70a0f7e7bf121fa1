//! Tests that start the program `symphony` and need nothing else.

mod certificates;
mod dev;
mod formats;
mod keys;
mod layers;
mod members;
mod metrics;
mod operate;
mod prerequisites;
mod readers;
mod recordings;
mod roles;
mod upgrade;

/// Built from the same sources as these tests.
const PROGRAM: &str = env!("CARGO_BIN_EXE_symphony-under-test");
