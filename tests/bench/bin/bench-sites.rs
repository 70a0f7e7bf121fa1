//! Measures many sites that are each due every hour, and what further scrapers add.

use std::{fs, process::ExitCode, time::Duration};

use clap::Parser;
use symphony_adapters::descriptors;
use symphony_tests::{
    bench::sites::{measure, unchanged},
    cluster::programs,
    runtime::block_on,
    servers::missing,
    symphony::Stand,
};

/// Measures many sites that are each due every hour, and what further scrapers add.
#[derive(Parser)]
struct Arguments {
    /// Measure another build of `symphony`, such as an installed program.
    #[arg(long)]
    program: Option<String>,
    /// Number of sites. Ten share a host.
    #[arg(long, default_value_t = 10_000)]
    sites: usize,
    /// Time for which each rate is watched.
    #[arg(long, default_value_t = 60)]
    seconds: u64,
    /// Fail if a target is missed. Use this only on an idle machine.
    #[arg(long)]
    check: bool,
    /// Print one JSON object instead of lines.
    #[arg(long)]
    json: bool,
    /// Measure only the rate of unchanged runs.
    #[arg(long, conflicts_with_all = ["sites", "check", "json"])]
    unchanged: bool,
}

fn main() -> ExitCode {
    // The benchmark starts this same executable to run the roles.
    if Stand::is_for_program() {
        return symphony::main();
    }
    let (arguments, missing, stand) = (Arguments::parse(), missing(&programs(&[])), Stand::new());
    if !missing.is_empty() {
        eprintln!("not installed: {}", missing.join(", "));
        return ExitCode::FAILURE;
    }
    // Each host takes a file descriptor.
    descriptors::raise_limit();
    let other = arguments.program.map(|path| fs::canonicalize(path).expect("the program").display().to_string());
    let (program, watch) = (other.unwrap_or_else(|| stand.program()), Duration::from_secs(arguments.seconds));
    if arguments.unchanged {
        println!("unchanged runs: {:.0} a second", block_on(unchanged(&program, watch)));
        return ExitCode::SUCCESS;
    }

    let figures = block_on(measure(&program, arguments.sites.max(1), watch));
    let lines = figures.lines();
    if arguments.json {
        println!("{}", serde_json::to_string(&figures).expect("JSON"));
    } else {
        for (line, is_met) in &lines {
            println!("{line}{}", if *is_met { "" } else { ": missed" });
        }
    }
    if !arguments.check || lines.iter().all(|(_, is_met)| *is_met) { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
