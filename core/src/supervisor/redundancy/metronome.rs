//! A regular moment that wakes nobody up, but comes with the next update.

use crate::{Duration, Instant};

#[derive(Debug)]
pub(super) struct Metronome {
    pub(super) interval: Duration,
    latest: Instant,
}

impl Metronome {
    pub(super) const fn new(interval: Duration) -> Self {
        Self { interval, latest: Instant::MIN }
    }

    /// Returns whether the next moment has come. A process that was frozen gets only one, because it has not listened.
    pub(super) fn advance(&mut self, now: Instant) -> bool {
        // The clock may have gone back.
        self.latest = self.latest.min(now);
        let due_at = self.latest + self.interval;
        if now < due_at {
            return false;
        }

        self.latest = if now - due_at < self.interval { due_at } else { now };
        true
    }
}
