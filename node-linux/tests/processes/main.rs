//! Commands that wait for real timers.

mod health;
mod log_filter;
#[path = "../support/program.rs"]
mod program;
