//! A member that is dead, cut off, or has another key raises an alarm that names it.

use symphony_raft::{Alarm, Command, Duration, Key, KeyRing, Member, NodeId, Timing};

use super::world::{HEARTBEAT, PAIR, TIMEOUT, VOTERS, World};
use crate::common::{KEY_ID, SECOND, TICK, voters};

const LIMIT: Duration = Duration::from_millis(TIMEOUT.as_millis() * 20);

/// Enough to notice that a member is missing, and to raise the alarm.
const LONG: Duration = Duration::from_millis(TIMEOUT.as_millis() * 30);

#[test]
fn the_leader_names_a_dead_member_after_20_timeouts() {
    let mut world = World::working(&PAIR);
    world.stop(3);
    let waited = world.run_until(LIMIT + TIMEOUT + HEARTBEAT, |world| world.alarms(1) == [silent(3)]);
    assert!(waited >= LIMIT, "{waited:?}");
}

#[test]
fn short_timeouts_raise_the_alarm_only_after_30_seconds() {
    let mut world = World::with_timing(&[Member::voter(1), Member::observer(2)], 0, Timing::LOCAL);
    world.stop(2);
    let waited = world.run_until(SECOND * 31, |world| world.alarms(1) == [silent(2)]);
    assert!(waited >= SECOND * 30, "{waited:?}");
}

#[test]
fn a_follower_names_nobody() {
    let mut world = World::working(&PAIR);
    world.stop(3);
    world.run(LONG);
    assert_eq!(world.reported(2), []);
}

#[test]
fn each_of_several_dead_members_is_reported_once() {
    let mut world = World::working(&voters(5));
    world.stop(2);
    world.stop(4);
    world.run(LONG);
    assert_eq!(world.alarms(1), [silent(2), silent(4)]);
    assert_eq!(world.reported(1), [silent(2), silent(4)]);
}

#[test]
fn a_node_without_a_leader_names_the_dead_members_that_have_a_vote() {
    let mut world = World::working(&[&PAIR[..], &[Member::observer(4)]].concat());
    for id in [1, 3, 4] {
        world.stop(id);
    }
    world.run(LONG);
    assert_eq!(world.alarms(2), [silent(1), silent(3)]);
}

#[test]
fn nodes_without_a_leader_do_not_name_each_other() {
    let mut world = World::working(&[&voters(3)[..], &[Member::witness(4), Member::witness(5)]].concat());
    world.driver(1).command(Command::Pause);
    for id in [2, 3, 5] {
        world.stop(id);
    }
    world.run(LONG * 2);
    assert!(!world.reported(1).contains(&silent(4)));
    assert!(!world.reported(4).contains(&silent(1)));
}

#[test]
fn a_member_with_another_key_and_the_leader_name_each_other() {
    let mut world = World::working(&PAIR);
    world.start(2).host.node.set_keys(KeyRing::new(Key::new(KEY_ID, [1; 32])));
    world.run(LONG);
    assert_eq!(world.alarms(1), [silent(2)]);
    assert_eq!(world.alarms(2), [silent(1), silent(3)]);
}

#[test]
fn the_leader_names_a_member_that_it_hears_but_does_not_reach() {
    let mut world = World::working(&PAIR);
    world.cut_one_way(1, 2);
    world.run(LONG);
    assert_eq!(world.alarms(1), [silent(2)]);
}

#[test]
fn a_standby_that_is_cut_from_the_leader_names_only_the_leader() {
    assert_only_the_leader_is_named(World::working(&PAIR), 2);
}

#[test]
fn a_witness_that_is_cut_from_the_leader_names_only_the_leader() {
    assert_only_the_leader_is_named(World::working(&PAIR), 3);
}

#[test]
fn a_paused_voter_that_is_cut_from_the_leader_names_only_the_leader() {
    let mut world = World::working(&PAIR);
    world.driver(2).command(Command::Pause);
    assert_only_the_leader_is_named(world, 2);
}

#[test]
fn a_paused_leader_and_the_witness_name_a_dead_standby() {
    let mut world = World::working(&PAIR);
    world.stop(2);
    world.driver(1).command(Command::Pause);
    world.run(LONG + TIMEOUT * 8);
    for id in [1, 3] {
        assert_eq!(world.alarms(id), [silent(2)], "node {id}");
    }
}

#[test]
fn a_witness_that_is_left_alone_names_both_voters() {
    let mut world = World::working(&PAIR);
    world.stop(1);
    world.stop(2);
    world.run(LONG);
    assert_eq!(world.alarms(3), [silent(1), silent(2)]);
}

#[test]
fn a_dead_witness_is_named_although_the_leadership_keeps_moving() {
    let mut world = World::working(&PAIR);
    world.stop(3);
    for leader in [1, 2, 1] {
        world.run(TIMEOUT * 12);
        world.driver(leader).command(Command::Transfer(None));
    }
    assert_eq!(world.reported(1), [silent(3)]);
}

#[test]
fn a_silence_of_long_ago_does_not_shorten_the_next() {
    let mut world = World::working(&PAIR);
    world.cut_off(3);
    world.run(LONG);
    world.driver(1).command(Command::Transfer(Some(NodeId(2))));
    world.run(TIMEOUT);

    // Node 1 does not hear that the witness is back.
    world.heal();
    world.cut(1, 3);
    world.run(LIMIT * 8);

    world.stop(3);
    world.driver(2).command(Command::Transfer(Some(NodeId(1))));
    let waited = world.run_until(LONG, |world| world.alarms(1) == [silent(3)]);
    assert!(waited >= LIMIT - HEARTBEAT, "{waited:?}");
}

#[test]
fn a_node_that_is_polled_often_does_not_flood_silent_members_with_probes() {
    let mut world = World::working(&PAIR);
    world.stop(1);
    world.stop(2);
    world.run(LONG);

    for _ in 0..20 {
        world.skip(TICK);
        world.driver(3).poll();
    }
    assert!(world.driver(3).host.take_sent().len() <= 2);
}

#[test]
fn a_member_that_has_come_back_under_another_leader_is_not_named_again() {
    let mut world = with_alarm_about_node_3();
    for leader in [1, 2] {
        world.driver(leader).command(Command::Transfer(Some(NodeId(3 - leader))));
        world.run(TIMEOUT);
        world.start(3);
        world.run(TIMEOUT * 2);
    }
    assert_eq!(world.reported(1), [silent(3)]);
}

#[test]
fn step_downs_do_not_put_off_the_alarm_about_a_dead_standby() {
    let mut world = World::working(&PAIR);
    world.stop(2);
    world.driver(1).work.fails_after = Some(TIMEOUT);
    world.run_until(LONG, |world| world.alarms(1).contains(&silent(2)));
}

#[test]
fn datagrams_that_may_be_recordings_do_not_hide_a_member() {
    let mut world = World::working(&VOTERS);
    world.stop(1);
    // Node 3 gets no reply, so it sends nothing but the handshake requests of a run that node 2 does not know.
    world.cut_one_way(2, 3);
    world.start(3);
    world.run(LONG);
    assert_eq!(world.alarms(2), [silent(1), silent(3)]);
}

#[test]
fn restarts_raise_no_alarm() {
    let mut world = World::working(&PAIR);
    for _ in 0..2 {
        world.stop(2);
        world.run(LIMIT - TIMEOUT);
        world.start(2);
        world.run(TIMEOUT);
    }
    assert_eq!(world.reported(1), []);
}

#[test]
fn a_node_that_was_frozen_does_not_blame_the_others() {
    let mut world = World::working(&PAIR);
    world.freeze(1, LONG);
    world.run(TIMEOUT * 2);
    assert_eq!(world.reported(1), []);
}

#[test]
fn a_freeze_of_up_to_half_the_limit_does_not_put_off_the_alarm() {
    for (freeze, has_alarm) in [(TIMEOUT * 10, true), (TIMEOUT * 11, false)] {
        let mut world = World::working(&[Member::voter(1), Member::observer(2)]);
        world.stop(2);
        world.run(TIMEOUT * 12);
        world.driver(1).poll();

        world.skip(freeze);
        world.run(Duration::ZERO);
        assert_eq!(world.alarms(1) == [silent(2)], has_alarm, "{freeze:?}");
    }
}

#[test]
fn the_alarm_ends_when_the_member_answers() {
    let mut world = with_alarm_about_node_3();
    world.start(3);
    world.run_until(TIMEOUT, |world| world.alarms(1).is_empty());
}

#[test]
fn the_alarm_ends_when_the_member_is_removed() {
    let mut world = with_alarm_about_node_3();
    world.change_members(1, None, Some(3)).unwrap();
    assert_eq!(world.alarms(1), []);
}

#[test]
fn a_member_whose_messages_are_ignored_is_not_also_called_silent() {
    let mut world = World::working(&PAIR);
    world.stop(3);
    world.states.remove(&3);
    world.founders = VOTERS.to_vec();
    world.start(3);
    world.run(LONG);
    assert_eq!(world.alarms(1), [Alarm::MembersDiffer { peer: NodeId(3) }]);
}

#[test]
fn a_removed_node_names_nobody() {
    let mut world = World::working(&VOTERS);
    world.change_members(1, None, Some(3)).unwrap();
    world.start(3);
    world.run(LONG);
    assert_eq!(world.alarms(3), [Alarm::Removed]);
}

const fn silent(id: u16) -> Alarm {
    Alarm::MemberSilent { node: NodeId(id) }
}

fn with_alarm_about_node_3() -> World {
    let mut world = World::working(&VOTERS);
    world.stop(3);
    world.run_until(LONG, |world| world.alarms(1) == [silent(3)]);
    world
}

#[track_caller]
fn assert_only_the_leader_is_named(mut world: World, id: u16) {
    world.cut(1, id);
    world.run(LONG);
    assert_eq!(world.reported(id), [silent(1)]);
}
