//! Runs the pump in Rust and the pump in C on modelled boards, in virtual time. `tests/firmware/superloop` builds and
//! starts it.
//!
//! Everything random follows from a seed, which a failure prints. `SEEDS=1000` runs more of them than CI does.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "tests")]

#[path = "../../../../tests/drivers/mod.rs"]
mod drivers;
mod faults;
mod firmware;
mod hardware;
mod in_c;
mod in_rust;
mod manual;
mod plant;
mod results;
mod stories;

/// Defines a test for each language, which calls a function with so many seeds.
macro_rules! in_both_languages {
    ($seeds:literal: $($name:ident),+ $(,)?) => {$(
        mod $name {
            #[test]
            fn in_rust() {
                crate::for_seeds($seeds, super::$name::<crate::in_rust::InRust>);
            }

            #[test]
            fn in_c() {
                crate::for_seeds($seeds, super::$name::<crate::in_c::InC>);
            }
        }
    )+};
}
use in_both_languages;

fn for_seeds(count: u64, test: impl Fn(u64)) {
    for seed in 0..std::env::var("SEEDS").map_or(count, |seeds| seeds.parse().unwrap()) {
        // The output of a test is shown only if it fails.
        println!("seed {seed}");
        test(seed);
    }
}
