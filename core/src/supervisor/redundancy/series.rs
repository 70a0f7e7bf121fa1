//! Tells something that keeps happening from something that has happened, such as restarts or interruptions.
//!
//! A *series* is a run of events, and a *gap* is the time between two of them. With ticks of 2 s:
//!
//! 1. A series is forgotten after 1,800 s without an event.
//! 2. It *lasts* once it has enough events, until three times its longest gap has passed without another. The caller
//!    says how many events are enough, and sets a least time.
//!
//! For example, five events are needed, and they come at 0, 10, 30, 70 and 150 s. The longest gap is 80 s, so the
//! series lasts from 150 s until 390 s.

use super::GRACE_TICKS;

/// The ticks without an event that end a series.
const GAP_TICKS_MAX: u16 = 45 * GRACE_TICKS;

/// A series goes on for this many of its longest gaps. A service manager may double its wait at each restart.
const QUIET_PER_LONGEST_GAP: u16 = 3;

/// Times are in ticks.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Series {
    pub(super) count: u16,
    quiet_for: u16,
    longest_gap: u16,
}

impl Series {
    pub(super) fn tick(&mut self, has_event: bool) {
        if self.count > 0 {
            self.quiet_for += 1;
        }

        if has_event {
            self.count = self.count.saturating_add(1);
            self.longest_gap = self.longest_gap.max(self.quiet_for);
            self.quiet_for = 0;
        } else if self.quiet_for > GAP_TICKS_MAX {
            *self = Self::default();
        }
    }

    /// Returns whether the series has so many events, and goes on. It does so for at least `ticks_min` after each.
    pub(super) fn lasts(self, count_min: u16, ticks_min: u16) -> bool {
        self.count >= count_min && self.quiet_for <= (self.longest_gap * QUIET_PER_LONGEST_GAP).max(ticks_min)
    }
}
