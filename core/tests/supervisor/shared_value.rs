//! A leader writes the shared value, and confirms the one that it has inherited.

use std::ops::ControlFlow;

use symphony_raft::{
    ChangeError, Command, Duration, ValueError,
    supervisor::{ConfirmTask, Progress, WriteTask},
};

use super::world::{HEARTBEAT, MOMENT, PAIR, TIMEOUT, TIMEOUT_MIN, World};
use crate::common::VALUE_MAX;

const DONE: Progress<ValueError> = Ok(ControlFlow::Break(()));
const WAITS: Progress<ValueError> = Ok(ControlFlow::Continue(HEARTBEAT));

#[test]
fn the_successor_has_a_value_whose_write_has_returned() {
    let mut world = World::working(&PAIR);
    world.cut(1, 2);
    assert_eq!(write(&mut world, 1, b"21 degrees"), Ok(()));

    world.stop(1);
    world.await_worker(2, TIMEOUT * 4);
    assert_eq!(world.node(2).document().value(), b"21 degrees");
}

#[test]
fn a_write_works_in_the_first_moment_of_a_lease() {
    let mut world = with_value_on_new_leader(b"old");
    assert_eq!(write(&mut world, 2, b"new"), Ok(()));
    assert_eq!(world.node(3).document().value(), b"new");
}

#[test]
fn work_that_is_asked_to_hand_over_can_still_write() {
    let mut world = World::working(&PAIR);
    world.driver(1).work.hangs = true;
    world.driver(1).command(Command::Pause);
    world.run(MOMENT);
    assert_eq!(write(&mut world, 1, b"last"), Ok(()));
}

#[test]
fn an_unchanged_value_is_not_written_again() {
    let mut world = with_value(b"same");
    assert_eq!(step(&mut world, 1, &mut WriteTask::default(), b"same"), DONE);
}

#[test]
fn a_repeated_write_waits_for_the_commit_of_the_first() {
    let mut world = with_interrupted_write();
    assert_eq!(step(&mut world, 1, &mut WriteTask::default(), b"new"), WAITS);
}

#[test]
fn a_leader_without_a_lease_does_not_vouch_for_an_unchanged_value() {
    let mut world = with_value(b"same");
    world.cut_off(1);
    world.run(TIMEOUT_MIN);
    assert_eq!(write(&mut world, 1, b"same"), Err(ValueError::Unconfirmed));
}

#[test]
fn a_follower_refuses_to_write() {
    assert_eq!(write(&mut World::working(&PAIR), 2, b"new"), Err(ValueError::NotLeader));
}

#[test]
fn a_leader_that_has_asked_a_successor_refuses_to_write() {
    let mut world = World::working(&PAIR);
    world.cut(1, 2);
    world.driver(1).fail();
    world.run(MOMENT);
    assert_eq!(step(&mut world, 1, &mut WriteTask::default(), b"new"), Err(ValueError::NotLeader));
}

#[test]
fn a_value_that_is_too_long_is_refused() {
    let result = write(&mut World::working(&PAIR), 1, &[0; VALUE_MAX + 1]);
    assert_eq!(result, Err(ValueError::Refused(ChangeError::ValueTooLong)));
}

#[test]
fn a_write_is_unconfirmed_as_soon_as_the_leadership_ends() {
    let mut world = with_value(b"old");
    world.cut_off(1);
    let start = world.now;
    assert_eq!(write(&mut world, 1, b"new"), Err(ValueError::Unconfirmed));
    assert!(world.now - start <= TIMEOUT + HEARTBEAT);
}

#[test]
fn a_write_that_no_follower_saves_is_unconfirmed_after_20_timeouts() {
    let mut world = with_value(b"old");
    stall_saves(&mut world, [2, 3]);
    let start = world.now;
    assert_eq!(write(&mut world, 1, b"new"), Err(ValueError::Unconfirmed));
    assert_eq!(world.now - start, TIMEOUT * 20 + HEARTBEAT);
}

#[test]
fn a_write_that_was_never_proposed_is_refused_and_not_unconfirmed() {
    let mut world = World::working(&PAIR);
    stall_saves(&mut world, [2, 3]);
    let result = write(&mut world, 1, b"new");
    assert!(matches!(result, Err(ValueError::Refused(ChangeError::InProgress { .. }))), "{result:?}");
}

#[test]
fn a_write_does_not_begin_in_a_later_term() {
    let mut world = World::working(&PAIR);
    let mut task = WriteTask::default();
    assert_eq!(step(&mut world, 1, &mut task, b"stale"), WAITS);

    world.elect(2);
    world.elect(1);
    assert_eq!(step(&mut world, 1, &mut task, b"stale"), Err(ValueError::NotLeader));
}

#[test]
fn a_commit_of_a_later_term_does_not_confirm_a_lost_write() {
    let mut world = with_value(b"old");
    world.cut_off(1);
    let mut task = WriteTask::default();
    assert_eq!(step(&mut world, 1, &mut task, b"lost"), WAITS);
    world.await_worker(2, TIMEOUT * 2);
    write(&mut world, 2, b"other").unwrap();

    world.heal();
    world.elect(1);
    confirm(&mut world, 1).unwrap();
    assert_eq!(step(&mut world, 1, &mut task, b"lost"), Err(ValueError::Unconfirmed));
}

#[test]
fn a_new_leader_commits_the_value_that_it_has_inherited() {
    let mut world = with_value_on_new_leader(b"old");
    assert_eq!(confirm(&mut world, 2), Ok(()));
    assert_eq!(world.node(3).document().version().term, world.node(2).term());
    assert_eq!(world.node(3).document().value(), b"old");
}

#[test]
fn a_confirmation_waits_for_an_interrupted_write_of_the_same_leader() {
    let mut world = with_interrupted_write();
    let mut task = ConfirmTask::default();
    assert_eq!(step_confirmation(&mut world, 1, &mut task), WAITS);

    world.heal();
    world.run(HEARTBEAT * 2);
    assert_eq!(step_confirmation(&mut world, 1, &mut task), DONE);
}

#[test]
fn a_confirmation_does_not_wait_for_writes_that_begin_after_it() {
    let mut world = with_value_on_new_leader(b"old");
    let mut task = ConfirmTask::default();
    assert_eq!(step_confirmation(&mut world, 2, &mut task), WAITS);
    world.run(MOMENT);

    assert_eq!(step(&mut world, 2, &mut WriteTask::default(), b"new"), WAITS);
    assert_eq!(step_confirmation(&mut world, 2, &mut task), DONE);
}

#[test]
fn a_cluster_without_a_value_needs_no_confirmation() {
    assert_eq!(step_confirmation(&mut World::working(&PAIR), 1, &mut ConfirmTask::default()), DONE);
}

/// An earlier leader may have left a first value on a few nodes, which could appear under a later leader.
#[test]
fn an_empty_value_is_confirmed_once_a_leader_has_written() {
    let mut world = with_value_on_new_leader(b"");
    assert_eq!(step_confirmation(&mut world, 2, &mut ConfirmTask::default()), WAITS);
    assert_eq!(confirm(&mut world, 2), Ok(()));
}

#[test]
fn a_follower_has_nothing_to_confirm() {
    assert_eq!(step_confirmation(&mut with_value(b"old"), 2, &mut ConfirmTask::default()), DONE);
}

#[test]
fn a_confirmation_gives_up_after_four_timeouts() {
    let mut world = with_value_on_new_leader(b"old");
    stall_saves(&mut world, [1, 3]);
    let start = world.now;
    assert_eq!(confirm(&mut world, 2), Err(ValueError::Unconfirmed));
    assert_eq!(world.now - start, TIMEOUT * 4 + HEARTBEAT);
}

#[test]
fn the_error_of_a_refused_value_gives_the_reason() {
    let reason = ChangeError::ValueTooLong;
    assert_eq!(ValueError::Refused(reason).to_string(), reason.to_string());
}

fn step(world: &mut World, id: u16, task: &mut WriteTask, value: &[u8]) -> Progress<ValueError> {
    let host = &mut world.driver(id).host;
    task.step(&mut host.node, host.now, value)
}

fn step_confirmation(world: &mut World, id: u16, task: &mut ConfirmTask) -> Progress<ValueError> {
    let host = &mut world.driver(id).host;
    task.step(&mut host.node, host.now)
}

fn write(world: &mut World, id: u16, value: &[u8]) -> Result<(), ValueError> {
    let mut task = WriteTask::default();
    world.finish(id, |driver| task.step(&mut driver.host.node, driver.host.now, value))
}

fn confirm(world: &mut World, id: u16) -> Result<(), ValueError> {
    let mut task = ConfirmTask::default();
    world.finish(id, |driver| task.step(&mut driver.host.node, driver.host.now))
}

/// Keeps nodes from confirming documents. They still answer heartbeats.
fn stall_saves(world: &mut World, ids: [u16; 2]) {
    for id in ids {
        world.driver(id).host.save_time = Duration::MAX;
    }
}

fn with_value(value: &[u8]) -> World {
    let mut world = World::working(&PAIR);
    write(&mut world, 1, value).unwrap();
    world
}

/// Returns a pair whose node 2 is in the first moment of its lease.
fn with_value_on_new_leader(value: &[u8]) -> World {
    let mut world = with_value(value);
    world.driver(1).fail();
    world.await_worker(2, MOMENT);
    world
}

/// Returns a pair whose leader has just been cut off, and is the only node with the value `new`.
fn with_interrupted_write() -> World {
    let mut world = with_value(b"old");
    world.cut_off(1);
    assert_eq!(step(&mut world, 1, &mut WriteTask::default(), b"new"), WAITS);
    world.run(MOMENT);
    world
}
