//! Runs many seeds on several threads.

use std::{
    sync::{
        Mutex,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread,
};

use crate::{
    plan::Sizes,
    run::{Outcome, run},
};

/// Runs `seeds` seeds from `start` on, and returns their outcomes in order. With `stop_early`, no seed is started after
/// the first violation.
#[must_use]
pub fn batch(start: u64, seeds: u64, sizes: Sizes, threads: usize, stop_early: bool) -> Vec<Outcome> {
    in_parallel(
        start,
        seeds,
        threads,
        |seed| run(seed, sizes, false),
        |outcome| stop_early && outcome.violation.is_some(),
    )
}

/// Returns the results of `run` for `seeds` seeds from `start` on, in order. No seed is started after a result that
/// `stops`.
pub fn in_parallel<T: Send>(
    start: u64,
    seeds: u64,
    threads: usize,
    run: impl Fn(u64) -> T + Sync,
    stops: impl Fn(&T) -> bool + Sync,
) -> Vec<T> {
    let next = AtomicU64::new(start);
    let stopped = AtomicBool::new(false);
    let outcomes = Mutex::new(Vec::new());
    thread::scope(|scope| {
        for _ in 0..threads.max(1) {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= start.saturating_add(seeds) || stopped.load(Ordering::Relaxed) {
                        return;
                    }
                    let outcome = run(seed);
                    if stops(&outcome) {
                        stopped.store(true, Ordering::Relaxed);
                    }
                    outcomes.lock().expect("a run has panicked").push((seed, outcome));
                }
            });
        }
    });
    let mut outcomes = outcomes.into_inner().expect("a run has panicked");
    outcomes.sort_by_key(|(seed, _)| *seed);
    outcomes.into_iter().map(|(_, outcome)| outcome).collect()
}
