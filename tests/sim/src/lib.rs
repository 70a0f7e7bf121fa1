//! The simulator: whole clusters of real nodes in virtual time, on networks, disks and clocks that fail at random; and
//! a [model checker][model].
//!
//! Everything that happens is drawn from one seed, so the same seed always gives the same run. This package depends
//! only on the core, so it can also be built with a changed copy of the core: see [`plant`].

pub mod arguments;
pub mod attacker;
pub mod attacks;
pub mod batch;
pub mod changes;
pub mod cli;
pub mod clock;
mod delivery;
pub mod disk;
pub mod encryption;
mod expectations;
pub mod failover;
mod faults;
pub mod hazards;
pub mod invariant;
pub mod ledger;
mod machine;
pub mod model;
pub mod network;
mod newcomer;
pub mod plan;
pub mod plant;
pub mod program;
pub mod report;
pub mod rng;
pub mod rules;
pub mod run;
mod saving;
mod timekeeping;
pub mod trace;
mod traffic;
mod trials;
pub mod world;
