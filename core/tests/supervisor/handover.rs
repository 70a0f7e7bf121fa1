//! A leader that cannot work hands over to the next member that can.

use symphony_raft::{Command, Member};

use super::world::{HEARTBEAT, MOMENT, PAIR, TIMEOUT, VOTERS, World};
use crate::common::voters;

#[test]
fn failed_work_goes_to_each_voter_in_turn() {
    let mut world = World::working(&voters(4));
    for (failing, next) in [(1, 2), (2, 3), (3, 4), (4, 1)] {
        world.driver(failing).fail();
        world.await_worker(next, MOMENT);
        // Every backoff is over before the next failure.
        world.run(TIMEOUT + HEARTBEAT * 2);
    }
}

#[test]
fn the_turn_skips_members_that_cannot_take_over() {
    let mut members = voters(5);
    members[1] = Member::witness(2);
    let mut world = World::working(&members);
    world.driver(3).command(Command::Pause);
    world.run(HEARTBEAT * 2);

    world.driver(1).fail();
    world.await_worker(4, MOMENT);
}

#[test]
fn a_node_whose_calls_are_all_dropped_gets_no_work() {
    let mut world = World::working(&VOTERS);
    world.driver(2).drop_call();
    world.run(TIMEOUT * 3);

    world.driver(1).fail();
    world.await_worker(3, MOMENT);
}

#[test]
fn a_node_with_one_of_two_calls_left_gets_work_after_its_backoff() {
    let mut world = World::working(&VOTERS);
    let now = world.now;
    world.driver(2).supervisor.call_began();
    world.driver(2).supervisor.call_dropped(now);
    world.run(TIMEOUT + HEARTBEAT * 2);

    world.driver(1).fail();
    world.await_worker(2, MOMENT);
}

#[test]
fn a_leader_without_a_call_hands_over_as_soon_as_a_successor_can_work() {
    let mut world = World::working(&PAIR);
    world.driver(2).drop_call();
    world.run(HEARTBEAT * 2);
    world.driver(1).drop_call();
    world.run(TIMEOUT * 3);

    world.driver(2).begin_call();
    world.await_worker(2, HEARTBEAT + MOMENT);
}

#[test]
fn the_program_cannot_end_the_reluctance_of_a_backoff() {
    let mut world = World::working(&VOTERS);
    world.driver(2).fail();
    world.run(MOMENT);
    world.driver(2).command(Command::SetReluctant(false));
    world.run(HEARTBEAT * 2);

    world.driver(1).fail();
    world.await_worker(3, MOMENT);
}

#[test]
fn the_end_of_a_backoff_does_not_end_the_reluctance_of_the_program() {
    let mut world = World::working(&VOTERS);
    world.driver(2).command(Command::SetReluctant(true));
    world.driver(2).fail();
    world.run(TIMEOUT * 2);

    world.driver(1).fail();
    world.await_worker(3, MOMENT);
}

/// Commands would fill the recording, because a driver updates its supervisor for every datagram.
#[test]
fn an_update_without_news_gives_the_node_no_command() {
    let mut world = World::working(&PAIR);
    let driver = world.driver(1);
    driver.host.node.begin_recording();
    let length = driver.host.node.recording().len();

    driver.supervisor.update(&mut driver.host.node, driver.host.now);
    assert_eq!(driver.host.node.recording().len(), length);
}
