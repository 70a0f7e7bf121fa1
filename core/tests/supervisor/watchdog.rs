//! A node whose watchdog has expired does not lead, and raises an alarm.

use symphony_raft::{Alarm, Command, Duration, WorkFailure};

use super::world::{HEARTBEAT, MOMENT, PAIR, TIMEOUT, TIMEOUT_MIN, World};
use crate::common::{TICK, ms};

const HUNG: Alarm = Alarm::WorkFailed(WorkFailure::Hung);

/// No multiple of the heartbeat interval, so that only the supervisor can wake the driver in time.
const PATIENCE: Duration = ms(1234);

#[test]
fn a_leader_that_feeds_its_watchdog_works_on() {
    let mut world = World::working(&PAIR);
    for _ in 0..5 {
        world.driver(1).feed_watchdog(PATIENCE);
        world.run(PATIENCE - TICK);
    }
    assert_eq!(world.worker(), Some(1));
}

#[test]
fn hung_work_keeps_the_lease_that_it_had_when_the_watchdog_expired() {
    let mut world = hung();
    let remaining = world.driver(1).remaining().unwrap();
    assert_eq!(world.run_until(TIMEOUT, |world| world.worker().is_none()), remaining);
}

#[test]
fn hung_work_moves_at_the_end_of_its_lease() {
    hung().await_worker(2, TIMEOUT_MIN + MOMENT);
}

#[test]
fn hung_work_moves_past_a_cut_link() {
    let mut world = hung();
    world.cut(1, 2);
    world.await_worker(2, TIMEOUT * 3);
}

#[test]
fn the_alarm_is_raised_at_the_moment_of_the_expiry_on_leader_and_follower() {
    for id in [1, 2] {
        let mut world = World::working(&PAIR);
        world.driver(id).feed_watchdog(PATIENCE);
        assert_eq!(world.run_until(TIMEOUT, |world| world.alarms(id) == [HUNG]), PATIENCE);
    }
}

#[test]
fn the_alarm_ends_when_the_watchdog_is_fed() {
    let mut world = hung();
    world.run(TIMEOUT);
    assert!(world.driver(1).supervisor.is_watchdog_expired());

    world.driver(1).feed_watchdog(PATIENCE);
    world.run(Duration::ZERO);
    assert_eq!(world.alarms(1), []);
}

#[test]
fn each_expiry_is_reported() {
    let mut world = hung();
    world.driver(1).feed_watchdog(PATIENCE);
    world.run(TIMEOUT);
    assert_eq!(world.reported(1), [HUNG, HUNG]);
}

#[test]
fn only_feeding_lets_the_node_lead_again() {
    let mut world = hung();
    world.stop(2);
    world.driver(1).command(Command::Resume);
    world.run(TIMEOUT * 3);
    assert_eq!(world.leader(), None);

    world.driver(1).feed_watchdog(Duration::MAX);
    world.await_worker(1, TIMEOUT * 9);
}

#[test]
fn feeding_does_not_end_a_pause_of_the_program() {
    let mut world = hung();
    world.await_worker(2, TIMEOUT);
    world.driver(1).command(Command::Pause);
    world.driver(1).feed_watchdog(Duration::MAX);
    world.run(HEARTBEAT);

    world.stop(2);
    world.run(TIMEOUT * 4);
    assert_eq!(world.leader(), None);
}

/// Returns a pair whose leader hangs. Its watchdog has just expired.
fn hung() -> World {
    let mut world = World::working(&PAIR);
    world.driver(1).work.hangs = true;
    world.driver(1).work.loads_timer = true;
    world.driver(1).feed_watchdog(PATIENCE);
    world.run(PATIENCE);
    world
}
