//! The state that a runner shares with its handles: the node, and who uses its lease.
//!
//! The work may load a hardware timer with `Lease::remaining`. Three things follow from each such call:
//!
//! - The lease is not released before that time, unless the work returns without an error. This is `work_deadline`.
//! - If the next call comes after that time, the timer has run out in between, which raises an alarm. This is `timer_end`.
//! - A renewal can wait for the timer until the next call, so members must answer that much earlier. This is
//!   `reload_interval`.

use core::{
    cell::{Cell, RefCell},
    future::poll_fn,
    net::SocketAddrV4,
    ops::ControlFlow,
    task::Poll,
};

use embassy_futures::select::select;
use embassy_sync::{blocking_mutex::raw::NoopRawMutex, signal::Signal, waitqueue::MultiWakerRegistration};
use embassy_time::Timer;
use heapless::LinearMap;
use symphony_raft::{
    Command, CommandError, Duration, Instant, NodeId, Retirement,
    supervised::LatestLease,
    supervisor::{Progress, WorkDeadline},
};

use crate::{
    board::now,
    capacity::{MEMBERS_MAX, Supervised},
};

/// The tasks that can sleep until the lease changes. With more, they keep waking one another.
const WAITING_TASKS_MAX: usize = 8;

pub(super) struct Shared {
    /// It is never borrowed across an `await`.
    pub(super) node: RefCell<Supervised>,
    /// Addresses that the program has given, and the runner has not taken yet.
    pub(super) new_addresses: RefCell<LinearMap<NodeId, SocketAddrV4, MEMBERS_MAX>>,
    /// A deadline for the watchdog that the runner has not taken yet.
    fed_until: Cell<Option<Instant>>,
    retirement: Cell<Option<Retirement>>,
    pub(super) failed_saves: Cell<u32>,
    /// Wakes the runner after a command.
    pub(super) needs_poll: Signal<NoopRawMutex, ()>,
    work_deadline: Cell<WorkDeadline>,
    /// When the time ends that `Lease::remaining` has last returned to the running work; `Instant::MAX` before its first
    /// call.
    timer_end: Cell<Instant>,
    /// Whether the work has asked again only after `timer_end`, and the runner has not taken that yet.
    has_timer_run_out: Cell<bool>,
    /// When the running work has last called `Lease::remaining`.
    timer_loaded_at: Cell<Instant>,
    /// The longest time between two calls that the runner has not taken yet.
    reload_interval: Cell<Option<Duration>>,
    /// Counts the runs of work that have failed or were dropped.
    pub(super) failed_runs: Cell<u32>,
    /// The number of [`Hold`]s.
    holds: Cell<usize>,
    waiting: RefCell<MultiWakerRegistration<WAITING_TASKS_MAX>>,
}

/// A run of the work. It keeps the lease from being released, until it is dropped.
pub(super) struct Hold<'d> {
    shared: &'d Shared,
    /// The work has returned without an error, so its deadline may be cancelled.
    pub(super) has_ended_in_order: bool,
}

impl Shared {
    pub(super) fn new(node: Supervised) -> Self {
        Self {
            node: RefCell::new(node),
            new_addresses: RefCell::default(),
            fed_until: Cell::new(None),
            retirement: Cell::new(None),
            failed_saves: Cell::new(0),
            needs_poll: Signal::new(),
            work_deadline: Cell::default(),
            timer_end: Cell::new(Instant::MAX),
            has_timer_run_out: Cell::new(false),
            timer_loaded_at: Cell::new(Instant::MAX),
            reload_interval: Cell::new(None),
            failed_runs: Cell::new(0),
            holds: Cell::new(0),
            waiting: RefCell::new(MultiWakerRegistration::new()),
        }
    }

    pub(super) fn lease(&self) -> LatestLease {
        self.node.borrow().latest_lease()
    }

    pub(super) fn held_lease(&self) -> Option<Duration> {
        self.node.borrow().visible_held_lease(now())
    }

    /// Changes the node, and wakes the runner.
    pub(super) fn change<T>(&self, change: impl FnOnce(&mut Supervised) -> T) -> T {
        self.needs_poll.signal(());
        change(&mut self.node.borrow_mut())
    }

    /// Takes the steps of a task until it is done.
    pub(super) async fn finish<E>(&self, mut step: impl FnMut(&mut Supervised) -> Progress<E>) -> Result<(), E> {
        while let ControlFlow::Continue(wait) = self.change(&mut step)? {
            let before = self.node.borrow().committed();
            let next_commit = self.wait_until(|| (self.node.borrow().committed() != before).then_some(()));
            select(next_commit, Timer::after_micros(wait.as_micros())).await;
        }
        Ok(())
    }

    /// Records that the work has learned the rest of its lease. `failed_runs` is the count of failed runs when that work
    /// began.
    pub(super) fn tell(&self, remaining: Duration, failed_runs: u32) {
        if self.timer_end.replace(now() + remaining) < now() {
            self.has_timer_run_out.set(true);
        } else {
            let interval = now() - self.timer_loaded_at.get();
            self.reload_interval.update(|longest| longest.max(Some(interval)));
        }
        self.timer_loaded_at.set(now());

        self.change_work_deadline(|deadline| deadline.extend_to(now() + remaining));
        if failed_runs != self.failed_runs.get() {
            // The caller may be a task that failed work has left behind, with a copy of its lease.
            self.change_work_deadline(WorkDeadline::make_binding);
        }
    }

    /// Leaves a deadline for the runner. A [`crate::Board`] may call this at every poll, while the node is borrowed.
    pub(super) fn feed_watchdog(&self, patience: Duration) {
        let until = now() + patience;
        self.fed_until.set(Some(until));

        // A runner that is woken at every poll would never yield. So it is woken only if it would otherwise sleep past the
        // new deadline.
        let node = self.node.borrow();
        let supervisor = node.supervisor();
        if !supervisor.is_watchdog_expired() && until < supervisor.next_update() {
            self.needs_poll.signal(());
        }
    }

    /// Does what is due before a poll of the node.
    pub(super) fn update(&self) {
        let mut node = self.node.borrow_mut();
        let now = now();
        if let Some(until) = self.fed_until.take() {
            node.feed_watchdog(now, until - now);
        }
        if self.has_timer_run_out.take() {
            node.supervisor_mut().timer_ran_out();
        }
        // Work that has stopped asking has no timer to wait for.
        let without_timer = (self.timer_end.get() < now).then_some(Duration::ZERO);
        if let Some(lead_time) = self.reload_interval.take().or(without_timer) {
            node.supervisor_mut().set_lead_time(lead_time);
        }
        if self.holds.get() == 0 {
            node.release_if_ending(now, self.work_deadline.get());
        }

        let retirement = node.retirement();
        if self.retirement.replace(retirement) != retirement {
            self.wake_tasks();
        }
    }

    /// Waits until the node has retired.
    pub(super) async fn retired(&self) -> Retirement {
        self.wait_until(|| self.retirement.get()).await
    }

    pub(super) fn hold(&self) -> Hold<'_> {
        self.holds.update(|holds| holds + 1);
        self.timer_end.set(Instant::MAX);
        self.timer_loaded_at.set(Instant::MAX);
        self.reload_interval.set(Some(Duration::ZERO));
        self.change_work_deadline(WorkDeadline::run_began);
        Hold { shared: self, has_ended_in_order: false }
    }

    /// Waits until the latest lease meets a condition.
    pub(super) async fn wait_for(&self, condition: impl Fn(LatestLease) -> bool) -> LatestLease {
        self.wait_until(|| Some(self.lease()).filter(|lease| condition(*lease))).await
    }

    async fn wait_until<T>(&self, find: impl Fn() -> Option<T>) -> T {
        poll_fn(|context| {
            if let Some(found) = find() {
                return Poll::Ready(found);
            }
            self.waiting.borrow_mut().register(context.waker());
            Poll::Pending
        })
        .await
    }

    /// Wakes the tasks that wait for a lease, a commit or the retirement.
    pub(super) fn wake_tasks(&self) {
        self.waiting.borrow_mut().wake();
    }

    pub(super) fn handle_command(&self, command: Command) -> Result<(), CommandError> {
        self.change(|node| node.handle_command(now(), command))?;
        if command != Command::ReleaseLease {
            return Ok(());
        }

        self.wake_tasks();
        if self.holds.get() > 0 {
            // The runner releases the lease when the work has ended.
            return Ok(());
        }
        self.change(|node| node.release_after(now(), self.work_deadline.get()))
    }

    fn change_work_deadline(&self, change: impl FnOnce(&mut WorkDeadline)) {
        let mut deadline = self.work_deadline.get();
        change(&mut deadline);
        self.work_deadline.set(deadline);
    }
}

impl Drop for Hold<'_> {
    fn drop(&mut self) {
        self.shared.change_work_deadline(|deadline| deadline.run_ended(now(), self.has_ended_in_order));
        self.shared.failed_runs.update(|runs| runs.wrapping_add((!self.has_ended_in_order).into()));
        self.shared.holds.update(|holds| holds - 1);
        self.shared.needs_poll.signal(());
    }
}
