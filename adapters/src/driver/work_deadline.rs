//! The [`WorkDeadline`], shared between the threads of the work and the thread of the election.

use std::{
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use symphony_raft::supervisor::WorkDeadline;

use super::clock::Clock;

/// The work extends the deadline whenever it reads its lease. The election reads it before it releases the lease.
#[derive(Debug)]
pub(super) struct SharedDeadline {
    clock: Clock,
    deadline: Mutex<WorkDeadline>,
}

/// A run of the work. If it is dropped before [`Self::end_in_order`], the work has failed or was cancelled, and the node
/// does not release its lease before the deadline.
pub(super) struct Run<'a> {
    shared: &'a SharedDeadline,
    is_in_order: bool,
}

impl SharedDeadline {
    pub(super) fn new(clock: Clock) -> Self {
        Self { clock, deadline: Mutex::default() }
    }

    pub(super) fn begin_run(&self) -> Run<'_> {
        self.lock().run_began();
        Run { shared: self, is_in_order: false }
    }

    /// Returns the rest of the lease for the work, and extends the deadline to the end of that time.
    pub(super) fn extend_to_lease(&self, read_lease: impl FnOnce() -> Option<Duration>) -> Option<Duration> {
        // The lock comes first. Otherwise the lease could be released after it was read, and before that is recorded.
        let mut deadline = self.lock();
        let remaining = read_lease()?;
        deadline.extend_to(self.clock.now() + remaining.into());
        Some(remaining)
    }

    pub(super) fn get(&self) -> WorkDeadline {
        *self.lock()
    }

    fn lock(&self) -> MutexGuard<'_, WorkDeadline> {
        self.deadline.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Run<'_> {
    pub(super) fn end_in_order(mut self) {
        self.is_in_order = true;
    }
}

impl Drop for Run<'_> {
    fn drop(&mut self) {
        self.shared.lock().run_ended(self.shared.clock.now(), self.is_in_order);
    }
}
