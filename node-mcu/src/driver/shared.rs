//! The state that a runner shares with its handles: the node, and who uses its lease.

use core::{
    cell::{Cell, RefCell},
    future::poll_fn,
    task::Poll,
};

use embassy_sync::{blocking_mutex::raw::NoopRawMutex, signal::Signal, waitqueue::MultiWakerRegistration};
use symphony_raft::{Command, CommandError, Event, Node, Term};

use crate::{
    board::now,
    capacity::{PEERS_MAX, VALUE_MAX},
};

/// The tasks that can sleep until the lease changes. With more, they keep waking one another.
const WAITING_TASKS_MAX: usize = 8;

pub(super) struct Shared {
    /// It is never borrowed across an `await`.
    pub(super) node: RefCell<Node<PEERS_MAX, VALUE_MAX>>,
    pub(super) failed_saves: Cell<u32>,
    /// Wakes the runner after a command.
    pub(super) needs_poll: Signal<NoopRawMutex, ()>,
    lease: Cell<LatestLease>,
    /// The number of [`Hold`]s.
    holds: Cell<usize>,
    waiting: RefCell<MultiWakerRegistration<WAITING_TASKS_MAX>>,
}

/// The latest lease that the node has reported. It may have ended.
#[derive(Clone, Copy)]
pub(super) struct LatestLease {
    /// Counts leases from 1. One term can have several.
    pub(super) number: u64,
    pub(super) term: Term,
    /// Its release was requested, or it was lost. No more work starts under it.
    pub(super) is_ending: bool,
}

/// Keeps the lease from being released, until it is dropped.
pub(super) struct Hold<'d>(&'d Shared);

impl Shared {
    pub(super) const fn new(node: Node<PEERS_MAX, VALUE_MAX>) -> Self {
        Self {
            node: RefCell::new(node),
            failed_saves: Cell::new(0),
            needs_poll: Signal::new(),
            lease: Cell::new(LatestLease { number: 0, term: Term(0), is_ending: true }),
            holds: Cell::new(0),
            waiting: RefCell::new(MultiWakerRegistration::new()),
        }
    }

    pub(super) fn lease(&self) -> LatestLease {
        self.lease.get()
    }

    pub(super) fn hold(&self) -> Hold<'_> {
        self.holds.update(|holds| holds + 1);
        Hold(self)
    }

    /// Waits until the latest lease meets a condition.
    pub(super) async fn wait_for(&self, condition: impl Fn(LatestLease) -> bool) -> LatestLease {
        poll_fn(|context| {
            if condition(self.lease()) {
                return Poll::Ready(self.lease());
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
            _ => {}
        }
    }

    pub(super) fn handle_command(&self, command: Command) -> Result<(), CommandError> {
        self.needs_poll.signal(());
        if command == Command::ReleaseLease && self.holds.get() > 0 {
            self.end_lease();
            return Ok(());
        }
        self.node.borrow_mut().handle_command(now(), command)
    }

    /// Releases a lease that is ending, once no work holds it.
    pub(super) fn release_unused_lease(&self) {
        let mut node = self.node.borrow_mut();
        if self.lease().is_ending && self.holds.get() == 0 && node.held_lease(now()).is_some() {
            // A lease that cannot be released runs out.
            let _ = node.handle_command(now(), Command::ReleaseLease);
        }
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
        self.0.holds.update(|holds| holds - 1);
        self.0.needs_poll.signal(());
    }
}
