//! Whole clusters on a virtual network.

use crate::common::Cluster;
use symphony_raft::{Duration, Instant, Member, Role};

const SECOND: Duration = Duration::from_secs(1);

#[test]
fn clusters_of_every_size_elect_a_leader_and_keep_it() {
    for size in 1..=7 {
        let (mut cluster, leader) = Cluster::elected(size);
        let term = cluster.node(leader).term();
        cluster.run(SECOND * 10);
        assert_eq!((cluster.leaders(), cluster.node(leader).term()), (vec![leader], term), "{size} nodes");
        assert_eq!(cluster.lease_holders(), [leader]);
    }
}

#[test]
fn a_leader_that_comes_back_after_a_crash_follows_its_successor() {
    let (mut cluster, first) = Cluster::elected(3);
    cluster.stop(first);
    let second = cluster.elect();
    cluster.start(first);
    cluster.run(SECOND);
    assert_eq!(cluster.elect(), second);
}

#[test]
fn a_minority_has_no_leader() {
    let (mut cluster, leader) = Cluster::elected(3);
    [1, 2, 3].into_iter().filter(|id| *id != leader).for_each(|id| cluster.stop(id));
    cluster.run(SECOND * 2);
    assert_eq!((cluster.leaders(), cluster.node(leader).leader()), (vec![], None));
}

#[test]
fn a_witness_votes_and_never_leads_and_an_observer_only_follows() {
    let mut cluster = Cluster::new(&[Member::voter(1), Member::voter(2), Member::witness(3), Member::observer(4)], 0);
    for _ in 0..5 {
        let leader = cluster.elect();
        assert!(leader <= 2);
        cluster.stop(leader);
        cluster.run_until(|cluster| cluster.leaders() == [3 - leader]);
        cluster.stop(3);
        cluster.run(SECOND * 2);
        assert!(cluster.leaders().is_empty(), "a voter and an observer are no quorum");
        cluster.start(leader);
        cluster.start(3);
    }
}

/// The loser of an election remembers times of the winner's clock from before the winner's restart.
#[test]
fn a_candidate_follows_the_winner_of_its_term_although_the_winners_clock_has_started_again() {
    let mut cluster = Cluster::new(&[Member::voter(1), Member::voter(2), Member::witness(3)], 0);
    let winner = cluster.elect();
    let loser = 3 - winner;
    cluster.run(SECOND * 100);
    cluster.stop(winner);
    cluster.run_until(|cluster| cluster.hosts[&loser].node.role() == Role::Candidate);
    cluster.cut_off(loser);
    cluster.behind.insert(winner, cluster.now - Instant::MIN);
    cluster.start(winner);
    cluster.run_until(|cluster| cluster.leaders() == [winner]);
    assert_eq!(cluster.node(winner).term(), cluster.node(loser).term());
    cluster.heal();
    assert_eq!(cluster.elect(), winner);
}
