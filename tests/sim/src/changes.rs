//! Clusters whose members and shared value change while nodes crash, links fail and disks are slow.
//!
//! A seed also decides the capacities of the nodes, how often the value is written, which nodes have exclusive leases,
//! whether they restart with other timeouts, and how long their programs need to stop. Each run ends in a healthy time,
//! in which the cluster must recover, accept changes and hand over quickly.

mod cluster;
mod device;
mod faults;
pub(crate) mod history;
pub mod memory;
pub mod scenarios;
mod trials;

use symphony_raft::{Duration, Member, MemberKind, Timing};

use crate::{
    clock::{Clock, RATE_TRUE_PPM},
    plan::{draw_rate, stretch},
    program::Leases,
    rng::Rng,
};
use cluster::{Cluster, NODES};
use device::Capacity;

/// A run in which all invariants have held.
#[derive(Clone, Copy, Debug)]
pub struct Summary {
    /// The number of committed documents.
    pub commits: usize,
    /// The simulated time.
    pub time: Duration,
}

/// Runs one seed. If it `is_traced`, it prints every event.
///
/// # Errors
/// The invariant that did not hold, and what happened.
pub fn run(seed: u64, is_traced: bool) -> Result<Summary, String> {
    let mut cluster = draw_cluster(Rng::new(seed, 9));
    cluster.is_traced = is_traced;
    (0..NODES).try_for_each(|node| cluster.start(node))?;
    if cluster.rng.percent(60) { cluster.run_faults() } else { cluster.run_bursts() }?;
    cluster.run_trials()?;
    Ok(Summary { commits: cluster.commits, time: Duration::from_micros(cluster.now_us) })
}

fn draw_cluster(mut rng: Rng) -> Cluster {
    use Capacity::{FewPeers, Large, ShortValue};
    let choices: [&[Capacity]; 6] =
        [&[Large], &[Large], &[Large], &[FewPeers], &[ShortValue], &[Large, Large, FewPeers, ShortValue]];
    let choice = rng.pick(&choices);
    let capacities = [(); NODES].map(|()| rng.pick(choice));
    let size = rng.range(1, capacities.map(Capacity::members_max).into_iter().fold(4, usize::min) as u64);
    let mut kind = |id| if id == 3 && rng.percent(50) { MemberKind::Witness } else { MemberKind::Voter };
    let first: Vec<_> = (1..=size as u16).map(|id| Member { kind: kind(id), ..Member::voter(id) }).collect();
    let leases = rng.pick(&[Leases::Plain, Leases::Mixed, Leases::Mixed, Leases::Exclusive, Leases::Exclusive]);
    let timing = Timing { clock_drift_max_percent: rng.pick(&[1, 10]), ..Timing::LOCAL };
    let drift_ppm = u64::from(timing.clock_drift_max_percent) * RATE_TRUE_PPM / 100;
    let timeouts_differ = leases == Leases::Exclusive && rng.percent(60);
    let mut cluster = Cluster::new(rng, &first, leases);
    let Cluster { rng, hosts, stop_us, timings, .. } = &mut cluster;
    if timeouts_differ {
        *timings = [100, 100, 150, 300].map(|percent| stretch(timing, percent)).to_vec();
    }
    *stop_us = (0, rng.pick(&[1_000, 100_000, 600_000]));
    for (node, (host, capacity)) in hosts.iter_mut().zip(capacities).enumerate() {
        host.capacity = capacity;
        host.timing = if timeouts_differ { rng.pick(timings) } else { timing };
        host.clock = Clock::new(draw_rate(rng, drift_ppm), 0, rng.below(10_000_000_000));
        if node >= first.len() && (first.len() >= capacity.members_max() || rng.percent(30)) {
            host.configured = vec![rng.pick(&first)];
        }
    }
    cluster
}
