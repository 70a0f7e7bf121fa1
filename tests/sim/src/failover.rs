//! Measures the time from the crash of a leader to the next lease.
//!
//! Election timeouts are 250 to 500 ms, and heartbeats come every 50 ms. A datagram takes 1 ms, and a save 0.2 ms.

use std::{fmt, process::ExitCode};

use symphony_raft::{Command, Duration, Member, Timing};

use crate::{
    plan::Plan,
    rng::Rng,
    run::{LEADER_TIMEOUTS_MAX, leader_of_all},
    world::World,
};

const TIMING: Timing = Timing {
    election_timeout_min: Duration::from_millis(250),
    election_timeout_max: Duration::from_millis(500),
    ..Timing::LOCAL
};

/// The time that a save takes on a slow disk: more than a heartbeat interval.
const SLOW_SAVE_US: (u64, u64) = (60_000, 120_000);

/// What else is wrong when the leader crashes. *First* and *second* are the voters that are next in rank.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Handicap {
    /// Nothing.
    None,
    /// The first does not run. Three nodes have no majority then.
    FirstIsDead,
    /// The first was told not to campaign.
    FirstIsPaused,
    /// The first takes 60 to 120 ms for a save.
    FirstIsSlow,
    /// All take 60 to 120 ms for a save.
    AllAreSlow,
    /// The first misses the last heartbeat.
    FirstMissesHeartbeat,
    /// The second misses the last heartbeat.
    SecondMissesHeartbeat,
    /// All but the first get the last heartbeat up to 55 ms late.
    OthersHearLater,
}

/// The times to the next lease, in milliseconds.
#[derive(Clone, Copy, Debug)]
pub struct Times {
    /// The mean.
    pub mean: f64,
    /// The 99th percentile.
    pub p99: f64,
    /// The longest.
    pub max: f64,
}

impl fmt::Display for Times {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "mean {:.0} ms, p99 {:.0} ms, max {:.0} ms", self.mean, self.p99, self.max)
    }
}

/// Crashes the leaders of `crashes` clusters of `size` voters.
///
/// # Errors
/// The first seed without a next lease, or with a violation.
pub fn measure(size: usize, handicap: Handicap, crashes: u64) -> Result<Times, String> {
    let crash = |seed| crash_leader(seed, size, handicap).ok_or_else(|| format!("seed {seed}: no next lease"));
    let mut times_us = (0..crashes).map(crash).collect::<Result<Vec<_>, _>>()?;
    times_us.sort_unstable();
    let longest_us = *times_us.last().ok_or("there must be at least one seed")?;
    Ok(Times {
        mean: times_us.iter().sum::<u64>() as f64 / crashes as f64 / 1e3,
        p99: times_us[times_us.len() * 99 / 100] as f64 / 1e3,
        max: longest_us as f64 / 1e3,
    })
}

/// Measures and prints the times.
pub(super) fn main(size: usize, handicap: Handicap, crashes: u64) -> ExitCode {
    let needed = if handicap == Handicap::FirstIsDead { 5 } else { 3 };
    if size < needed {
        eprintln!("no majority would be left; use --nodes {needed} or more");
        return ExitCode::FAILURE;
    }
    match measure(size, handicap, crashes) {
        Ok(times) => {
            println!("{crashes} crashes, {size} nodes, handicap {handicap:?}: {times}");
            ExitCode::SUCCESS
        }
        Err(failure) => {
            eprintln!("{failure}");
            ExitCode::FAILURE
        }
    }
}

/// Returns the time to the next lease, in microseconds.
fn crash_leader(seed: u64, size: usize, handicap: Handicap) -> Option<u64> {
    let members: Vec<_> = (1..=size as u16).map(Member::voter).collect();
    let mut world = World::new(Plan { disk_blocks: false, ..Plan::calm(seed, &members, TIMING) }, false);
    let (interval_us, limit_us) = (TIMING.heartbeat_interval.as_micros(), world.plan.timeout_us * LEADER_TIMEOUTS_MAX);
    world.run_until(limit_us, |world| leader_of_all(world).is_some());
    let leader = world.leader()?;
    let others = world.others(leader);
    world.run(interval_us + Rng::new(seed, 5).below(interval_us));
    match handicap {
        Handicap::None => {}
        Handicap::FirstIsDead => world.crash(others[0]),
        Handicap::FirstIsPaused => world.command(others[0], Command::Pause).ok()?,
        Handicap::FirstIsSlow => world.set_save_time(others[0], SLOW_SAVE_US),
        Handicap::AllAreSlow => others.iter().for_each(|other| world.set_save_time(*other, SLOW_SAVE_US)),
        Handicap::FirstMissesHeartbeat => world.network.set_cut(leader, others[0], true),
        Handicap::SecondMissesHeartbeat => world.network.set_cut(leader, others[1], true),
        Handicap::OthersHearLater => others[1..].iter().for_each(|other| world.network.hold(leader, *other)),
    }
    world.run(interval_us);
    world.crash(leader);
    let crashed_us = world.now_us;
    world.run(5_000);
    world.release();
    let has_lease = world.run_until(limit_us, |world| others.iter().any(|other| world.has_lease(*other)));
    has_lease.then_some(world.now_us - crashed_us)
}
