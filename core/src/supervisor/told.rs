//! The time that a driver has told the work.

use crate::Instant;

/// The end of the lease, as the work knows it.
///
/// Work may load a hardware timer with the rest of its lease. If it then fails or is dropped, nobody stops that timer.
/// So the time holds, unless the work ends in order: see [`super::Supervisor::release_lease`].
#[derive(Clone, Copy, Debug, Default)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct ToldTime {
    until: Instant,
    /// The part of that time that no orderly end gives up.
    owed_until: Instant,
    /// The runs of work that go on. Several calls can share a lease.
    runs: u32,
}

impl ToldTime {
    /// Records that the work starts.
    pub const fn run_began(&mut self) {
        self.runs = self.runs.saturating_add(1);
    }

    /// Records that the work has learned that its lease lasts until this time.
    pub fn tell(&mut self, until: Instant) {
        self.until = self.until.max(until);
    }

    /// Lets the time that was told so far hold, however the runs end.
    pub const fn owe(&mut self) {
        self.owed_until = self.until;
    }

    /// Records the end of a run. It is in order if the work has returned without an error.
    pub fn run_ended(&mut self, now: Instant, is_in_order: bool) {
        self.runs = self.runs.saturating_sub(1);
        if !is_in_order {
            self.owe();
        } else if self.runs == 0 && now >= self.owed_until {
            // No other run goes on, or has left a timer behind.
            self.until = Instant::MIN;
        }
    }

    pub(super) const fn until(self) -> Instant {
        self.until
    }
}
