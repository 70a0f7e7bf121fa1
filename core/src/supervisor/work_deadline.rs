//! The time until which the work may act on its lease.

use crate::Instant;

/// The latest end of the lease that a driver has reported to the work.
///
/// Work may load a hardware timer with the rest of its lease, for example to keep an output on. If the work then fails
/// or is dropped, nobody stops that timer. So the node does not release its lease before this deadline: see
/// [`super::Supervisor::release_lease`]. Only work that ends in order, by returning without an error, cancels it.
#[derive(Clone, Copy, Debug, Default)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct WorkDeadline {
    until: Instant,
    /// Before this time, the deadline cannot be cancelled, because failed work may have left a timer running.
    binding_until: Instant,
    /// How many runs of the work go on. Several calls can share a lease.
    runs: u32,
}

impl WorkDeadline {
    /// Records that a run of the work starts.
    pub const fn run_began(&mut self) {
        self.runs = self.runs.saturating_add(1);
    }

    /// Records that the work has learned that its lease lasts until this time.
    pub fn extend_to(&mut self, until: Instant) {
        self.until = self.until.max(until);
    }

    /// Makes the present deadline hold even if all runs end in order.
    pub const fn make_binding(&mut self) {
        self.binding_until = self.until;
    }

    /// Records the end of a run. It is in order if the work has returned without an error.
    pub fn run_ended(&mut self, now: Instant, is_in_order: bool) {
        self.runs = self.runs.saturating_sub(1);
        if !is_in_order {
            self.make_binding();
        } else if self.runs == 0 && now >= self.binding_until {
            // No other run goes on, and no failed run has left a timer behind. So the deadline is cancelled.
            self.until = Instant::MIN;
        }
    }

    pub(super) const fn until(self) -> Instant {
        self.until
    }
}
