//! The leader's work goes on when it fails, and when members, addresses and keys change.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "tests")]

mod cluster;
#[cfg(target_os = "linux")]
#[path = "../../../tests/drivers/mod.rs"]
mod drivers;
mod failures;
mod late_calls;
mod members;
#[cfg(target_os = "linux")]
mod mortal_file;
#[cfg(target_os = "linux")]
mod relays;
#[cfg(target_os = "linux")]
mod stories;
mod value;
mod work_deadline;
