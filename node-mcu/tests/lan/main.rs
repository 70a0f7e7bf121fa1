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
mod elections;
mod leases;
mod members;
mod migration;
mod network;
mod own_stack;
mod plant;
mod pump;
mod routes;
mod storage;
mod w5500;
mod work;
mod world;

use std::ops::RangeInclusive;

/// Runs a test with `count` seeds.
fn for_seeds(count: u64, test: impl Fn(u64)) {
    for seed in 0..std::env::var("SEEDS").map_or(count, |seeds| seeds.parse().unwrap()) {
        // The output of a test is shown only if it fails.
        println!("seed {seed}");
        test(seed);
    }
}

/// A linear congruential generator, of which only the high bits are used.
#[derive(Clone)]
struct Dice(u64);

impl Dice {
    fn next(&mut self) -> u64 {
        let mut half = || {
            self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            self.0 >> 32
        };
        half() << 32 | half()
    }

    fn within(&mut self, range: RangeInclusive<u64>) -> u64 {
        range.start() + (self.next() >> 16) % (range.end() - range.start() + 1)
    }

    fn chance(&mut self, per_mille: u64) -> bool {
        self.within(0..=999) < per_mille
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
