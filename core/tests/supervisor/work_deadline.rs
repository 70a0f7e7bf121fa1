//! A time that a driver has told the work holds, unless the work ends in order.

use symphony_raft::{Command, Duration, Instant, supervisor::WorkDeadline};

use super::{
    driver::Driver,
    world::{MOMENT, PAIR, TIMEOUT, TIMEOUT_MIN, World},
};
use crate::common::{START, TICK, ms};

#[test]
fn the_successor_of_failed_work_starts_when_the_work_deadline_is_over() {
    assert_successor_waits_for_the_timer(|driver| {
        driver.fail();
    });
}

#[test]
fn the_successor_of_dropped_work_starts_when_the_work_deadline_is_over() {
    assert_successor_waits_for_the_timer(Driver::drop_call);
}

#[test]
fn failed_work_that_never_asked_for_the_time_moves_at_once() {
    let mut world = World::working(&PAIR);
    world.driver(1).fail();
    world.await_worker(2, MOMENT);
}

#[test]
fn work_that_ends_in_order_moves_at_once() {
    let mut world = with_loaded_timer();
    world.driver(1).command(Command::Pause);
    world.await_worker(2, MOMENT);
}

#[test]
fn a_step_down_waits_for_the_work_deadline() {
    let mut world = with_loaded_timer();
    world.cut(1, 2);
    world.run(TIMEOUT);

    world.driver(1).fail();
    let timer_until = world.driver(1).timer_until;
    world.run_until(TIMEOUT, |world| world.leader().is_none());
    assert_eq!(world.now, timer_until);
}

#[test]
fn the_program_sees_no_renewal_while_the_release_waits() {
    let mut world = with_loaded_timer();
    world.driver(1).fail();
    let timer_until = world.driver(1).timer_until;

    world.run(timer_until - world.now - TICK);
    assert_eq!(world.driver(1).remaining(), Some(TICK));
}

#[test]
fn the_program_sees_no_lease_after_the_work_deadline_even_if_the_driver_is_late() {
    let mut world = with_loaded_timer();
    world.driver(1).fail();
    let timer_until = world.driver(1).timer_until;
    world.run(timer_until - world.now - TICK);

    world.skip(TICK);
    assert_eq!(world.driver(1).remaining(), None);
}

#[test]
fn a_release_at_the_work_deadline_does_not_wait_for_the_next_update() {
    let mut world = World::working(&PAIR);
    let mut deadline = runs(1);
    deadline.extend_to(world.now);

    let driver = world.driver(1);
    driver.supervisor.release_lease(&mut driver.host.node, driver.host.now, deadline).unwrap();
    assert_eq!(world.node(1).held_lease(world.now), None);
}

#[test]
fn the_next_lease_is_renewed_again() {
    let mut world = with_loaded_timer();
    world.driver(1).fail();
    world.run(TIMEOUT * 2);

    world.driver(2).command(Command::Pause);
    world.await_worker(1, MOMENT);
    world.run(TIMEOUT);
    assert!(world.driver(1).remaining() > Some(TIMEOUT_MIN - ms(600)));
}

#[test]
fn the_longest_work_deadline_holds() {
    let mut deadline = runs(1);
    deadline.extend_to(LATER);
    deadline.extend_to(SOON);
    deadline.run_ended(NOW, false);
    assert_eq!(release_time(deadline), LATER);
}

#[test]
fn a_run_that_ends_in_order_does_not_give_up_the_time_of_one_that_goes_on() {
    let mut deadline = runs(2);
    deadline.extend_to(LATER);
    deadline.run_ended(NOW, true);
    assert_eq!(release_time(deadline), LATER);
}

#[test]
fn a_run_that_ends_in_order_does_not_give_up_the_time_of_one_that_has_failed() {
    let mut deadline = runs(2);
    deadline.extend_to(LATER);
    deadline.run_ended(NOW, false);
    deadline.run_ended(NOW, true);
    assert_eq!(release_time(deadline), LATER);
}

#[test]
fn the_work_deadline_ends_when_all_runs_have_ended_in_order() {
    let mut deadline = runs(2);
    deadline.extend_to(LATER);
    deadline.run_ended(NOW, true);
    deadline.run_ended(NOW, true);
    assert_eq!(release_time(deadline), NOW);
}

#[test]
fn a_failure_whose_time_is_over_does_not_delay_a_later_run() {
    let mut deadline = runs(1);
    deadline.extend_to(NOW);
    deadline.run_ended(START, false);

    deadline.run_began();
    deadline.extend_to(LATER);
    deadline.run_ended(NOW, true);
    assert_eq!(release_time(deadline), NOW);
}

/// When [`release_time`] asks for the release. The first election after [`START`] is over by then.
const NOW: Instant = Instant::from_secs(1010);
const SOON: Instant = Instant::from_secs(1011);
const LATER: Instant = Instant::from_secs(1012);

fn runs(count: u32) -> WorkDeadline {
    let mut deadline = WorkDeadline::default();
    for _ in 0..count {
        deadline.run_began();
    }
    deadline
}

/// Asks a leader at [`NOW`] to release its lease, and returns when it does.
fn release_time(deadline: WorkDeadline) -> Instant {
    let mut world = World::working(&PAIR);
    world.run(NOW - world.now);

    let driver = world.driver(1);
    driver.work.hangs = true;
    driver.command(Command::Pause);
    driver.supervisor.release_lease(&mut driver.host.node, NOW, deadline).unwrap();

    world.run_until(TIMEOUT, |world| world.node(1).held_lease(world.now).is_none());
    world.now
}

fn with_loaded_timer() -> World {
    let mut world = World::working(&PAIR);
    world.driver(1).work.loads_timer = true;
    world.run(Duration::ZERO);
    world
}

#[track_caller]
fn assert_successor_waits_for_the_timer(end_work: fn(&mut Driver)) {
    let mut world = with_loaded_timer();
    end_work(world.driver(1));
    let rest = world.driver(1).timer_until - world.now;
    assert!(rest > MOMENT * 5);

    let waited = world.await_worker(2, rest + MOMENT);
    assert!(waited >= rest, "{waited:?}");
}
