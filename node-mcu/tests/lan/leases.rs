//! What one lease leaves to the next: the shared value, and the time that the work was told.

use std::{
    cell::{Cell, RefCell},
    future::pending,
};

use embassy_futures::select::select;
use embassy_time::{Duration, Instant, Timer};
use symphony_node_mcu::{VALUE_MAX, driver::Handle};
use symphony_raft::{ChangeError, Command, ValueError};

use crate::{
    driver::{start, voters},
    for_seeds,
    own_stack::leak,
    world::{TIMEOUT, World},
};

const BOARDS: [u16; 3] = [1, 2, 3];

/// Far less than a lease.
const AT_ONCE: Duration = Duration::from_millis(50);

#[test]
fn each_leader_starts_with_the_value_that_the_last_has_written_in_its_first_moment() {
    for_seeds(5, |seed| {
        let mut world = voters(seed, 3);
        let counts = &*leak(RefCell::new(Vec::new()));
        let start_counting = |world: &mut World, id| {
            let handle = start(world, id);
            world.spawn(id, async move {
                let count = async |_| {
                    let count = handle.with_status(|status| status.node.document().value().len());
                    handle.write_value(&vec![0; count + 1]).await?;
                    counts.borrow_mut().push(count);
                    Ok::<_, ValueError>(())
                };
                handle.try_while_leading(count).await
            });
        };
        BOARDS.into_iter().for_each(|id| start_counting(&mut world, id));

        for round in 0..6 {
            assert!(world.run_until(10 * TIMEOUT, |_| counts.borrow().len() > round));
            let leader = world.leader().unwrap();
            world.switch_off(leader);
            start_counting(&mut world, leader);
        }
        assert_eq!(*counts.borrow(), [0, 1, 2, 3, 4, 5]);
    });
}

#[test]
fn a_write_that_is_not_committed_says_why() {
    let (mut world, handles) = idle_cluster();
    let leader = world.leader().unwrap();
    let follower = leader % 3 + 1;
    let write = |world: &mut World, id: u16, value: &'static [u8]| {
        let handle = handles[usize::from(id) - 1];
        let result = &*leak(RefCell::new(None));
        world.spawn(id, async move { result.replace(Some(handle.write_value(value).await)) });
        assert!(world.run_until(3 * TIMEOUT, |_| result.borrow().is_some()));
        result.take().unwrap()
    };

    assert_eq!(write(&mut world, follower, b"a"), Err(ValueError::NotLeader));
    assert_eq!(write(&mut world, leader, &[0; VALUE_MAX + 1]), Err(ValueError::Refused(ChangeError::ValueTooLong)));
    assert_eq!(write(&mut world, leader, &[0; VALUE_MAX]), Ok(()));
    world.set_plugged(leader, false);
    assert_eq!(write(&mut world, leader, b"a"), Err(ValueError::Unconfirmed));
}

#[test]
fn failing_work_that_never_asked_for_the_time_moves_at_once() {
    let (mut world, handles) = idle_cluster();
    let leader = world.leader().unwrap();
    let handle = handles[usize::from(leader) - 1];
    world.spawn(leader, async move { handle.try_while_leading(async |_| Err("broken")).await });
    assert!(world.run_until(AT_ONCE, |world| world.leader().is_some_and(|id| id != leader)));
}

#[test]
fn no_command_shortens_the_time_that_dropped_work_was_told() {
    let (mut world, handles) = idle_cluster();
    let leader = world.leader().unwrap();
    let handle = handles[usize::from(leader) - 1];
    let told_until = &*leak(RefCell::new(Instant::MIN));
    world.spawn(leader, async move {
        let work = handle.while_leading(async |lease| {
            told_until.replace(Instant::now() + lease.remaining().unwrap());
            pending::<()>().await;
        });
        select(work, Timer::after(AT_ONCE)).await;
        handle.command(Command::Transfer(None)).await.unwrap();
        handle.command(Command::ReleaseLease).await.unwrap();
    });

    assert!(world.run_until(2 * TIMEOUT, |world| world.leader().is_some_and(|id| id != leader)));
    let told_until = *told_until.borrow();
    assert!((told_until..told_until + AT_ONCE).contains(&Instant::now()));
}

#[test]
fn the_time_holds_that_a_task_of_failed_work_is_told_while_other_work_stops() {
    let (mut world, handles) = idle_cluster();
    let leader = world.leader().unwrap();
    let handle = handles[usize::from(leader) - 1];
    let copy = &*leak(Cell::new(None));
    let told_until = &*leak(Cell::new(Instant::MIN));
    world.spawn(leader, async move { handle.while_leading(async |_| Timer::after(3 * TIMEOUT).await).await });
    world.spawn(leader, async move {
        let work = async |lease| {
            copy.set(Some(lease));
            Timer::after(AT_ONCE).await;
            Err("broken")
        };
        handle.try_while_leading(work).await
    });
    world.spawn(leader, async move {
        loop {
            let left = copy.get().and_then(|lease| lease.remaining());
            told_until.update(|until| left.map_or(until, |left| Instant::now() + left));
            Timer::after(AT_ONCE).await;
        }
    });

    assert!(world.run_until(5 * TIMEOUT, |world| world.leader().is_some_and(|id| id != leader)));
    assert!(told_until.get() <= Instant::now());
}

/// Returns boards that have a leader, but no work.
fn idle_cluster() -> (World, [Handle<'static>; 3]) {
    let mut world = voters(1, 3);
    let handles = BOARDS.map(|id| start(&mut world, id));
    world.idle(10);
    (world, handles)
}
