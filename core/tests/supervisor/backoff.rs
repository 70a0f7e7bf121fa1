//! The backoff after a failure of the work, and its alarm.

use symphony_raft::{Alarm, Command, Duration, Instant, Member, WorkFailure};

use super::world::{MOMENT, PAIR, TIMEOUT, World};
use crate::common::{SECOND, TICK};

const FAILED: Alarm = Alarm::WorkFailed(WorkFailure::Error);
const DROPPED: Alarm = Alarm::WorkFailed(WorkFailure::Dropped);

#[test]
fn the_backoff_doubles_from_1_to_64_timeouts() {
    let mut world = alone();
    for timeouts in [1, 2, 4, 8, 16, 32, 64, 64] {
        let backoff = world.driver(1).fail();
        assert_eq!(backoff, TIMEOUT * timeouts);
        world.skip(backoff);
    }
}

#[test]
fn the_backoff_starts_over_after_64_timeouts_without_a_failure() {
    for (quiet, timeouts) in [(TIMEOUT * 64, 2), (TIMEOUT * 64 + TICK, 1)] {
        let mut world = alone();
        let backoff = world.driver(1).fail();
        world.skip(backoff + quiet);
        assert_eq!(world.driver(1).fail(), TIMEOUT * timeouts);
    }
}

#[test]
fn the_next_update_is_due_at_the_end_of_the_backoff() {
    let mut world = alone();
    let end = world.now + world.driver(1).fail();
    world.run(Duration::ZERO);
    assert_eq!(world.driver(1).supervisor.next_update(), end);

    world.run(end - world.now);
    assert_eq!(world.driver(1).supervisor.next_update(), Instant::MAX);
}

#[test]
fn work_that_fails_everywhere_costs_one_election_for_each_attempt_at_most() {
    let mut world = World::working(&PAIR);
    let first_term = world.node(1).term().0;
    for id in [1, 2] {
        world.driver(id).work.fails_after = Some(MOMENT);
    }

    // Each node waits for 1, 2, 4, 8 and 16 timeouts, so it makes six attempts.
    world.run(TIMEOUT * 40);
    let elections = world.node(1).term().0 - first_term;
    assert!((6..=12).contains(&elections), "{elections}");
}

#[test]
fn a_failure_is_reported_once() {
    let mut world = alone();
    world.driver(1).fail();
    world.run(TIMEOUT * 2);
    assert_eq!(world.reported(1), [FAILED]);
}

#[test]
fn the_alarm_ends_ten_minutes_after_the_backoff() {
    let mut world = alone();
    let backoff = world.driver(1).fail();
    world.skip(backoff + SECOND * 600 - TICK);
    world.run(Duration::ZERO);
    assert_eq!(world.alarms(1), [FAILED]);

    world.skip(TICK);
    world.driver(1).poll();
    assert_eq!(world.alarms(1), []);
}

#[test]
fn the_alarm_of_a_dropped_call_lasts_while_no_call_is_left() {
    let mut world = alone();
    world.driver(1).drop_call();
    world.skip(SECOND * 3600);
    world.run(Duration::ZERO);
    assert_eq!(world.alarms(1), [DROPPED]);
}

#[test]
fn a_program_that_pauses_and_then_drops_its_call_raises_no_alarm() {
    let mut world = alone();
    world.driver(1).command(Command::Pause);
    world.driver(1).drop_call();
    world.run(TIMEOUT);
    assert_eq!(world.reported(1), []);
}

#[test]
fn a_pause_does_not_hide_an_error() {
    let mut world = alone();
    world.driver(1).command(Command::Pause);
    world.driver(1).fail();
    world.run(TIMEOUT);
    assert_eq!(world.alarms(1), [FAILED]);
}

fn alone() -> World {
    World::working(&[Member::voter(1)])
}
