//! Notices storage that fails or hangs.
//!
//! Storage is *stuck* from the moment that a save is wanted until one succeeds. If an attempt has failed, the alarm is
//! raised after more than 5 ticks, which leaves time for retries. If the save has just not ended, the storage may only
//! be slow, so the alarm waits for more than 20 ticks. With ticks of 2 s, a full disk is reported after about 12 s, and
//! a write that hangs after about 42 s.

use super::GRACE_TICKS;

/// The ticks for which a failed save may be retried without an alarm.
const RETRY_TICKS_MAX: u16 = GRACE_TICKS / 4;

#[derive(Debug, Default)]
pub(super) struct Saves {
    has_failed: bool,
    /// The ticks for which the storage has been stuck.
    stuck_ticks: u16,
}

impl Saves {
    pub(super) const fn ended(&mut self, has_succeeded: bool) {
        self.has_failed = !has_succeeded;
        if has_succeeded {
            self.stuck_ticks = 0;
        }
    }

    pub(super) const fn tick(&mut self, node_waits: bool) {
        // A driver may write only to test the disk. The node does not wait for that write, but its failure counts too.
        self.stuck_ticks = if node_waits || self.has_failed { self.stuck_ticks.saturating_add(1) } else { 0 };
    }

    pub(super) const fn are_failing(&self) -> bool {
        self.stuck_ticks > if self.has_failed { RETRY_TICKS_MAX } else { GRACE_TICKS }
    }
}
