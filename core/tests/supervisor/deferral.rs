//! A preferred node whose work has failed leaves it to a healthy leader for longer than it took to fail.

use symphony_raft::{Alarm, Command, Duration, Member, Timing, WorkFailure};

use super::{
    driver::Driver,
    world::{HEARTBEAT, MOMENT, PAIR, TIMEOUT, TIMEOUT_MIN, World},
};
use crate::common::SECOND;

/// Node 1 is preferred.
const PREFERRED: [Member; 3] = [Member::voter(1).with_priority(1), Member::voter(2), Member::witness(3)];

/// How long the work takes to fail: it waits for a timeout, for example.
const ATTEMPT: Duration = Duration::from_secs(35);

#[test]
fn a_preferred_node_takes_the_work_back_after_twice_the_time_of_its_attempt() {
    let mut world = deferring(&PREFERRED);
    let waited = world.await_worker(1, ATTEMPT * 2 + TIMEOUT);
    assert!(waited >= ATTEMPT * 2 - MOMENT, "{waited:?}");
}

#[test]
fn the_deferral_doubles_up_to_32_times_the_attempt() {
    let mut world = with_long_timeouts();
    for factor in [2, 4, 8, 16, 32, 32] {
        assert_eq!(attempts_waited(&mut world, SECOND * 600), factor);
    }
}

#[test]
fn work_that_has_run_for_over_half_an_hour_comes_back_without_a_deferral() {
    assert_eq!(attempts_waited(&mut with_long_timeouts(), SECOND * 1800), 2);
    assert_eq!(attempts_waited(&mut with_long_timeouts(), SECOND * 1801), 0);
}

#[test]
fn the_deferral_starts_over_after_half_an_hour_of_work() {
    let mut world = with_long_timeouts();
    for (seconds, factor) in [(600, 2), (600, 4), (1801, 0), (600, 2)] {
        assert_eq!(attempts_waited(&mut world, SECOND * seconds), factor);
    }
}

#[test]
fn a_preferred_node_whose_work_has_hung_defers_too() {
    let mut world = World::working(&PREFERRED);
    world.driver(1).work.hangs = true;
    world.driver(1).feed_watchdog(ATTEMPT);
    world.await_worker(2, ATTEMPT + TIMEOUT);

    world.driver(1).feed_watchdog(Duration::MAX);
    let waited = world.await_worker(1, ATTEMPT * 3);
    assert!(waited > ATTEMPT * 2 - TIMEOUT, "{waited:?}");
}

#[test]
fn a_deferring_node_takes_the_work_when_the_leader_dies() {
    let mut world = deferring(&PREFERRED);
    world.run(TIMEOUT * 2);
    world.stop(2);
    world.await_worker(1, TIMEOUT * 3);
}

#[test]
fn a_deferring_node_keeps_the_work_that_it_had_to_take() {
    let mut world = deferring(&PREFERRED);
    world.stop(2);
    world.await_worker(1, TIMEOUT * 4);

    world.start(2).begin_call();
    world.run(TIMEOUT * 3);
    assert_eq!(world.worker(), Some(1));
}

#[test]
fn a_deferring_node_takes_the_work_when_it_fails_on_the_leader() {
    assert_deferring_node_is_elected_next(|driver| {
        driver.fail();
    });
}

#[test]
fn a_deferring_node_takes_the_work_when_the_leader_drops_its_call() {
    assert_deferring_node_is_elected_next(Driver::drop_call);
}

#[test]
fn the_leader_works_again_if_the_preferred_node_does_not_campaign() {
    let mut world = deferring(&PREFERRED);
    world.driver(1).command(Command::Pause);
    world.run(TIMEOUT);

    world.driver(2).fail();
    world.await_worker(2, TIMEOUT * 6);
}

#[test]
fn a_deferring_node_lets_a_healthy_voter_succeed_a_dead_leader() {
    let mut world = deferring(&[PREFERRED[0], Member::voter(2), Member::voter(3)]);
    world.run(TIMEOUT * 2);
    world.stop(2);
    world.await_worker(3, TIMEOUT);
}

#[test]
fn a_node_without_a_higher_priority_than_the_leader_can_take_over_after_its_backoff() {
    let mut world = deferring(&PAIR);
    world.run(TIMEOUT + HEARTBEAT * 2);
    world.driver(2).fail();
    world.await_worker(1, MOMENT);
}

#[test]
fn a_preferred_follower_that_drops_and_repeats_its_call_does_not_defer() {
    let mut world = World::new(&PREFERRED, 0);
    world.elect(2);
    world.driver(1).begin_call();
    world.driver(1).drop_call();
    world.driver(1).begin_call();

    world.run(TIMEOUT);
    assert!(!world.driver(1).supervisor.is_resting());
}

#[test]
fn a_new_leader_without_a_call_waits_for_answers_before_it_steps_down() {
    let mut world = World::new(&PREFERRED, 0);
    world.driver(1).command(Command::Pause);
    world.driver(2).expect_call();
    world.run_until(TIMEOUT * 5, |world| world.leader() == Some(2));

    let led = world.run_until(TIMEOUT, |world| world.leader().is_none());
    assert!(led >= TIMEOUT_MIN, "{led:?}");
}

#[test]
fn the_alarm_lasts_as_long_as_the_deferral() {
    let mut world = with_long_timeouts();
    world.run(SECOND * 900);
    world.driver(1).fail();
    world.run(SECOND * 1700);
    assert_eq!(world.alarms(1), [Alarm::WorkFailed(WorkFailure::Error)]);

    world.run(SECOND * 200);
    assert_eq!(world.alarms(1), []);
}

#[test]
fn resume_ends_the_deferral() {
    let mut world = deferring(&PREFERRED);
    world.driver(1).command(Command::Resume);
    world.await_worker(1, TIMEOUT * 11);
}

#[test]
fn the_deferral_ends_when_the_work_has_failed_on_all_other_voters() {
    let mut world = deferring(&[PREFERRED[0], Member::voter(2), Member::voter(3)]);
    for (failing, next) in [(2, 3), (3, 2)] {
        world.run(TIMEOUT * 2);
        assert!(world.driver(1).supervisor.is_resting());
        world.driver(failing).fail();
        world.await_worker(next, MOMENT);
    }

    world.run(HEARTBEAT);
    assert!(!world.driver(1).supervisor.is_resting());
}

/// Returns members whose work has just moved to node 2, after an [`ATTEMPT`] of node 1.
fn deferring(members: &[Member]) -> World {
    let mut world = World::working(members);
    world.run(ATTEMPT);
    world.driver(1).fail();
    world.await_worker(2, MOMENT);
    world
}

/// Returns members whose hours take few datagrams. Node 1 has just begun to work.
fn with_long_timeouts() -> World {
    let timing = Timing {
        heartbeat_interval: SECOND * 10,
        election_timeout_min: SECOND * 20,
        election_timeout_max: SECOND * 30,
        ..Timing::LOCAL
    };
    let mut world = World::with_timing(&PREFERRED, 0, timing);
    world.driver(2).begin_call();
    world.driver(2).command(Command::SetReluctant(true));
    world.driver(1).begin_call();
    world.await_worker(1, SECOND * 600);
    world.driver(2).command(Command::SetReluctant(false));
    world
}

/// Lets node 1 fail when it has led for `attempt`. Returns for how many such attempts it then leaves the work to node 2.
fn attempts_waited(world: &mut World, attempt: Duration) -> u64 {
    world.run(attempt - MOMENT);
    world.driver(1).fail();
    world.await_worker(2, MOMENT);

    let rest = world.driver(1).supervisor.next_update() - world.now;
    world.skip(rest);
    world.driver(2).command(Command::Pause);
    world.await_worker(1, SECOND * 600);
    world.driver(2).command(Command::Resume);
    (rest + SECOND * 10).as_millis() / attempt.as_millis()
}

/// Both voters are reluctant in this election, so it is checked with several random timeouts.
#[track_caller]
fn assert_deferring_node_is_elected_next(end_work: fn(&mut Driver)) {
    for seed in 0..12 {
        let mut world = World::new(&PREFERRED, seed).with_node_1_at_work();
        world.run(TIMEOUT * 3);
        world.driver(1).fail();
        world.run(TIMEOUT + MOMENT);

        end_work(world.driver(2));
        world.run_until(HEARTBEAT, |world| world.leader().is_none());
        world.run_until(TIMEOUT * 3, |world| world.leader().is_some());
        assert_eq!(world.leader(), Some(1), "seed {seed}");
    }
}
