//! The command line, signals, log and released names of the package `symphony`.

mod cli;
mod logging;
mod packet;
mod signals;
