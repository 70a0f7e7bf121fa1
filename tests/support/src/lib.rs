//! Waits and free ports for the tests of all packages.

// On Windows, the only error must be that of symphony-adapters, which says what to do.
#![cfg(unix)]
#![allow(clippy::expect_used, reason = "a failed step fails the test")]

pub mod flood;
mod ports;
mod wait;

pub use self::{
    ports::{first_port_variable, free_port, free_ports},
    wait::{PATIENCE, Stalled, Wait, eventually, in_time, in_time_with_progress, until, until_count, wait_until},
};

/// Flags for `symphony dev` with which a heartbeat may be late. A test must still accept an election that it has not planned.
pub const CALM_ELECTIONS: [&str; 2] = ["--set=node.election_timeout_min=1500ms", "--set=node.election_timeout_max=3s"];
