//! The quick tests of the whole program: database, queue, a few runs, the data of releases, and the sources' layout.

#[expect(dead_code, reason = "only `system` needs the lists of cases, and the timed cases")]
#[path = "../contracts/mod.rs"]
mod contracts;
mod ftp_uploads;
mod layers;
mod lives;
mod login;
mod metrics;
mod prerequisites;
mod recordings;
mod releases;
mod upgrade;
mod whole_runs;

/// Built from the same sources as these tests.
const PROGRAM: &str = env!("CARGO_BIN_EXE_symphony-under-test");
