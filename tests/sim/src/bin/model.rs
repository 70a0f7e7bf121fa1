//! Checks every run of three voters up to a term: see [`symphony_sim::model`].

use std::process::ExitCode;

use clap::{Parser, ValueEnum};
use symphony_sim::model::{Bound, StorageFault, changes, check, leases};

/// Checks every run of three voters up to a term, with the real election.
#[derive(Parser)]
struct Arguments {
    /// The latest term.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=6))]
    terms: u8,
    /// Check four nodes whose members change up to this many times, instead of three fixed voters.
    #[arg(long, conflicts_with_all = ["finer", "plant", "json"])]
    changes: Option<usize>,
    /// Check exclusive leases for this many halves of a lease, instead of elections.
    #[arg(long, conflicts_with_all = ["terms", "changes", "finer", "plant", "json"])]
    lease_ticks: Option<u8>,
    /// How many commands, removals and restarts disturb the leases.
    #[arg(long, default_value_t = 2, requires = "lease_ticks")]
    disturbances: u8,
    /// Distinguish more states of a node. This is slower, and must reach the same number of commitments.
    #[arg(long)]
    finer: bool,
    /// Build a mistake into the model, and expect to find it.
    #[arg(long)]
    plant: Option<Plant>,
    /// Print the report as JSON.
    #[arg(long)]
    json: bool,
}

#[derive(Clone, Copy, ValueEnum)]
enum Plant {
    NothingStored,
    VoteForgotten,
    AcknowledgedEarly,
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    if let Some(changes_max) = arguments.changes {
        return changes::main(arguments.terms.into(), changes_max);
    }
    if let Some(ticks) = arguments.lease_ticks {
        return leases::main(&[(ticks, arguments.disturbances)]);
    }
    let fault = arguments.plant.map(|plant| match plant {
        Plant::NothingStored => StorageFault::NothingStored,
        Plant::VoteForgotten => StorageFault::VoteForgotten,
        Plant::AcknowledgedEarly => StorageFault::AcknowledgedEarly,
    });
    let report = check(Bound { term_max: arguments.terms, is_finer: arguments.finer, fault }, None);
    match serde_json::to_string(&report) {
        Ok(json) if arguments.json => println!("{json}"),
        _ => {
            println!("cluster states, unique  {:>12}", report.states_unique);
            println!("cluster states, total   {:>12}", report.states_total);
            println!("depth                   {:>12}", report.depth);
            println!("node states             {:>12}", report.node_states);
            println!("node steps              {:>12}", report.node_steps);
            println!("commitments             {:>12}", report.commitments);
            println!("exhaustive              {:>12}", report.is_exhaustive);
            println!("time                    {:>12.1} s", report.seconds);
            for name in &report.unreachable {
                println!("NOT REACHED: {name}");
            }
            for (name, steps) in &report.violations {
                println!("VIOLATED: {name}");
                for step in steps {
                    println!("    {step}");
                }
            }
        }
    }
    let holds = report.violations.is_empty() && report.unreachable.is_empty() && report.is_exhaustive;
    if holds == fault.is_none() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
