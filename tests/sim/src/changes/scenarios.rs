//! Sequences of changes, commands and faults that random runs produce too rarely, and the times of a failover.

use symphony_raft::{Command, Member, MemberChange, Timing};

use super::cluster::{Checked, Cluster, id};
use crate::{
    attacks::Attack,
    clock::Clock,
    failover::{self, Handicap},
    plan::stretch,
    program::Leases,
    rng::Rng,
};

/// All scenarios. Each returns the invariant that did not hold.
pub const SCENARIOS: &[Attack] = &[
    ("voters-added-within-a-lease", || voters_added_within_a_lease(true, |_| Ok(()))),
    ("plain-leader-adds-voters", || voters_added_within_a_lease(false, |_| Ok(()))),
    ("plain-leader-leaves", || voters_added_within_a_lease(false, |cluster| cluster.change_soon(REMOVE_FIRST))),
    ("plain-leader-is-upgraded", || voters_added_within_a_lease(false, upgrade_first)),
    ("plain-leader-with-long-timeouts", plain_leader_with_long_timeouts),
    ("plain-leader-with-slow-clock", plain_leader_with_slow_clock),
    ("removal-reaches-only-the-removed", removal_reaches_only_the_removed),
    ("failover", || failover_is_quick(Handicap::None)),
    ("failover-with-lost-heartbeat", || failover_is_quick(Handicap::FirstMissesHeartbeat)),
    ("failover-with-late-heartbeat", || failover_is_quick(Handicap::OthersHearLater)),
];

const REMOVE_FIRST: MemberChange = MemberChange::Remove(Member::voter(1).id);

/// Clocks may be a tenth too fast or too slow.
const TIMING: Timing = Timing { clock_drift_max_percent: 10, ..Timing::LOCAL };

/// Node 1 leads alone, with a slow clock. It gives two observers a vote, does `then`, and is cut off. The two elect a
/// leader as soon as their promises end, which is before the end of the lease that node 1 had alone.
fn voters_added_within_a_lease(is_exclusive: bool, then: fn(&mut Cluster) -> Checked) -> Checked {
    let mut cluster = prepare(&[Member::voter(1), Member::observer(2), Member::observer(3)]);
    if is_exclusive {
        cluster.hosts[0].timing = stretch(TIMING, 300);
    }
    start(&mut cluster, &[is_exclusive, true, true])?;
    promote(&mut cluster, 2)?;
    promote(&mut cluster, 3)?;
    // Without answers, node 1 cannot hand over.
    (cluster.cut[1][0], cluster.cut[2][0]) = (true, true);
    then(&mut cluster)?;
    cluster.run_for(2_000)?;
    cluster.isolate(0);
    expect_successor(&mut cluster)
}

/// Restarts node 1 with exclusive leases, and lets the others learn of that.
fn upgrade_first(cluster: &mut Cluster) -> Checked {
    cluster.repair_links();
    cluster.start_with(0, true)?;
    cluster.run_for(70_000)
}

/// The successor's own timeout is shorter than the lease that it inherits.
fn plain_leader_with_long_timeouts() -> Checked {
    let mut cluster = prepare(&[1, 2, 3].map(Member::voter));
    cluster.hosts[..2].iter_mut().for_each(|host| host.timing = stretch(TIMING, 300));
    start(&mut cluster, &[false, false, true])?;
    cluster.command(0, Command::Transfer(Some(id(2))))?;
    expect_successor(&mut cluster)
}

/// The lease of a leader that was alone rests on no promise, so it has no allowance for drift.
fn plain_leader_with_slow_clock() -> Checked {
    let mut cluster = prepare(&[Member::voter(1), Member::observer(2)]);
    start(&mut cluster, &[false, true])?;
    promote(&mut cluster, 2)?;
    cluster.command(0, Command::Transfer(None))?;
    expect_successor(&mut cluster)
}

/// The leader dies with a removal that the remaining voter has not got. The two survivors are a majority.
fn removal_reaches_only_the_removed() -> Checked {
    let mut cluster = prepare(&[1, 2, 3].map(Member::voter));
    start(&mut cluster, &[true; 3])?;
    cluster.cut[0][1] = true;
    cluster.change_soon(MemberChange::Remove(id(2)))?;
    cluster.run_for(20_000)?;
    cluster.crash(0);
    expect_successor(&mut cluster)
}

/// The next lease begins one shortest election timeout and a few round trips after the crash.
fn failover_is_quick(handicap: Handicap) -> Checked {
    let times = failover::measure(3, handicap, 20)?;
    if times.max <= 270.0 { Ok(()) } else { Err(format!("a failover is quick: {times}")) }
}

/// Returns a cluster in which the clock of node 1 is as slow as allowed, and all others are as fast.
fn prepare(members: &[Member]) -> Cluster {
    let mut cluster = Cluster::new(Rng::new(0, 9), members, Leases::Mixed);
    for (node, host) in cluster.hosts.iter_mut().enumerate() {
        (host.timing, host.clock) = (TIMING, Clock::new(if node == 0 { 900_000 } else { 1_100_000 }, 0, 0));
    }
    cluster
}

/// Starts nodes with or without exclusive leases. Waits until the program of node 1 works, and that node can change
/// the members.
fn start(cluster: &mut Cluster, are_exclusive: &[bool]) -> Checked {
    for (node, is_exclusive) in are_exclusive.iter().enumerate() {
        cluster.start_with(node, *is_exclusive)?;
        if node > 0 {
            cluster.command(node, Command::Pause)?;
        }
    }
    cluster
        .expect("a program works", cluster.recovery_us(), |cluster| cluster.hosts[0].program.works(cluster.now_us))?;
    (1..are_exclusive.len()).try_for_each(|node| cluster.command(node, Command::Resume).map(drop))?;
    cluster.change(None, None)?;
    cluster.run_for(cluster.timeout_us())
}

fn promote(cluster: &mut Cluster, id: u16) -> Checked {
    let voter = Member::voter(id);
    cluster.change_soon(MemberChange::Set(voter))?;
    cluster.expect("a joiner gets its vote", cluster.recovery_us(), |cluster| {
        cluster.history.members(cluster.history.committed).contains(&voter)
    })
}

fn expect_successor(cluster: &mut Cluster) -> Checked {
    let is_succeeded = |cluster: &Cluster| cluster.holder().is_some_and(|holder| holder != 0);
    cluster.expect("a majority elects a leader", cluster.recovery_us(), is_succeeded)
}
