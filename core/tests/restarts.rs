//! Restarts with other timeouts, and with states that do not record their promises.

use symphony_raft::{Command, Config, Duration, PROMISE_ASSUMED, Timing, record::Replay};

use crate::common::{Cluster, SECOND, State, TIMEOUT_MAX, TIMEOUT_MIN, VALUE_MAX, ms, voters};

const LONG: Duration = Duration::from_secs(4);
const SLOW: Timing = Timing { election_timeout_min: LONG, election_timeout_max: ms(5000), ..Timing::LOCAL };

/// Returns voters with long timeouts and exclusive leases, and their leader. Their next runs have short timeouts.
fn slow(count: u16) -> (Cluster, u16) {
    let mut cluster = Cluster::new(&voters(count), 0);
    cluster.configure = Config::with_exclusive_leases;
    cluster.timing_of = (1..=count).map(|id| (id, SLOW)).collect();
    (1..=count).for_each(|id| cluster.start(id));
    let (leader, _) = cluster.next_lease(0);
    cluster.run(SECOND);
    cluster.timing_of.clear();
    (cluster, leader)
}

fn others(leader: u16) -> [u16; 2] {
    [leader % 3 + 1, (leader + 1) % 3 + 1]
}

/// Restarts a node from the bytes of its state.
fn restart(cluster: &mut Cluster, id: u16) {
    restart_with(cluster, id, |state| state);
}

/// Restarts a node from the bytes that release 0.2 would have written.
fn upgrade(cluster: &mut Cluster, id: u16) {
    restart_with(cluster, id, |state| state.with_promise(None));
}

fn restart_with(cluster: &mut Cluster, id: u16, change: fn(State) -> State) {
    cluster.stop(id);
    let state = State::decode(change(cluster.states[&id].clone()).encode(&mut [0; State::SIZE_MAX]).unwrap());
    cluster.states.insert(id, state.unwrap());
    cluster.start(id);
}

/// Asserts that the next lease begins soon after `time`, and not before.
#[track_caller]
fn assert_next_lease_after(cluster: &mut Cluster, old: u16, time: Duration) {
    cluster.run(time - SECOND);
    let (_, rest) = cluster.next_lease(old);
    assert!((SECOND..SECOND * 2).contains(&rest), "{rest:?}");
}

#[test]
fn followers_keep_their_promises_with_shorter_timeouts_and_through_several_restarts() {
    for restarts in 1..=3 {
        let (mut cluster, leader) = slow(3);
        cluster.cut_off(leader);
        for _ in 0..restarts {
            cluster.run(ms(2 * TIMEOUT_MAX));
            others(leader).into_iter().for_each(|id| restart(&mut cluster, id));
        }
        assert_next_lease_after(&mut cluster, leader, LONG);
    }
}

#[test]
fn a_follower_keeps_its_promise_although_it_has_given_a_shorter_one_since() {
    let (mut cluster, leader) = slow(3);
    others(leader).into_iter().for_each(|id| restart(&mut cluster, id));
    cluster.run(SECOND);
    cluster.cut_off(leader);
    assert_next_lease_after(&mut cluster, leader, LONG - SECOND);
}

#[test]
fn a_former_leader_waits_for_the_end_of_its_own_lease() {
    for count in [1, 3] {
        let (mut cluster, _) = slow(count);
        (1..=count).for_each(|id| restart(&mut cluster, id));
        assert_next_lease_after(&mut cluster, 0, LONG);
    }
}

#[test]
fn the_long_promise_is_waited_for_only_once_and_costs_one_save() {
    let (mut cluster, leader) = slow(3);
    let [follower, _] = others(leader);
    restart(&mut cluster, follower);
    cluster.run(LONG - SECOND);
    let saves = cluster.hosts[&follower].saves;
    cluster.run(LONG * 2);
    let host = &cluster.hosts[&follower];
    assert_eq!((host.saved.promise(), host.saves), (Some(ms(TIMEOUT_MIN)), saves + 1));
}

#[test]
fn a_node_that_is_alone_does_not_wait_for_a_timeout_with_which_it_never_led() {
    let (mut cluster, _) = Cluster::elected(1);
    cluster.timing_of.insert(1, SLOW);
    restart(&mut cluster, 1);
    cluster.run(SECOND);
    cluster.timing_of.clear();
    restart(&mut cluster, 1);
    assert!(cluster.next_lease(0).1 <= ms(TIMEOUT_MAX));
}

#[test]
fn a_hand_over_does_not_wait_for_earlier_promises() {
    for start_again in [restart, upgrade] {
        let (mut cluster, leader) = slow(3);
        others(leader).into_iter().for_each(|id| start_again(&mut cluster, id));
        cluster.run(SECOND);
        cluster.command(leader, Command::Pause);
        cluster.command(leader, Command::ReleaseLease);
        assert!(cluster.next_lease(leader).1 < ms(TIMEOUT_MIN));
    }
}

#[test]
fn followers_with_states_of_an_earlier_release_assume_a_long_promise_through_several_restarts() {
    let (mut cluster, leader) = slow(3);
    cluster.cut_off(leader);
    others(leader).into_iter().for_each(|id| upgrade(&mut cluster, id));
    cluster.run(SECOND);
    others(leader).into_iter().for_each(|id| restart(&mut cluster, id));
    assert_next_lease_after(&mut cluster, leader, PROMISE_ASSUMED);
}

#[test]
fn a_cluster_that_is_upgraded_as_a_whole_does_not_wait_for_assumed_promises() {
    for count in 1..=5 {
        let (mut cluster, _) = Cluster::elected(count);
        (1..=count).for_each(|id| cluster.stop(id));
        for id in 1..=count {
            cluster.run(SECOND * 2);
            upgrade(&mut cluster, id);
        }
        assert!(cluster.next_lease(0).1 < ms(3 * TIMEOUT_MAX), "{count} nodes");
    }
}

#[test]
fn upgraded_followers_wait_for_a_former_leader_that_knows_its_promise() {
    let (mut cluster, leader) = slow(3);
    restart(&mut cluster, leader);
    others(leader).into_iter().for_each(|id| upgrade(&mut cluster, id));
    assert_next_lease_after(&mut cluster, 0, LONG);
}

#[test]
fn a_state_from_serde_equals_its_original_and_causes_no_wait() {
    let (cluster, _) = Cluster::elected(3);
    let state = &cluster.hosts[&1].saved;
    let copy: State = serde_json::from_str(&serde_json::to_string(state).unwrap()).unwrap();
    assert_eq!((&copy, copy.promise()), (state, Some(Duration::ZERO)));
}

#[test]
fn a_replay_that_begins_during_the_wait_repeats_it() {
    let (mut cluster, leader) = slow(3);
    let [first, second] = others(leader);
    cluster.stop(leader);
    [first, second].into_iter().for_each(|id| upgrade(&mut cluster, id));
    cluster.run(SECOND);
    cluster.node(first).begin_recording();
    cluster.stop(second);
    upgrade(&mut cluster, leader);
    cluster.run(SECOND * 2);
    assert_eq!(cluster.hosts[&first].saved.promise(), Some(ms(TIMEOUT_MIN)));
    let mut replay = Replay::<6, VALUE_MAX>::new(cluster.node(first).recording()).unwrap();
    assert_eq!(replay.find_map(Result::err), None);
}
