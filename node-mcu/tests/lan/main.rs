//! Runs the shared firmware on this machine: boards with modelled flash on a modelled network, in virtual time.
//!
//! Everything random follows from a seed, which a failure prints. `SEEDS=1000` runs more of them than CI does.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, clippy::expect_used, reason = "tests")]
#![allow(unsafe_code, reason = "a logger and a time driver are exported functions")]

mod chip;
mod clock;
mod console;
mod dhcp;
mod driver;
#[path = "../../../tests/drivers/mod.rs"]
mod drivers;
mod elections;
mod leases;
mod members;
mod migration;
mod names;
mod network;
mod own_stack;
mod plant;
mod pump;
mod routes;
mod storage;
mod stories;
mod w5500;
mod work;
mod world;

use drivers::Dice;

/// Runs a test with `count` seeds.
fn for_seeds(count: u64, test: impl Fn(u64)) {
    for seed in 0..std::env::var("SEEDS").map_or(count, |seeds| seeds.parse().unwrap()) {
        // The output of a test is shown only if it fails.
        println!("seed {seed}");
        test(seed);
    }
}

#[defmt::global_logger]
struct NoLog;

// SAFETY: it does nothing.
unsafe impl defmt::Logger for NoLog {
    fn acquire() {}
    unsafe fn flush() {}
    unsafe fn release() {}
    unsafe fn write(_: &[u8]) {}
}

#[defmt::panic_handler]
fn on_panic() -> ! {
    panic!("a panic of defmt")
}
