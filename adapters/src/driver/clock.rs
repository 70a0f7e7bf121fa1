//! The election's clock. It keeps running while the machine sleeps.

use std::time::Duration;

use symphony_raft::Instant;

use crate::lease::{BootTime, Lease};

/// Time since the start of an election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Clock {
    start: BootTime,
}

impl Clock {
    pub(super) fn start() -> Self {
        Self { start: BootTime::now() }
    }

    pub(super) fn now(self) -> Instant {
        Instant::MIN + BootTime::now().saturating_since(self.start).into()
    }

    /// Returns a lease that ends `left` after `now`.
    pub(super) fn lease(self, now: Instant, left: symphony_raft::Duration) -> Lease {
        Lease::new(self.start + Duration::from_micros(now.as_micros()), left.into())
    }
}
