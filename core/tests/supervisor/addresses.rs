//! A member that sends from another address, and does not answer, raises an alarm.

use symphony_raft::{Alarm, Duration, NodeId};

use super::world::{HEARTBEAT, PAIR, TIMEOUT, VOTERS, World};

#[test]
fn the_leader_names_a_member_that_has_sent_from_elsewhere_for_four_timeouts() {
    let mut world = World::working(&PAIR);
    move_away(&mut world, 2);
    let waited = world.run_until(TIMEOUT * 10, |world| world.alarms(1) == [moved(2)]);
    assert!(waited >= TIMEOUT * 4, "{waited:?}");
}

#[test]
fn a_member_that_has_moved_is_not_also_called_silent() {
    let mut world = World::working(&PAIR);
    move_away(&mut world, 2);
    world.run(TIMEOUT * 30);
    assert_eq!(world.reported(1), [moved(2)]);
}

#[test]
fn a_follower_does_not_name_a_member_that_has_moved() {
    let mut world = World::working(&PAIR);
    move_away(&mut world, 2);
    world.run(TIMEOUT * 12);
    assert_eq!(world.reported(3), []);
}

#[test]
fn a_node_without_a_leader_names_a_member_that_has_moved() {
    let mut world = World::working(&VOTERS);
    world.stop(1);
    move_away(&mut world, 2);
    world.run_until(TIMEOUT * 12, |world| world.alarms(3) == [moved(2)]);
}

#[test]
fn address_translation_raises_no_alarm() {
    let mut world = World::working(&PAIR);
    world.elsewhere = vec![1, 2, 3];
    world.run(TIMEOUT * 8);
    assert_eq!([1, 2, 3].map(|id| world.reported(id).len()), [0; 3]);
}

#[test]
fn the_alarm_ends_when_the_member_answers_from_its_new_address() {
    let mut world = with_alarm_about_node_2();
    world.heal();
    world.run_until(HEARTBEAT * 4, |world| world.alarms(1).is_empty());
}

#[test]
fn the_alarm_ends_when_the_member_sends_from_its_configured_address() {
    let mut world = with_alarm_about_node_2();
    world.elsewhere.clear();
    world.run_until(TIMEOUT * 8, |world| world.alarms(1).is_empty());
}

#[test]
fn a_member_that_has_moved_and_dies_is_called_silent_after_20_timeouts() {
    let mut world = with_alarm_about_node_2();
    world.stop(2);
    world.run(TIMEOUT * 20);
    assert_eq!(world.alarms(1), [moved(2)]);

    world.driver(1).poll();
    assert_eq!(world.alarms(1), [Alarm::MemberSilent { node: NodeId(2) }]);
}

#[test]
fn a_node_that_knows_of_its_move_names_only_itself() {
    let mut world = World::working(&PAIR);
    move_away(&mut world, 2);
    world.driver(2).supervisor.set_moved(true);
    world.run(TIMEOUT * 30);
    assert_eq!(world.reported(2), [moved(2)]);
}

#[test]
fn the_alarm_about_the_own_address_ends_when_the_node_is_back() {
    let mut world = World::working(&PAIR);
    for has_moved in [true, false] {
        world.driver(2).supervisor.set_moved(has_moved);
        world.run(Duration::ZERO);
        assert_eq!(world.alarms(2) == [moved(2)], has_moved);
    }
}

const fn moved(id: u16) -> Alarm {
    Alarm::AddressChanged { node: NodeId(id) }
}

/// Restarts one of three nodes at an address that the others do not know.
fn move_away(world: &mut World, id: u16) {
    world.elsewhere.push(id);
    for other in 1..=3 {
        world.cut_one_way(other, id);
    }
    world.start(id);
}

fn with_alarm_about_node_2() -> World {
    let mut world = World::working(&PAIR);
    move_away(&mut world, 2);
    world.run_until(TIMEOUT * 10, |world| world.alarms(1) == [moved(2)]);
    world
}
