//! Tells a member that keeps restarting from one that is maintained. Its peers count, because the member forgets.

use super::GRACE;

/// The restarts that make a loop. A change of the key takes up to three, and an update one more.
const LOOP_MIN: u16 = 5;

/// The ticks without a restart that end every series: ten minutes with the shortest grace time.
const GAP_MAX: u16 = 20 * GRACE;

/// A loop has ended after this many of its longest gaps. A service manager may double its wait at each restart.
const QUIET_GAPS: u16 = 3;

/// A series of restarts. Times are in ticks.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Restarts {
    count: u16,
    quiet_for: u16,
    longest_gap: u16,
}

impl Restarts {
    pub(super) fn tick(&mut self, has_restarted: bool) {
        if self.count > 0 {
            self.quiet_for += 1;
        }

        if has_restarted {
            self.count = self.count.saturating_add(1);
            self.longest_gap = self.longest_gap.max(self.quiet_for);
            self.quiet_for = 0;
        } else if self.quiet_for > self.quiet_needed() {
            *self = Self::default();
        }
    }

    pub(super) const fn is_loop(self) -> bool {
        self.count >= LOOP_MIN
    }

    fn quiet_needed(self) -> u16 {
        if self.is_loop() { (self.longest_gap * QUIET_GAPS).clamp(GRACE, GAP_MAX) } else { GAP_MAX }
    }
}
