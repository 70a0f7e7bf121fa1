//! The quick tests of the whole program: a few runs, the data of releases, and the layout of the sources.

mod layers;
mod lives;
mod metrics;
mod prerequisites;
mod readers;
mod recordings;
mod releases;
mod upgrade;
mod whole_runs;

/// Built from the same sources as these tests.
const PROGRAM: &str = env!("CARGO_BIN_EXE_symphony-under-test");
