//! Work that fails, hangs or is dropped.

use std::{cell::Cell, future::pending};

use embassy_net::tcp::TcpSocket;
use embassy_time::Duration;
use symphony_node_mcu::driver::Handle;
use symphony_raft::{Alarm, Command, CommandError, NodeId, WorkFailure};

use crate::{
    driver::ethernet,
    for_seeds,
    own_stack::{leak, tcp},
    plant::{ERROR, FOUNDERS, Fault, Plant, SPARE, STEP},
    world::TIMEOUT,
};

const BACKOFF_MAX: Duration = Duration::from_secs(128);

#[test]
fn failed_work_moves_when_its_time_is_over_and_an_alarm_says_why() {
    for (fault, failure) in [(ERROR, WorkFailure::Error), (Fault::DropCall, WorkFailure::Dropped)] {
        for_seeds(10, |seed| {
            let mut plant = Plant::new(seed);
            let first = plant.worker();
            plant.units[&first].fault.set(Some(fault));
            plant.world.idle(60);

            assert_ne!(plant.worker(), first);
            assert!(plant.gap() < TIMEOUT + TIMEOUT / 4);
            assert_eq!(plant.alarms(first), [Alarm::WorkFailed(failure)]);
            assert_eq!(plant.units[&first].raised.take(), [Alarm::WorkFailed(failure)]);
        });
    }
}

#[test]
fn work_that_fails_everywhere_is_retried_with_a_backoff_until_it_works() {
    for_seeds(3, |seed| {
        let mut plant = Plant::new(seed);
        plant.units.values().for_each(|unit| unit.fault.set(Some(ERROR)));
        plant.world.run(2 * BACKOFF_MAX);
        let before = plant.oracle.runs.borrow().len();
        plant.world.run(4 * BACKOFF_MAX);
        let retries = plant.oracle.runs.borrow().len() - before;
        assert!((9..=12).contains(&retries), "{retries}");

        plant.units[&2].fault.set(None);
        plant.world.run(BACKOFF_MAX + TIMEOUT);
        plant.gap();
        plant.world.idle(800);
        assert!(plant.gap() < 2 * STEP);
        assert_eq!(FOUNDERS.map(|id| plant.alarms(id)), [[]; 3]);
    });
}

#[test]
fn work_that_fails_slowly_on_two_boards_reaches_the_third() {
    for healthy in FOUNDERS {
        for_seeds(4, |seed| {
            let mut plant = Plant::new(seed);
            for (id, unit) in &plant.units {
                unit.fault.set((*id != healthy).then_some(Fault::ErrorAfter(30 * TIMEOUT)));
            }
            plant.world.idle(61);
            assert_eq!(plant.worker(), healthy);
        });
    }
}

#[test]
fn a_board_without_a_call_takes_over_only_after_its_next_call() {
    let mut plant = Plant::new(1);
    let idle = plant.worker();
    let transfer = async move |handle: Handle<'_>| handle.command(Command::Transfer(Some(NodeId(idle)))).await;
    plant.units[&idle].fault.set(Some(Fault::DropCall));
    plant.world.idle(300);
    plant.call(idle, async |handle| handle.command(Command::SetReluctant(false)).await).unwrap();
    plant.world.idle(1);
    assert_eq!(plant.call(plant.worker(), transfer), Err(CommandError::NoSuccessor));

    plant.units[&idle].fault.set(None);
    plant.begin_call(idle);
    plant.world.idle(1);
    plant.call(plant.worker(), transfer).unwrap();
    plant.world.idle(1);
    assert_eq!(plant.worker(), idle);
}

/// The oracle fails if the successor begins within the time that the hung work was promised.
#[test]
fn an_expired_watchdog_lets_the_lease_of_hung_work_run_out() {
    for_seeds(10, |seed| {
        let mut plant = Plant::new(seed);
        let hung = plant.worker();
        let unit = plant.units[&hung];
        plant.world.spawn(hung, unit.handle.while_leading(async |_| pending().await));
        unit.fault.set(Some(Fault::Hang));
        unit.handle.feed_watchdog(3 * TIMEOUT);
        plant.world.idle(20);
        assert!((3 * TIMEOUT..4 * TIMEOUT + 2 * STEP).contains(&plant.gap()));
        assert_eq!(plant.alarms(hung), [Alarm::WorkFailed(WorkFailure::Hung)]);

        unit.fault.set(None);
        unit.handle.feed_watchdog(100 * TIMEOUT);
        plant.world.idle(1);
        let back = Command::Transfer(Some(NodeId(hung)));
        plant.call(plant.worker(), async move |handle| handle.command(back).await).unwrap();
        plant.world.idle(10);
        assert!(plant.worker() == hung && plant.gap() < TIMEOUT / 4);
        assert_eq!(plant.alarms(hung), []);
    });
}

#[test]
fn a_board_can_feed_the_watchdog_whenever_it_reads_the_status() {
    let mut plant = Plant::new(1);
    let first = plant.worker();
    plant.units[&first].feeds.set(100_000);
    plant.world.idle(10);
    assert_eq!(plant.worker(), first);

    assert!(plant.units[&first].feeds.take() > 0, "the runner does not sleep");
    plant.world.idle(3);
    assert_ne!(plant.worker(), first);
}

#[test]
fn a_server_with_one_connection_accepts_the_successor_of_the_example() {
    let mut plant = Plant::new(1);
    plant.world.boards.get_mut(&SPARE).unwrap().address = *tcp::SERVER.ip();
    let (server, _) = ethernet(&mut plant.world, SPARE);
    let client = &*leak(Cell::new(None));
    plant.world.spawn(SPARE, async move {
        loop {
            let mut socket = TcpSocket::new(server, leak([0; 64]), leak([0; 64]));
            socket.accept(tcp::SERVER.port()).await.unwrap();
            client.set(socket.remote_endpoint().map(|client| client.addr));
            while let Ok(1..) = socket.read(&mut [0; 64]).await {}
        }
    });
    for (id, unit) in plant.units.clone() {
        plant.world.spawn(id, unit.handle.try_while_leading(async |lease| tcp::report(unit.stack, lease).await));
    }

    for _ in FOUNDERS {
        plant.world.idle(3);
        let next = plant.worker() % 3 + 1;
        let transfer = Command::Transfer(Some(NodeId(next)));
        plant.call(plant.worker(), async move |handle| handle.command(transfer).await).unwrap();
        plant.world.run(TIMEOUT);
        assert_eq!(client.get(), Some(plant.world.boards[&next].address.into()));
    }
}
