//! Notices storage that fails or hangs.

use super::GRACE;

/// The ticks that the retries of a failed save get. A save that is only slow gets the whole grace time.
const RETRY_TIME: u16 = GRACE / 4;

#[derive(Debug, Default)]
pub(super) struct Saves {
    has_failed: bool,
    /// The ticks in which a save was wanted, since one has succeeded.
    stuck_for: u16,
}

impl Saves {
    pub(super) const fn ended(&mut self, has_succeeded: bool) {
        self.has_failed = !has_succeeded;
        if has_succeeded {
            self.stuck_for = 0;
        }
    }

    pub(super) const fn tick(&mut self, node_waits: bool) {
        // The node does not wait for a write with which its driver only tests the disk.
        self.stuck_for = if node_waits || self.has_failed { self.stuck_for.saturating_add(1) } else { 0 };
    }

    pub(super) const fn are_failing(&self) -> bool {
        self.stuck_for > if self.has_failed { RETRY_TIME } else { GRACE }
    }
}
