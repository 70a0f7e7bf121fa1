//! Roles and clusters in processes of their own, on real timers. They need no other program.

mod certificates;
mod dev;
mod formats;
mod keys;
mod members;
#[cfg(target_os = "linux")]
mod memory;
mod metrics;
mod operate;
mod private_files;

/// Built from the same sources as these tests.
const PROGRAM: &str = env!("CARGO_BIN_EXE_symphony-under-test");
