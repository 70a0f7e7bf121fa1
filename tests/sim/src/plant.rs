//! Tests the simulator: it must find mistakes that are planted into a copy of the core.
//!
//! One copy has all mistakes. Each planted function chooses at run time between its original and its mistaken version,
//! so a single build serves all plants. The core itself has no trace of them.

mod build;
mod core_test;
mod datagrams;
mod document;
mod edit;
mod election;
mod leases;
mod memory;
mod secure;
mod succession;
mod supervised;
mod traffic;

use std::{process::ExitCode, time::Instant};

use crate::arguments::Arguments;
use build::Simulator;

/// A mistake that the simulator must find.
#[derive(Clone, Copy, Debug)]
pub struct Plant {
    /// The name.
    pub name: &'static str,
    /// What the mistaken core does.
    pub mistake: &'static str,
    /// The changes that make the mistake.
    pub changes: &'static [Change],
    /// The check that must find the mistake.
    pub finder: Finder,
}

/// A check that looks for a mistake.
#[derive(Clone, Copy, Debug)]
pub enum Finder {
    /// Random runs with fixed members. To save time, the search for a rare mistake skips to a seed that found it
    /// before.
    Seeds {
        /// The number of seeds to skip.
        skip: u64,
    },
    /// The attack with this name, because random runs find the mistake too rarely.
    Attack(&'static str),
    /// Random runs in which the members change.
    Changes {
        /// The number of seeds to skip.
        skip: u64,
    },
    /// Random runs in which a node loses a part of its memory.
    Memory,
    /// The scenario with this name, because random runs find the mistake too rarely.
    Scenario(&'static str),
    /// The model checker for exclusive leases.
    LeaseModel,
    /// The model checker for changes of members.
    Model,
    /// The test with this name in `core/tests`.
    CoreTest(&'static str),
}

const CHANGES: Finder = Finder::Changes { skip: 0 };

/// A change of one function of the core.
#[derive(Clone, Copy, Debug)]
pub struct Change {
    /// The file in `core/src`, and the function in it.
    pub function: (&'static str, &'static str),
    /// The changed part of its body, which it has exactly once; none for the whole body. Spaces and comments do not
    /// matter.
    pub old: Option<&'static str>,
    /// The mistaken code.
    pub new: &'static str,
}

/// Replaces the body of a function.
const fn body(file: &'static str, function: &'static str, new: &'static str) -> Change {
    Change { function: (file, function), old: None, new }
}

/// Replaces a part of a function.
const fn part(file: &'static str, function: &'static str, old: &'static str, new: &'static str) -> Change {
    Change { function: (file, function), old: Some(old), new }
}

const fn plant(name: &'static str, mistake: &'static str, changes: &'static [Change]) -> Plant {
    Plant { name, mistake, changes, finder: Finder::Seeds { skip: 0 } }
}

impl Plant {
    const fn found_by(self, finder: Finder) -> Self {
        Self { finder, ..self }
    }
}

/// Returns all plants.
pub fn plants() -> impl Iterator<Item = &'static Plant> {
    [
        election::PLANTS,
        document::PLANTS,
        leases::PLANTS,
        succession::PLANTS,
        secure::PLANTS,
        memory::PLANTS,
        datagrams::PLANTS,
        traffic::PLANTS,
        supervised::PLANTS,
    ]
    .into_iter()
    .flatten()
}

/// Looks for one plant by name, or for all, and prints what found each. Fails if one is not found.
pub(super) fn main(name: &str, arguments: &Arguments) -> ExitCode {
    let chosen: Vec<_> = plants().filter(|plant| name == "all" || plant.name == name).collect();
    if chosen.is_empty() {
        eprintln!("there is no plant {name}; there are:");
        plants().for_each(|plant| eprintln!("  {:<32} {}", plant.name, plant.mistake));
        return ExitCode::FAILURE;
    }
    let start = Instant::now();
    let simulator = match Simulator::build(&arguments.workspace) {
        Ok(simulator) => simulator,
        Err(error) => {
            eprintln!("{error}");
            return ExitCode::FAILURE;
        }
    };
    if !arguments.json {
        println!(
            "built in {:.1} s\n{:<32} {:>6}  {:<26} {:>8}",
            start.elapsed().as_secs_f64(),
            "plant",
            "seed",
            "found by",
            "seconds"
        );
    }
    let mut found = 0;
    for plant in &chosen {
        match simulator.find(plant, arguments) {
            Ok(finding) if arguments.json => println!("{}", serde_json::to_string(&finding).unwrap_or_default()),
            Ok(finding) => println!("{finding}"),
            Err(error) => {
                eprintln!("{}: {error}", plant.name);
                continue;
            }
        }
        found += 1;
    }
    if !arguments.json {
        println!("{found} of {} found in {:.0} s", chosen.len(), start.elapsed().as_secs_f64());
    }
    if found == chosen.len() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeSet, path::Path};

    use super::*;

    #[test]
    fn every_plant_fits_the_core_as_it_is() {
        let core = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../core/src");
        let names: BTreeSet<_> = plants().map(|plant| plant.name).collect();
        assert_eq!(names.len(), plants().count(), "two plants have the same name");
        assert!(names.len() >= 45);
        edit::planted_sources(&core).unwrap();
    }
}
