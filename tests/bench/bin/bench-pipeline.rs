//! Compares the pipeline with the queue alone and the database alone.

use std::{fs, process::ExitCode, time::Duration};

use clap::Parser;
use symphony_tests::{
    bench::throughput::{Settings, measure},
    servers::{missing, postgres, rabbitmq},
    symphony::Stand,
};

/// Compares the pipeline with the queue alone and the database alone.
#[derive(Parser)]
struct Arguments {
    /// Measure another build of `symphony` that has the same tables, such as an installed program.
    #[arg(long)]
    program: Option<String>,
    /// Number of items in each measurement of a rate.
    #[arg(long, default_value_t = 20_000)]
    items: usize,
    /// Number of rounds. Each round measures all four rates, and the report has the medians.
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// Use 100,000 messages and rows instead of a million, and measure latency for 5 s instead of 10 s.
    #[arg(long)]
    quick: bool,
    /// Number of messages in the long queue, and of rows in the long table and the price list.
    #[arg(long)]
    large: Option<usize>,
    /// Print one JSON object instead of a table.
    #[arg(long)]
    json: bool,
}

fn main() -> ExitCode {
    // The benchmark starts this same executable to run the roles.
    if Stand::is_for_program() {
        return symphony::main();
    }
    let arguments = Arguments::parse();
    let missing = missing(&[rabbitmq::PROGRAMS, postgres::PROGRAMS].concat());
    if !missing.is_empty() {
        eprintln!("not installed: {}", missing.join(", "));
        return ExitCode::FAILURE;
    }
    let stand = Stand::new();
    let other = arguments.program.map(|path| fs::canonicalize(path).expect("the program").display().to_string());
    let settings = Settings {
        program: other.unwrap_or_else(|| stand.program()),
        items: arguments.items,
        rounds: arguments.rounds,
        latency_time: Duration::from_secs(if arguments.quick { 5 } else { 10 }),
        large: arguments.large.unwrap_or(if arguments.quick { 100_000 } else { 1_000_000 }),
    };
    let Ok(runtime) = tokio::runtime::Builder::new_multi_thread().enable_all().build() else {
        eprintln!("cannot start the tokio runtime");
        return ExitCode::FAILURE;
    };
    let report = runtime.block_on(measure(&settings));
    match serde_json::to_string(&report) {
        Ok(json) if arguments.json => println!("{json}"),
        _ => println!("{}", report.text()),
    }
    ExitCode::SUCCESS
}
