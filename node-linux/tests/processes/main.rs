//! Commands that wait for real timers.

mod health;
#[path = "../support/program.rs"]
mod program;
mod release_0_0;
