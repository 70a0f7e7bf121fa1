//! The command line, signals, log and released names of the package `symphony`.

mod cli;
mod deprecated_names;
mod logging;
mod packet;
#[path = "../support/poll.rs"]
mod poll;
mod release_0_0;
mod signals;
mod wording;
