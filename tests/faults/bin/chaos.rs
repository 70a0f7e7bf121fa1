//! Injects faults into a pipeline of real servers, and checks the data after each.

use std::{process::ExitCode, time::Duration};

use clap::Parser;
use symphony_tests::{
    faults::chaos::{ChaosSettings, run},
    servers::{disk::Disk, missing},
    symphony::Stand,
};

/// Injects faults into a pipeline of real servers, and checks the data after each.
#[derive(Parser)]
struct Arguments {
    /// Time for all faults. A full round takes five minutes. With less time, faults strike less often. With more time,
    /// the round repeats. The faults of the fleet follow once, and take about eight minutes.
    #[arg(long, default_value_t = 5.0)]
    minutes: f64,
    /// Seed for the timing and the kinds of faults. It does not control how real processes are scheduled.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Only faults that have this in their name.
    #[arg(long)]
    only: Option<String>,
    /// Print one JSON object instead of lines.
    #[arg(long)]
    json: bool,
}

fn main() -> ExitCode {
    // This binary also runs as `symphony`: see `Stand`.
    if Stand::is_for_program() {
        return symphony::main();
    }
    let arguments = Arguments::parse();
    let missing = missing(&ChaosSettings::programs());
    if !missing.is_empty() {
        eprintln!("not installed: {}", missing.join(", "));
        return ExitCode::FAILURE;
    }
    if !Disk::can_be_had() {
        eprintln!("cannot mount a disk: unshare --mount --map-root-user fails");
        return ExitCode::FAILURE;
    }
    let stand = Stand::new();
    let settings = ChaosSettings {
        program: stand.program(),
        time: Duration::from_secs_f64(arguments.minutes.clamp(0.0, 1e6) * 60.0),
        seed: arguments.seed,
        only: arguments.only,
    };
    let Ok(runtime) = tokio::runtime::Builder::new_multi_thread().worker_threads(4).enable_all().build() else {
        eprintln!("no runtime");
        return ExitCode::FAILURE;
    };
    let report = runtime.block_on(run(&settings, |line| {
        if !arguments.json {
            println!("{line}");
        }
    }));
    match report {
        Ok(report) => {
            if arguments.json {
                println!("{}", serde_json::to_string(&report).unwrap_or_default());
            }
            for wrong in report.faults.iter().filter(|figures| !figures.right) {
                eprintln!("{}: {:?}", wrong.fault, wrong.account);
            }
            report.fleet.iter().filter(|figures| !figures.is_right()).for_each(|wrong| eprintln!("{wrong:#?}"));
            if report.right { ExitCode::SUCCESS } else { ExitCode::FAILURE }
        }
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}
