//! A leader that cannot work and knows no successor steps down, so that others can elect one.

use symphony_raft::{Command, Duration, Member};

use super::world::{HEARTBEAT, MOMENT, PAIR, TIMEOUT, TIMEOUT_MIN, World};

#[test]
fn failed_work_moves_past_a_cut_link() {
    assert_failed_work_moves(|world| world.cut(1, 2));
}

#[test]
fn failed_work_moves_to_a_standby_that_does_not_hear_the_leader() {
    assert_failed_work_moves(|world| world.cut_one_way(1, 2));
}

#[test]
fn failed_work_moves_to_a_standby_that_the_leader_does_not_hear() {
    assert_failed_work_moves(|world| world.cut_one_way(2, 1));
}

#[test]
fn the_work_moves_back_past_a_cut_link_when_it_fails_there_too() {
    let mut world = with_cut_standby();
    world.driver(1).fail();
    world.await_worker(2, TIMEOUT * 2);
    world.run(TIMEOUT * 3);

    world.driver(2).fail();
    world.await_worker(1, TIMEOUT * 2);
}

#[test]
fn dropped_work_moves_past_a_link_that_is_cut_at_that_moment() {
    let mut world = World::working(&PAIR);
    world.cut(1, 2);
    world.driver(1).drop_call();
    world.await_worker(2, TIMEOUT * 4);
}

#[test]
fn a_healthy_leader_stays_beside_a_cut_link() {
    let mut world = with_cut_standby();
    let term = world.node(1).term();
    world.run(TIMEOUT * 5);
    assert_eq!((world.worker(), world.node(1).term()), (Some(1), term));
}

#[test]
fn the_work_is_tried_again_beside_a_dead_standby() {
    let mut world = with_dead_standby();
    world.driver(1).fail();
    world.await_worker(1, TIMEOUT * 3 + MOMENT);
}

#[test]
fn each_failure_beside_a_dead_standby_costs_one_election() {
    let mut world = with_dead_standby();
    let first_term = world.node(1).term().0;
    for failures in 1..=5 {
        let backoff = world.driver(1).fail();
        world.await_worker(1, backoff + TIMEOUT * 3);
        assert_eq!(world.node(1).term().0 - first_term, failures);
    }
}

#[test]
fn a_leader_without_a_call_steps_down_once_in_64_timeouts_beside_a_dead_standby() {
    let mut world = with_dead_standby();
    world.driver(1).drop_call();
    world.run_until(MOMENT, |world| world.leader().is_none());

    let until_elected = world.run_until(TIMEOUT * 4, |world| world.leader().is_some());
    let led = world.run_until(TIMEOUT * 64, |world| world.leader().is_none());
    assert!(until_elected + led >= TIMEOUT * 64, "{led:?}");
}

#[test]
fn a_lone_voter_retries_after_its_backoff_without_an_election() {
    let mut world = World::working(&[Member::voter(1)]);
    assert_retry_without_election(&mut world);
}

#[test]
fn a_dead_member_that_cannot_lead_causes_no_step_down() {
    let mut world = World::working(&[Member::voter(1), Member::witness(2), Member::observer(3)]);
    world.stop(3);
    assert_retry_without_election(&mut world);
}

#[test]
fn a_standby_that_answers_but_cannot_work_causes_no_step_down() {
    let mut world = World::working(&PAIR);
    world.driver(2).drop_call();
    assert_retry_without_election(&mut world);
}

#[test]
fn a_pause_of_the_program_outlasts_a_step_down() {
    let mut world = with_dead_standby();
    world.driver(1).fail();
    world.run(Duration::ZERO);

    world.driver(1).command(Command::Pause);
    world.run(TIMEOUT * 6);
    assert_eq!(world.leader(), None);
}

#[test]
fn the_program_cannot_end_the_pause_of_a_step_down() {
    let mut world = with_cut_standby();
    world.driver(1).work.loads_timer = true;
    world.run(MOMENT);
    world.driver(1).fail();
    world.run(MOMENT);

    world.driver(1).command(Command::Resume);
    world.await_worker(2, TIMEOUT * 2);
}

#[test]
fn a_node_that_has_stepped_down_can_take_over_again() {
    let mut world = with_cut_standby();
    world.driver(1).fail();
    world.await_worker(2, TIMEOUT * 2);
    world.heal();
    world.run(TIMEOUT + HEARTBEAT);

    world.driver(2).fail();
    world.await_worker(1, MOMENT);
}

fn with_cut_standby() -> World {
    let mut world = World::working(&PAIR);
    world.cut(1, 2);
    world.run(TIMEOUT);
    world
}

fn with_dead_standby() -> World {
    let mut world = World::working(&PAIR);
    world.stop(2);
    world.run(TIMEOUT);
    world
}

#[track_caller]
fn assert_failed_work_moves(cut: fn(&mut World)) {
    for seed in 0..3 {
        let mut world = World::new(&PAIR, seed).with_node_1_at_work();
        cut(&mut world);
        world.run(TIMEOUT * 2);

        world.driver(1).fail();
        // The witness keeps its promise first, and the standby may just have begun a round of pre-votes.
        world.await_worker(2, TIMEOUT_MIN + TIMEOUT);
    }
}

#[track_caller]
fn assert_retry_without_election(world: &mut World) {
    world.run(TIMEOUT);
    let term = world.node(1).term();

    let backoff = world.driver(1).fail();
    assert_eq!(world.await_worker(1, backoff), backoff);
    assert_eq!(world.node(1).term(), term);
}
