//! Runs the whole pipeline under constant load, and fails if anything grows.

use std::{process::ExitCode, time::Duration};

use clap::Parser;
use symphony_tests::{
    faults::soak::{SoakSettings, run},
    symphony::Stand,
};

/// Runs `symphony dev` under constant load, and fails if memory, processor time of a run, open files, threads or disk
/// space grow, or if anything is logged as an error.
#[derive(Parser)]
struct Arguments {
    /// Time measured, after a warm-up.
    #[arg(long, default_value_t = 10.0)]
    minutes: f64,
    /// Print one JSON object instead of a table.
    #[arg(long)]
    json: bool,
    /// Further arguments of `symphony dev`.
    #[arg(last = true)]
    arguments: Vec<String>,
}

fn main() -> ExitCode {
    // This binary also runs as `symphony`: see `Stand`.
    if Stand::is_for_program() {
        return symphony::main();
    }
    let arguments = Arguments::parse();
    let stand = Stand::new();
    let settings = SoakSettings {
        program: stand.program(),
        time: Duration::from_secs_f64(arguments.minutes.clamp(0.0, 1e6) * 60.0),
        arguments: arguments.arguments,
    };
    let Ok(runtime) = tokio::runtime::Runtime::new() else {
        eprintln!("no runtime");
        return ExitCode::FAILURE;
    };
    let report = runtime.block_on(run(&settings));
    if arguments.json {
        println!("{}", serde_json::to_string(&report).unwrap_or_default());
    } else {
        print!("{}", report.text());
    }
    for fault in &report.faults {
        eprintln!("{fault}");
    }
    if report.faults.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
