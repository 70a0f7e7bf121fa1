//! A node that has not begun the call that it expects leads only if no other can, and raises an alarm.

use symphony_raft::{Alarm, Command, Duration, Member, WorkFailure};

use super::world::{HEARTBEAT, MOMENT, PAIR, TIMEOUT, VOTERS, World};
use crate::common::TICK;

const NOT_BEGUN: Alarm = Alarm::WorkFailed(WorkFailure::NotBegun);

#[test]
fn the_node_that_has_begun_its_call_is_elected() {
    for ready in 1..=3 {
        let mut world = expecting(&VOTERS);
        world.driver(ready).begin_call();
        world.run_until(TIMEOUT * 3, |world| world.leader().is_some());
        assert_eq!(world.leader(), Some(ready));
    }
}

#[test]
fn failed_work_skips_a_node_that_has_not_begun() {
    let mut world = World::working(&VOTERS);
    world.start(2).expect_call();
    world.run(TIMEOUT * 2);

    world.driver(1).fail();
    world.await_worker(3, MOMENT);
}

#[test]
fn a_preferred_node_gets_the_work_only_when_it_has_begun() {
    let mut world = expecting(&[Member::voter(1).with_priority(1), Member::voter(2), Member::witness(3)]);
    world.driver(2).begin_call();
    world.run(TIMEOUT * 15);
    assert_eq!(world.worker(), Some(2));

    world.driver(1).begin_call();
    world.await_worker(1, TIMEOUT);
}

#[test]
fn one_leader_stays_while_no_node_has_begun() {
    let mut world = expecting(&VOTERS);
    world.run_until(TIMEOUT * 5, |world| world.leader().is_some());
    let term = world.node(1).term();

    world.run(TIMEOUT * 10);
    assert!(world.leader().is_some());
    assert_eq!(world.node(1).term(), term);
}

#[test]
fn a_leader_that_has_not_begun_steps_down_for_a_standby_behind_a_cut_link() {
    let mut world = expecting(&PAIR);
    world.elect(1);
    world.cut(1, 2);
    world.driver(2).begin_call();
    world.await_worker(2, TIMEOUT * 3);
}

#[test]
fn a_program_that_expects_no_call_leads_on_without_an_alarm() {
    let mut world = World::new(&PAIR, 0);
    world.driver(2).begin_call();
    world.elect(1);

    world.run(TIMEOUT * 21);
    assert_eq!(world.leader(), Some(1));
    assert_eq!(world.reported(1), []);
}

#[test]
fn a_plain_call_ends_the_wait() {
    let mut world = expecting(&[Member::voter(1)]);
    world.run(MOMENT);
    assert!(world.driver(1).supervisor.awaits_call());
    assert!(world.driver(1).supervisor.is_resting());

    world.driver(1).supervisor.plain_call_began();
    world.run(Duration::ZERO);
    assert!(!world.driver(1).supervisor.awaits_call());
    assert!(!world.driver(1).supervisor.is_resting());
}

#[test]
fn a_call_that_is_20_timeouts_late_raises_an_alarm() {
    let mut world = expecting(&[Member::voter(1)]);
    world.run(TIMEOUT * 20 - TICK);
    assert_eq!(world.alarms(1), []);

    world.run(HEARTBEAT);
    assert_eq!(world.alarms(1), [NOT_BEGUN]);
}

#[test]
fn the_alarm_ends_when_the_call_begins() {
    let mut world = expecting(&[Member::voter(1)]);
    world.run_until(TIMEOUT * 21, |world| world.alarms(1) == [NOT_BEGUN]);

    world.driver(1).begin_call();
    world.run(Duration::ZERO);
    assert_eq!(world.alarms(1), []);
}

#[test]
fn only_a_voter_that_is_not_paused_must_begin() {
    let mut world = expecting(&PAIR);
    world.driver(2).command(Command::Pause);
    world.run(TIMEOUT * 21);
    assert_eq!([1, 2, 3].map(|id| world.reported(id).len()), [1, 0, 0]);
}

fn expecting(members: &[Member]) -> World {
    let mut world = World::new(members, 0);
    for member in members {
        world.driver(member.id.0).expect_call();
    }
    world
}
