//! Nodes that join, that were removed, or that come back after a recovery.

use symphony_raft::{Alarm, Config, DocumentVersion, Incarnation, KnownPeer, Member, NodeId, Term, Timing};

use crate::common::{CLUSTER, Cluster, Host, SECOND, State, keys, ms, remove, set, value};

/// Returns a cluster of three after the recovery of node 3. The others are stopped.
fn recovered() -> Cluster {
    let (mut cluster, _) = Cluster::elected(3);
    (1..=3).for_each(|id| cluster.stop(id));
    cluster.states.get_mut(&3).unwrap().recover(b"").unwrap();
    cluster.start(3);
    cluster.elect();
    cluster
}

#[test]
fn a_joiner_whose_only_known_member_is_down_follows_the_leader() {
    let (mut cluster, leader) = Cluster::elected(3);
    cluster.stop(leader % 3 + 1);
    cluster.join(4, Member::voter(leader % 3 + 1));
    cluster.change(leader, set(Member::voter(4)));
    cluster.run_until(|cluster| cluster.voters_of(4).len() == 4);
}

#[test]
fn a_joiner_that_expects_an_origin_does_not_revive_the_old_cluster() {
    let mut cluster = recovered();
    let origin = cluster.node(3).document().origin();
    cluster.stop(3);
    // The old member has never met node 2, so it would accept the newcomer under that id.
    let never_met = [2, 3].map(|id| KnownPeer { id: NodeId(id), incarnation: Incarnation::default() });
    cluster.states.insert(1, cluster.states[&1].clone().with_peers(never_met));
    cluster.start(1);
    let config = Config::join(CLUSTER, NodeId(2), &[1, 3].map(Member::voter), Timing::LOCAL, keys(), 9).unwrap();
    cluster.hosts.insert(2, Host::new(config.expecting_origin(origin), State::with_value([22; 8]), cluster.now));
    cluster.run(SECOND * 5);
    assert_eq!((cluster.leaders(), cluster.node(2).document().version()), (vec![], DocumentVersion::default()));
    assert!(cluster.node(2).alarms().eq([Alarm::MembersDiffer { peer: NodeId(1) }]));

    cluster.start(3);
    cluster.run_until(|cluster| cluster.leaders() == [3]);
    cluster.change(3, set(Member::voter(2)));
    cluster.run_until(|cluster| cluster.voters_of(2) == [2, 3]);
}

#[test]
fn an_old_member_raises_an_alarm_while_it_runs() {
    let mut cluster = recovered();
    cluster.start(1);
    cluster.run(SECOND * 20);
    assert_eq!(cluster.hosts.get_mut(&3).unwrap().take_alarms(), [Alarm::OtherCluster { node: NodeId(1) }]);
    assert_eq!(cluster.node(3).alarms().count(), 1);
    cluster.stop(1);
    cluster.run_until(|cluster| cluster.hosts[&3].node.alarms().count() == 0);
}

#[test]
fn a_second_recovery_continues_above_the_given_term() {
    let mut cluster = recovered();
    let first = cluster.node(3).term();
    cluster.stop(3);
    cluster.states.get_mut(&2).unwrap().recover_above(b"", first).unwrap();
    cluster.start(2);
    cluster.elect();
    assert_eq!(cluster.node(2).term(), Term(first.0 + 1));
}

#[test]
fn a_leader_that_dies_during_a_removal_does_not_block_the_survivors() {
    let (mut cluster, leader) = Cluster::elected(3);
    cluster.change(leader, value(b""));
    cluster.run(SECOND);
    let (removed, other) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    cluster.cut(leader, other);
    cluster.propose(leader, remove(removed)).unwrap();
    cluster.run(ms(100));
    cluster.stop(leader);
    cluster.next_lease(leader);
}

#[test]
fn a_removed_node_raises_an_alarm_until_it_is_added_again() {
    let (mut cluster, leader) = Cluster::elected(3);
    let removed = leader % 3 + 1;
    cluster.change(leader, remove(removed));
    cluster.run_until(|cluster| cluster.hosts[&removed].node.alarms().eq([Alarm::Removed]));
    cluster.change(leader, set(Member::voter(removed)));
    cluster.run_until(|cluster| cluster.hosts[&removed].node.alarms().count() == 0);
}
