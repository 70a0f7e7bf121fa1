//! Measures what the core needs on a microcontroller.

use std::{error::Error, fs, path::PathBuf, process::ExitCode};

use clap::Parser;
use symphony_tests::bench::footprint::{Measurement, Table, measure};

/// Measures what the core needs on a microcontroller, and prints the table of docs/performance.md.
///
/// Fails if a limit is exceeded, or if the core contains a function that panics or allocates. Needs Rust (see
/// node-mcu/build), gcc and QEMU for Cortex-M and RISC-V: .ci/steps/packages lists them.
#[derive(Parser)]
struct Arguments {
    /// Also fail if the table in this file has other numbers.
    #[arg(long, value_name = "FILE")]
    check: Option<PathBuf>,
}

fn main() -> ExitCode {
    match run(&Arguments::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

fn run(arguments: &Arguments) -> Result<(), Box<dyn Error>> {
    let measurements = measure()?;
    let table = Table(&measurements);
    print!("{table}");
    measurements.iter().try_for_each(Measurement::check)?;
    match &arguments.check {
        Some(page) => table.check(&fs::read_to_string(page)?),
        None => Ok(()),
    }
}
