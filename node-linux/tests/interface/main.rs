//! The command line, signals and log of the package `symphony`.

mod cli;
mod logging;
mod packet;
mod signals;
