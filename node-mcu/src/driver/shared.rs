//! The state that a runner shares with its handles: the node, and who uses its lease.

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
    Command, CommandError, DocumentVersion, Duration, Event, Instant, Node, NodeId, Retirement, Term,
    supervisor::{Progress, ToldTime, settled_retirement},
};

use crate::{
    board::now,
    capacity::{MEMBERS_MAX, PEERS_MAX, Supervisor, VALUE_MAX},
};

/// The tasks that can sleep until the lease changes. With more, they keep waking one another.
const WAITING_TASKS_MAX: usize = 8;

pub(super) struct Shared {
    /// It is never borrowed across an `await`.
    pub(super) node: RefCell<Node<PEERS_MAX, VALUE_MAX>>,
    pub(super) supervisor: RefCell<Supervisor>,
    /// The latest document that this node, as a leader, knows to be committed.
    committed: Cell<Option<DocumentVersion>>,
    /// Addresses that the program has given, and the runner has not taken yet.
    pub(super) new_addresses: RefCell<LinearMap<NodeId, SocketAddrV4, MEMBERS_MAX>>,
    /// A deadline for the watchdog that the runner has not taken yet.
    fed_until: Cell<Option<Instant>>,
    retirement: Cell<Option<Retirement>>,
    pub(super) failed_saves: Cell<u32>,
    /// Wakes the runner after a command.
    pub(super) needs_poll: Signal<NoopRawMutex, ()>,
    lease: Cell<LatestLease>,
    told: Cell<ToldTime>,
    /// Counts the runs of work that have failed or were dropped.
    pub(super) failed_runs: Cell<u32>,
    /// The number of [`Hold`]s.
    holds: Cell<usize>,
    waiting: RefCell<MultiWakerRegistration<WAITING_TASKS_MAX>>,
}

/// The latest lease that the node has reported. It may have ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct LatestLease {
    /// Counts leases from 1. One term can have several.
    pub(super) number: u64,
    pub(super) term: Term,
    /// Its release was requested, or it was lost. No more work starts under it.
    pub(super) is_ending: bool,
}

/// A run of the work. It keeps the lease from being released, until it is dropped.
pub(super) struct Hold<'d> {
    shared: &'d Shared,
    /// The work has returned without an error, so the time that it was told need not hold.
    pub(super) has_ended_in_order: bool,
}

impl Shared {
    pub(super) fn new(node: Node<PEERS_MAX, VALUE_MAX>) -> Self {
        Self {
            supervisor: RefCell::new(Supervisor::new(&node)),
            node: RefCell::new(node),
            committed: Cell::new(None),
            new_addresses: RefCell::default(),
            fed_until: Cell::new(None),
            retirement: Cell::new(None),
            failed_saves: Cell::new(0),
            needs_poll: Signal::new(),
            lease: Cell::new(LatestLease { number: 0, term: Term(0), is_ending: true }),
            told: Cell::default(),
            failed_runs: Cell::new(0),
            holds: Cell::new(0),
            waiting: RefCell::new(MultiWakerRegistration::new()),
        }
    }

    pub(super) fn lease(&self) -> LatestLease {
        self.lease.get()
    }

    pub(super) fn held_lease(&self) -> Option<Duration> {
        let now = now();
        self.supervisor.borrow().limit_lease(now, self.node.borrow().held_lease(now))
    }

    /// Changes the supervisor or the node, and wakes the runner.
    pub(super) fn change<T>(&self, change: impl FnOnce(&mut Supervisor, &mut Node<PEERS_MAX, VALUE_MAX>) -> T) -> T {
        self.needs_poll.signal(());
        change(&mut self.supervisor.borrow_mut(), &mut self.node.borrow_mut())
    }

    /// Takes the steps of a task until it is done.
    pub(super) async fn finish<E>(
        &self,
        mut step: impl FnMut(&mut Supervisor, &mut Node<PEERS_MAX, VALUE_MAX>) -> Progress<E>,
    ) -> Result<(), E> {
        while let ControlFlow::Continue(wait) = self.change(&mut step)? {
            let before = self.committed.get();
            let next_commit = self.wait_until(|| (self.committed.get() != before).then_some(()));
            select(next_commit, Timer::after_micros(wait.as_micros())).await;
        }
        Ok(())
    }

    /// Records that the work has learned the rest of its lease. It has begun after `failed_runs` failures.
    pub(super) fn tell(&self, remaining: Duration, failed_runs: u32) {
        self.change_told(|told| told.tell(now() + remaining));
        if failed_runs != self.failed_runs.get() {
            // The caller may be a task that failed work has left behind, with a copy of its lease.
            self.change_told(ToldTime::owe);
        }
    }

    /// Leaves a deadline for the runner. A [`crate::Board`] may call this at every poll, while the node is borrowed.
    pub(super) fn feed_watchdog(&self, patience: Duration) {
        let until = now() + patience;
        self.fed_until.set(Some(until));

        // A runner that is woken at every poll would never yield.
        let supervisor = self.supervisor.borrow();
        if !supervisor.is_watchdog_expired() && until < supervisor.next_update() {
            self.needs_poll.signal(());
        }
    }

    /// Does what is due before a poll of the node.
    pub(super) fn update(&self) {
        if let Some(until) = self.fed_until.take() {
            let now = now();
            self.supervisor.borrow_mut().feed_watchdog(&mut self.node.borrow_mut(), now, until - now);
        }

        self.release_unused_lease();
        self.supervisor.borrow_mut().update(&mut self.node.borrow_mut(), now());

        let retirement = settled_retirement(&self.node.borrow(), self.failed_saves.get() == 0);
        if self.retirement.replace(retirement) != retirement {
            self.waiting.borrow_mut().wake();
        }
    }

    /// Waits until the node has retired.
    pub(super) async fn retired(&self) -> Retirement {
        self.wait_until(|| self.retirement.get()).await
    }

    pub(super) fn hold(&self) -> Hold<'_> {
        self.holds.update(|holds| holds + 1);
        self.change_told(ToldTime::run_began);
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

    pub(super) fn handle_event(&self, event: &Event) {
        match event {
            Event::LeaseAcquired => {
                let number = self.lease().number + 1;
                let term = self.node.borrow().term();
                self.set_lease(LatestLease { number, term, is_ending: false });
            }
            Event::ReleaseRequested | Event::LeaseLost => self.end_lease(),
            Event::Committed { version } => {
                self.committed.set(Some(*version));
                self.waiting.borrow_mut().wake();
            }
            _ => {}
        }
    }

    pub(super) fn handle_command(&self, command: Command) -> Result<(), CommandError> {
        if command != Command::ReleaseLease {
            return self.change(|supervisor, node| supervisor.handle_command(node, now(), command));
        }

        self.end_lease();
        if self.holds.get() > 0 {
            // The runner releases the lease when the work has ended.
            return Ok(());
        }
        self.change(|supervisor, node| supervisor.release_lease(node, now(), self.told.get()))
    }

    /// Releases a lease that is ending, once no work holds it.
    fn release_unused_lease(&self) {
        let mut node = self.node.borrow_mut();
        if self.lease().is_ending && self.holds.get() == 0 && node.held_lease(now()).is_some() {
            // A lease that cannot be released runs out.
            let _ = self.supervisor.borrow_mut().release_lease(&mut node, now(), self.told.get());
        }
    }

    fn change_told(&self, change: impl FnOnce(&mut ToldTime)) {
        let mut told = self.told.get();
        change(&mut told);
        self.told.set(told);
    }

    fn end_lease(&self) {
        self.set_lease(LatestLease { is_ending: true, ..self.lease() });
    }

    fn set_lease(&self, lease: LatestLease) {
        self.lease.set(lease);
        self.waiting.borrow_mut().wake();
    }
}

impl Drop for Hold<'_> {
    fn drop(&mut self) {
        self.shared.change_told(|told| told.run_ended(now(), self.has_ended_in_order));
        self.shared.failed_runs.update(|runs| runs.wrapping_add((!self.has_ended_in_order).into()));
        self.shared.holds.update(|holds| holds - 1);
        self.shared.needs_poll.signal(());
    }
}
