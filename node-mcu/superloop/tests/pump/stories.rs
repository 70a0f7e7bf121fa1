//! Plays the stories of `tests/drivers`. The pump starts the node and serves it, and the stories' program takes the
//! place of its control step. That program is a future, which is polled once in every turn.

use std::{
    cell::RefCell,
    future::poll_fn,
    pin::pin,
    rc::Rc,
    task::{Context, Poll, Waker},
    time::Duration,
};

use symphony_raft::{Member, Timing, ValueError};

use crate::{
    drivers::{Node, Program, Quality, Rig, Start, View, play, play_flaw},
    firmware::{Firmware, Order},
    hardware::{NOW, Wiring},
    plant::Plant,
};

crate::in_both_languages!(90: one_output_is_on_or_an_alarm_says_why);
crate::in_both_languages!(55: a_flaw_does_no_harm_or_raises_an_alarm);

fn one_output_is_on_or_an_alarm_says_why<F: Firmware>(seed: u64) {
    finish(play(seed, Plant::<F>::switched_off(seed)));
}

fn a_flaw_does_no_harm_or_raises_an_alarm<F: Firmware>(seed: u64) {
    finish(play_flaw(seed, Plant::<F>::switched_off(seed)));
}

fn finish(story: impl Future<Output = Result<(), String>>) {
    match pin!(story).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(Ok(())) => {}
        Poll::Ready(Err(report)) => panic!("{report}"),
        Poll::Pending => panic!("nothing waits in virtual time"),
    }
}

impl<F: Firmware> Rig for Plant<F> {
    type Node = Calls<F>;

    const PATIENCE: Option<Duration> = None;

    async fn switch_on(&mut self, start: Start, program: Program) {
        // A supervised node always expects its work.
        let Start { id, members, join, has_wrong_key, expects_work: _always } = start;
        let mut settings = self.settings(id);
        settings.members = members.into_iter().filter(|member| !join || member.id.0 != id).collect();
        settings.join = join;
        if has_wrong_key {
            settings.key = 100 + id as u8;
        }

        let board = self.wiring(id);
        let unit = self.start(&settings);
        let mut program = Box::pin(program.run(Calls(Rc::clone(&unit.firmware), board)));
        unit.control = Box::new(move |_| {
            assert!(program.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
        });
    }

    async fn switch_off(&mut self, id: u16) {
        self.running.remove(&id);
    }

    fn set_cut(&mut self, from: u16, to: u16, is_cut: bool) {
        if is_cut {
            self.cuts.insert((from, to));
        } else {
            self.cuts.remove(&(from, to));
        }
    }

    fn set_quality(&mut self, from: u16, to: u16, quality: Quality) {
        self.qualities.insert((from, to), quality);
    }

    fn erasures_per_page(&self, id: u16) -> f64 {
        self.hardware(id).erasures as f64 / 2.0
    }

    fn set_storage_broken(&mut self, id: u16, is_broken: bool) {
        self.hardware(id).is_storage_broken = is_broken;
    }

    fn replace_member(&mut self, id: u16, old: u16, new: Member) {
        self.firmware(id).replace_member(old, new);
    }

    fn view(&self, id: u16) -> View {
        self.firmware(id).view()
    }

    async fn run(&mut self, time: Duration) {
        self.pass(time.into());
    }
}

/// The program's access to its node.
pub(crate) struct Calls<F>(Rc<RefCell<F>>, Wiring);

/// What the node has answered in this turn.
type LatestOrder = Rc<RefCell<Order>>;

impl<F: Firmware> Calls<F> {
    /// Polls `work` while the node lets it run, and once more so that it can end in order. Returns none if it has not.
    async fn run<T>(&self, order: &LatestOrder, work: impl Future<Output = T>) -> Option<T> {
        let mut work = pin!(work);
        poll_fn(|context| {
            let answer = match self.0.borrow_mut().work() {
                // This run is over, although no turn has seen the gap before the next lease.
                Order::Run { is_first: true, .. } => return Poll::Ready(None),
                Order::Skip => return Poll::Pending,
                answer => answer,
            };
            order.replace(answer);
            match work.as_mut().poll(context) {
                Poll::Pending if answer == Order::Stop => Poll::Ready(None),
                progress => progress.map(Some),
            }
        })
        .await
    }
}

impl<F: Firmware> Node for Calls<F> {
    type Lease = LatestOrder;

    const TIMEOUT: Duration = Duration::from_micros(Timing::ETHERNET.election_timeout_max.as_micros());

    fn now() -> Duration {
        Duration::from_micros(NOW.get().as_micros())
    }

    async fn sleep(time: Duration) {
        let end = Self::now() + time;
        until(|| Self::now() >= end).await;
    }

    async fn take_step(&self, time: Duration) {
        self.1.0.borrow_mut().block_for(time.into());
    }

    fn remaining(lease: &LatestOrder) -> Option<Duration> {
        if let Order::Run { remaining, .. } = *lease.borrow() { Some(remaining.into()) } else { None }
    }

    async fn handover_wanted(lease: &LatestOrder) {
        until(|| *lease.borrow() == Order::Stop).await;
    }

    async fn try_while_leading(&self, mut work: impl AsyncFnMut(LatestOrder) -> Result<(), &'static str>) {
        let order = Rc::new(RefCell::new(Order::Stop));
        loop {
            until(|| matches!(self.0.borrow_mut().work(), Order::Run { .. })).await;
            match self.run(&order, work(Rc::clone(&order))).await {
                Some(Ok(())) => self.0.borrow_mut().work_stopped(),
                Some(Err(_)) => self.0.borrow_mut().work_failed(),
                // Its timer runs on.
                None => {}
            }
        }
    }

    async fn feed_watchdog(&self, patience: Duration) {
        self.0.borrow_mut().feed_watchdog(patience.into());
    }

    async fn set_self_test(&self, has_passed: bool) {
        self.0.borrow_mut().set_self_test(has_passed);
    }

    fn value(&self) -> Vec<u8> {
        self.0.borrow().value()
    }

    async fn write_value(&self, value: &[u8]) -> Result<(), ValueError> {
        self.0.borrow_mut().write_value(value);
        poll_fn(|_| self.0.borrow().write_status()).await
    }
}

async fn until(condition: impl Fn() -> bool) {
    poll_fn(|_| if condition() { Poll::Ready(()) } else { Poll::Pending }).await;
}
