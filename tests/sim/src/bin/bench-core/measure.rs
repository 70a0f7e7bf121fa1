//! Runs the cases in turns, so that noise on the machine affects all alike, and keeps the medians.

use std::{
    ops::AddAssign,
    time::{Duration, Instant},
};

use super::allocator::allocations;

/// A benchmark.
pub struct Case {
    /// The library under test.
    pub library: &'static str,
    /// The name of the operation.
    pub what: &'static str,
    /// Runs the operation this many times, and returns the cost without the setup.
    pub run: Box<dyn FnMut(u32) -> Took>,
}

/// The time and the allocations of some work.
#[derive(Clone, Copy, Debug, Default)]
pub struct Took {
    time: Duration,
    allocations: u64,
}

impl Took {
    /// Runs and measures `work`.
    pub fn by(work: impl FnOnce()) -> Self {
        let (before, start) = (allocations(), Instant::now());
        work();
        Self { time: start.elapsed(), allocations: allocations() - before }
    }
}

impl AddAssign for Took {
    fn add_assign(&mut self, more: Self) {
        self.time += more.time;
        self.allocations += more.allocations;
    }
}

/// The cost of one operation.
#[derive(Clone, Copy, Debug, serde::Serialize)]
pub struct Cost {
    /// Median over all rounds.
    pub ns: f64,
    /// The quickest round, which has the least noise.
    pub ns_min: f64,
    /// Allocations.
    pub allocations: f64,
}

impl Case {
    /// Returns a case without setup.
    pub fn new(library: &'static str, what: &'static str, mut once: impl FnMut() + 'static) -> Self {
        let run = move |times| {
            Took::by(|| {
                for _ in 0..times {
                    once();
                }
            })
        };
        Self { library, what, run: Box::new(run) }
    }
}

/// Measures every case in `rounds` rounds of about `batch` each.
pub fn measure(cases: &mut [Case], rounds: usize, batch: Duration) -> Vec<Cost> {
    let times: Vec<u32> = cases.iter_mut().map(|case| calibrate(case, batch)).collect();
    let mut samples = vec![Vec::with_capacity(rounds); cases.len()];
    let mut allocations = vec![0; cases.len()];
    for _ in 0..rounds {
        for (index, case) in cases.iter_mut().enumerate() {
            let took = (case.run)(times[index]);
            samples[index].push(took.time.as_secs_f64() * 1e9 / f64::from(times[index]));
            allocations[index] += took.allocations;
        }
    }
    let done = times.iter().map(|times| f64::from(*times) * rounds as f64);
    let of_one = allocations.iter().zip(done).map(|(all, done)| *all as f64 / done);
    samples
        .into_iter()
        .zip(of_one)
        .map(|(mut ns, allocations)| {
            ns.sort_by(f64::total_cmp);
            Cost { ns: ns[ns.len() / 2], ns_min: ns[0], allocations }
        })
        .collect()
}

/// Warms a case up, and returns how many operations fit into `batch`.
fn calibrate(case: &mut Case, batch: Duration) -> u32 {
    let mut times = 16;
    loop {
        let start = Instant::now();
        (case.run)(times);
        let took = start.elapsed();
        if took * 2 >= batch || times > 1 << 24 {
            let scale = batch.as_secs_f64() / took.as_secs_f64().max(1e-9);
            return (f64::from(times) * scale.clamp(0.1, 4.0)) as u32 + 1;
        }
        times *= 2;
    }
}
