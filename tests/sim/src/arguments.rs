//! The command-line arguments of the simulator.

use std::{path::PathBuf, thread};

use clap::{Parser, builder::ArgPredicate};

use crate::{failover::Handicap, plan::Sizes};

/// Simulates whole clusters with faults and attacks, and checks that every invariant holds.
#[derive(Clone, Debug, Parser)]
#[command(name = "sim")]
pub struct Arguments {
    /// The number of seeds. The default is 1,000; for planted mistakes it is 10,000, and the first violation ends the
    /// search.
    #[arg(long, default_value_t = 1_000, default_value_if("plant", ArgPredicate::IsPresent, "10000"))]
    pub seeds: u64,
    /// The first seed.
    #[arg(long, default_value_t = 0)]
    pub start: u64,
    /// Run only this seed.
    #[arg(long)]
    pub seed: Option<u64>,
    /// The sizes of clusters, from 1 to 7: a number, or a range such as 3-5.
    #[arg(long, default_value = "1-7", value_parser = parse_sizes)]
    pub nodes: Sizes,
    /// Print the summary as JSON.
    #[arg(long)]
    pub json: bool,
    /// Print a line for each event of the seed.
    #[arg(long, requires = "seed")]
    pub trace: bool,
    /// The number of threads. The default is one for each processor.
    #[arg(long)]
    pub threads: Option<usize>,
    /// Run every seed twice, and fail if the two runs differ.
    #[arg(long)]
    pub check_determinism: bool,
    /// Stop after the first violation.
    #[arg(long)]
    pub stop_early: bool,
    /// Run clusters whose members and shared value change, and whose nodes have different capacities.
    #[arg(long)]
    pub changes: bool,
    /// Run clusters that were founded in different ways, and in which a node loses its RAM or its disk, or goes back to
    /// a backup or a snapshot.
    #[arg(long, conflicts_with = "changes")]
    pub memory: bool,
    /// Check a small model of changing members; the program `model` checks larger ones.
    #[arg(long)]
    pub model: bool,
    /// Check a small model of exclusive leases; the program `model` checks larger ones.
    #[arg(long)]
    pub lease_model: bool,
    /// Run the scenario with this name, or all.
    #[arg(long)]
    pub scenario: Option<String>,
    /// Crash the leader of one cluster for each seed, and print the times to the next lease. The clusters have the
    /// smallest size of `--nodes`.
    #[arg(long, value_name = "HANDICAP", num_args = 0..=1, default_missing_value = "none")]
    pub failover: Option<Handicap>,
    /// Run the attack with this name, or all.
    #[arg(long)]
    pub attack: Option<String>,
    /// Build the core with planted mistakes, and check that the simulator finds the one with this name, or all.
    #[arg(long)]
    pub plant: Option<String>,
    /// The folder of the workspace whose core gets the mistakes.
    #[arg(long, default_value = concat!(env!("CARGO_MANIFEST_DIR"), "/../.."))]
    pub workspace: PathBuf,
}

impl Arguments {
    /// Returns the number of threads to use.
    #[must_use]
    pub fn threads(&self) -> usize {
        self.threads.unwrap_or_else(|| thread::available_parallelism().map_or(1, usize::from))
    }
}

/// Parses the sizes of clusters: a number, or a range such as `3-5`.
pub fn parse_sizes(text: &str) -> Result<Sizes, String> {
    let (low, high) = text.split_once('-').unwrap_or((text, text));
    let parse = |part: &str| part.parse::<usize>().map_err(|error| error.to_string());
    let sizes = (parse(low)?, parse(high)?);
    if sizes.0 < 1 || sizes.1 > 7 || sizes.0 > sizes.1 {
        return Err("sizes are from 1 to 7".to_owned());
    }
    Ok(sizes)
}
