//! The time that the work was told, which the work's threads share with the election's.

use std::{
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use symphony_raft::supervisor::ToldTime;

use super::clock::Clock;

#[derive(Debug)]
pub(super) struct Told {
    clock: Clock,
    time: Mutex<ToldTime>,
}

/// A run of the work. If it is dropped before [`Self::end_in_order`], the time that it was told holds.
pub(super) struct Run<'a> {
    told: &'a Told,
    is_in_order: bool,
}

impl Told {
    pub(super) fn new(clock: Clock) -> Self {
        Self { clock, time: Mutex::default() }
    }

    pub(super) fn begin_run(&self) -> Run<'_> {
        self.lock().run_began();
        Run { told: self, is_in_order: false }
    }

    /// Reads the rest of the lease for the work, and records it.
    pub(super) fn tell(&self, read_lease: impl FnOnce() -> Option<Duration>) -> Option<Duration> {
        // The lock comes first. Otherwise the lease could be released after it was read, and before that is recorded.
        let mut time = self.lock();
        let remaining = read_lease()?;
        time.tell(self.clock.now() + remaining.into());
        Some(remaining)
    }

    pub(super) fn time(&self) -> ToldTime {
        *self.lock()
    }

    fn lock(&self) -> MutexGuard<'_, ToldTime> {
        self.time.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Run<'_> {
    pub(super) fn end_in_order(mut self) {
        self.is_in_order = true;
    }
}

impl Drop for Run<'_> {
    fn drop(&mut self) {
        self.told.lock().run_ended(self.told.clock.now(), self.is_in_order);
    }
}
