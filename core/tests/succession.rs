//! The order in which followers campaign when their leader falls silent, and reluctant nodes.

use symphony_raft::{Body, Command, Duration, Member, NodeId, Role, Verdict};

use crate::common::{
    Cluster, HEARTBEAT, SECOND, TIMEOUT_MAX, TIMEOUT_MIN, ms,
    solo::{PEER_TIME, Solo, to_all},
    voters,
};

/// Pre-vote, vote and heartbeat, with a millisecond each way.
const ELECTION: u64 = 6;

/// Returns a cluster that the voter with the highest id leads, just after a heartbeat has arrived.
fn led_by_last(count: u16, save_time: Duration) -> Cluster {
    let (mut cluster, first) = Cluster::elected(count);
    cluster.run(SECOND);
    cluster.hosts.values_mut().for_each(|host| host.save_time = save_time);
    // Twice, so that every node has saved a vote.
    for (from, to) in [(first, first % count + 1), (first % count + 1, count)] {
        if from != to {
            cluster.command(from, Command::Transfer(Some(NodeId(to))));
            cluster.run(SECOND * 2);
        }
    }
    assert_eq!(cluster.lease_holders(), [count]);
    let accepted = cluster.node(1).stats().datagrams_accepted;
    cluster.run_until(|cluster| cluster.hosts[&1].node.stats().datagrams_accepted > accepted);
    cluster
}

#[test]
fn a_follower_waits_one_heartbeat_longer_for_each_voter_that_ranks_higher() {
    let [two, three] = [2, 3].map(Member::voter);
    let (own, high) = (Member::voter(1), |id| Member::voter(id).with_priority(1));
    for (members, rank) in [
        (vec![own, two, three], 0),
        (vec![own, high(2), three], 0),
        (vec![own, two, high(3)], 1),
        (vec![high(1), two, high(3)], 0),
        (vec![own, two, Member::witness(3).with_priority(1), Member::observer(4).with_priority(1)], 0),
        (vec![own, two, three, Member::voter(0), high(4)], 2),
        (vec![own, two, high(3), high(4), high(5), high(6), high(7)], (TIMEOUT_MAX - TIMEOUT_MIN) / HEARTBEAT),
    ] {
        let mut solo = Solo::new(&members);
        solo.hear(2, 4);
        assert_eq!(solo.idle(), ms(TIMEOUT_MIN + rank * HEARTBEAT), "{members:?}");
    }
}

#[test]
fn the_first_successor_that_can_lead_takes_over_in_its_turn() {
    let faults: [fn(&mut Cluster); 3] =
        [|_| {}, |cluster| cluster.stop(1), |cluster| cluster.command(1, Command::Pause)];
    for (fault, successor) in faults.into_iter().zip([1, 2, 2]) {
        let mut cluster = led_by_last(5, Duration::ZERO);
        fault(&mut cluster);
        cluster.stop(5);
        let turn = TIMEOUT_MIN + u64::from(successor - 1) * HEARTBEAT;
        assert_eq!(cluster.next_lease(5), (successor, ms(turn + ELECTION)));
    }
}

#[test]
fn slow_storage_does_not_split_the_votes() {
    let mut cluster = led_by_last(5, ms(3 * HEARTBEAT - 30));
    let term = cluster.node(1).term().0;
    cluster.stop(5);
    assert_eq!((cluster.next_lease(5).0, cluster.node(1).term().0), (1, term + 1));
}

#[test]
fn a_successor_that_has_missed_the_last_heartbeat_gives_way_to_the_first() {
    let mut cluster = led_by_last(3, Duration::ZERO);
    cluster.cut(3, 2);
    cluster.run(ms(HEARTBEAT));
    cluster.stop(3);
    assert_eq!(cluster.next_lease(3), (1, ms(TIMEOUT_MIN + ELECTION)));
}

#[test]
fn a_voter_that_heard_the_leader_later_is_asked_again_when_its_promise_ends() {
    let mut solo = Solo::voters(3);
    solo.hear(3, 4);
    solo.start_pre_vote();
    let (round, verdict) = (solo.now, Verdict::LeaderHeard { ago: ms(TIMEOUT_MIN - 3) });
    solo.receive(2, 4, Body::RequestPreVoteReply { round, verdict, sent: PEER_TIME });
    assert_eq!(to_all(&solo.wait(3)).1.body, Body::RequestPreVote { round });

    // A voter with a longer timeout is not asked without a pause.
    let verdict = Verdict::LeaderHeard { ago: ms(TIMEOUT_MIN) };
    solo.receive(2, 4, Body::RequestPreVoteReply { round, verdict, sent: PEER_TIME });
    assert_eq!(solo.idle(), ms(HEARTBEAT));
}

#[test]
fn a_reluctant_leader_hands_over_only_to_a_node_that_is_not_reluctant() {
    let mut cluster = led_by_last(3, Duration::ZERO);
    (1..=2).for_each(|id| cluster.command(id, Command::SetReluctant(true)));
    cluster.run(SECOND);
    cluster.command(3, Command::SetReluctant(true));
    cluster.run(SECOND);
    assert_eq!(cluster.lease_holders(), [3]);
    cluster.command(2, Command::SetReluctant(false));
    let (successor, time) = cluster.next_lease(3);
    assert!(successor == 2 && time < ms(3 * HEARTBEAT), "node {successor} after {time:?}");
}

#[test]
fn a_reluctant_node_campaigns_only_if_no_other_does() {
    for (reluctant, successors) in [(&[1][..], &[2][..]), (&[1, 2], &[1, 2])] {
        let mut cluster = led_by_last(3, Duration::ZERO);
        for id in reluctant {
            cluster.command(*id, Command::SetReluctant(true));
        }
        cluster.stop(3);
        cluster.run_until(|cluster| !cluster.leaders().is_empty());
        assert!(successors.contains(&cluster.leaders()[0]));
    }
}

#[test]
fn a_reluctant_node_that_is_the_only_voter_does_not_wait() {
    let mut solo = Solo::new(&voters(1));
    solo.election.handle_command(solo.now, Command::SetReluctant(true)).unwrap();
    solo.wait_idle();
    assert_eq!(solo.role(), Role::Leader);
}
