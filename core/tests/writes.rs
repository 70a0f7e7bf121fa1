//! Writes of the shared value delay neither a hand-over nor a promotion.

use symphony_raft::{Command, Duration, Member, MemberKind};

use crate::common::{Cluster, HEARTBEAT, SECOND, ms, set, value};

/// Writes as often as the leader accepts it, until `done`.
#[track_caller]
fn write_until(cluster: &mut Cluster, leader: u16, done: impl Fn(&Cluster) -> bool) {
    for count in 0..10_000_u16 {
        if done(cluster) {
            return;
        }
        let _ = cluster.propose(leader, value(&count.to_le_bytes()));
        cluster.run(ms(1));
    }
    panic!("not within ten seconds");
}

fn with_leader() -> (Cluster, u16) {
    let (mut cluster, leader) = Cluster::elected(3);
    cluster.change(leader, value(b"first"));
    cluster.run(SECOND);
    (cluster, leader)
}

#[test]
fn a_write_before_a_hand_over_costs_one_round_trip_and_reaches_the_successor() {
    for command in [Command::Pause, Command::Transfer(None)] {
        let (mut cluster, leader) = with_leader();
        cluster.propose(leader, value(b"last")).unwrap();
        cluster.command(leader, command);
        let (successor, time) = cluster.next_lease(leader);
        assert_eq!((cluster.node(successor).document().value(), time), (&b"last"[..], ms(2 + 5)));
    }
}

#[test]
fn a_joiner_that_is_slower_than_the_writes_gets_its_vote() {
    for save_time in [20, 400] {
        let (mut cluster, leader) = with_leader();
        cluster.save_time = ms(save_time);
        cluster.join(4, Member::voter(leader));
        cluster.change(leader, set(Member::voter(4)));
        write_until(&mut cluster, leader, |cluster| cluster.voters_of(leader).len() == 4);
    }
}

#[test]
fn a_joiner_that_has_stopped_answering_gets_no_vote() {
    let (mut cluster, leader) = with_leader();
    cluster.join(4, Member::voter(leader));
    cluster.change(leader, set(Member::observer(4)));
    cluster.run(SECOND);
    // The change is committed just before the joiner's last promise ends.
    cluster.hosts.values_mut().for_each(|host| host.save_time = ms(2 * HEARTBEAT + 10));
    cluster.hosts.get_mut(&4).unwrap().save_time = Duration::ZERO;
    let accepted = cluster.node(4).stats().datagrams_accepted;
    cluster.run_until(|cluster| cluster.hosts[&4].node.stats().datagrams_accepted > accepted);
    cluster.propose(leader, set(Member::voter(4))).unwrap();
    cluster.run(ms(5));
    cluster.stop(4);
    cluster.run(SECOND * 3);
    assert_eq!(cluster.node_kind(leader, 4), Some(MemberKind::JoiningVoter));
}
