//! The program of every node. It follows the manual: its work loads a hardware timer from the lease.

use std::{
    cell::{Cell, RefCell},
    future::poll_fn,
    pin::pin,
    rc::Rc,
    task::Poll,
};

use symphony_raft::ValueError;

use super::{Node, duty::CALL_PATIENCE, machine::Machine, story::Work};

/// The timeouts after which the watchdog expires.
pub(super) const WATCHDOG: u32 = 3;

/// How often in a timeout the program does its rounds. A lease lasts for at least three of them.
const ROUNDS_PER_TIMEOUT: u32 = 8;

/// The pause between two steps is this part of a timeout.
const PAUSES_PER_TIMEOUT: u32 = 40;

pub(crate) struct Program {
    id: u16,
    /// The story changes it while the program runs.
    work: Rc<Cell<Work>>,
    machine: Rc<RefCell<Machine>>,
    /// The work has begun to hang, and has not recovered.
    is_stuck: Cell<bool>,
}

impl Program {
    pub(super) const fn new(id: u16, work: Rc<Cell<Work>>, machine: Rc<RefCell<Machine>>) -> Self {
        Self { id, work, machine, is_stuck: Cell::new(false) }
    }

    /// Runs until it is dropped.
    pub(crate) async fn run(self, node: impl Node) {
        race(self.make_calls(&node), self.report_health(&node)).await;
    }

    async fn make_calls<N: Node>(&self, node: &N) {
        loop {
            wait_until::<N>(|| self.work.get() != Work::NoCall).await;

            let call = node.try_while_leading(async |lease| self.work(node, &lease).await);
            race(call, wait_until::<N>(|| self.work.get() == Work::NoCall)).await;
            // The call of a retired node returns at once, and must not block the test. Its alarm fails the story.
            next_round::<N>().await;
        }
    }

    async fn report_health<N: Node>(&self, node: &N) {
        let mut has_passed = true;
        loop {
            let fails = self.work.get() == Work::FailsSelfTest || self.machine.borrow().glitching == Some(self.id);
            if has_passed == fails {
                has_passed = !has_passed;
                node.set_self_test(has_passed).await;
            }

            self.is_stuck.set(self.is_stuck.get() && self.work.get() == Work::Hangs);
            if !self.is_stuck.get() {
                node.feed_watchdog(N::TIMEOUT * WATCHDOG).await;
            }
            next_round::<N>().await;
        }
    }

    async fn work<N: Node>(&self, node: &N, lease: &N::Lease) -> Result<(), &'static str> {
        self.machine.borrow_mut().start_work(N::now(), self.id, &node.value());
        loop {
            self.load_timer::<N>(lease);
            self.write_set_point(node).await?;

            match self.work.get() {
                Work::FailsAtOnce | Work::FailsSelfTest => return Err("the sensor is broken"),
                Work::FailsAfter(timeouts) => {
                    N::sleep(N::TIMEOUT * timeouts).await;
                    return Err("the sensor does not answer");
                }
                Work::Hangs => {
                    self.is_stuck.set(true);
                    next_round::<N>().await;
                }
                // The call is about to be dropped.
                Work::NoCall => next_round::<N>().await,
                Work::Healthy => {
                    if race(N::handover_wanted(lease), next_round::<N>()).await == Winner::First {
                        break;
                    }
                }
                Work::Steps(time) => {
                    node.take_step(time).await;
                    if race(N::handover_wanted(lease), N::sleep(N::TIMEOUT / PAUSES_PER_TIMEOUT)).await == Winner::First
                    {
                        break;
                    }
                }
            }
        }
        self.machine.borrow_mut().switch_off(N::now(), self.id);
        Ok(())
    }

    fn load_timer<N: Node>(&self, lease: &N::Lease) {
        // The timer counts from before the question, and starts after the answer. So a thread that stalls in between
        // cannot make two outputs overlap.
        let asked_at = N::now();
        if let Some(remaining) = N::remaining(lease) {
            self.machine.borrow_mut().load_timer(N::now(), self.id, asked_at + remaining);
        }
    }

    async fn write_set_point<N: Node>(&self, node: &N) -> Result<(), &'static str> {
        let Some(set_point) = self.machine.borrow_mut().next_set_point() else { return Ok(()) };
        let began_at = N::now();
        let value = self.machine.borrow().value(set_point);
        let result = node.write_value(&value).await;

        let mut machine = self.machine.borrow_mut();
        match result {
            Ok(()) => machine.acknowledge(N::now(), set_point),
            // A majority answers, but cannot save. Another leader may reach one that can.
            Err(_) if N::now() - began_at >= N::TIMEOUT * CALL_PATIENCE => return Err("cannot store the set-point"),
            Err(ValueError::Refused(error)) => {
                machine.fail(format!("node {} leads, but cannot write the set-point: {error}", self.id));
            }
            // The leadership has ended. The next round or the next work writes again.
            Err(_) => {}
        }
        Ok(())
    }
}

async fn next_round<N: Node>() {
    N::sleep(N::TIMEOUT / ROUNDS_PER_TIMEOUT).await;
}

async fn wait_until<N: Node>(condition: impl Fn() -> bool) {
    while !condition() {
        next_round::<N>().await;
    }
}

#[derive(PartialEq)]
enum Winner {
    First,
    Second,
}

/// Waits for one of two futures, and drops the other. The two runtimes have no `select` in common.
async fn race(first: impl Future<Output = ()>, second: impl Future<Output = ()>) -> Winner {
    let mut first = pin!(first);
    let mut second = pin!(second);
    poll_fn(|context| match first.as_mut().poll(context) {
        Poll::Ready(()) => Poll::Ready(Winner::First),
        Poll::Pending => second.as_mut().poll(context).map(|()| Winner::Second),
    })
    .await
}
