//! Leases, measured by a clock that also runs while the machine sleeps.

mod clock;

use std::{ops::Add, time::Duration};

/// A time of `CLOCK_BOOTTIME`, or of `CLOCK_MONOTONIC_RAW` on macOS.
///
/// `std::time::Instant` stops while the machine sleeps. After a resume, a lease that has ended for other machines would
/// still seem to be valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BootTime(Duration);

impl BootTime {
    /// Returns the current time.
    #[must_use]
    pub fn now() -> Self {
        Self(clock::since_boot())
    }

    /// Returns the time since the machine started, which all its processes agree on.
    #[must_use]
    pub fn since_boot(self) -> Duration {
        self.0
    }

    /// Returns the time since `earlier`, or zero if that is later.
    #[must_use]
    pub fn saturating_since(self, earlier: Self) -> Duration {
        self.0.saturating_sub(earlier.0)
    }
}

impl Add<Duration> for BootTime {
    type Output = Self;

    fn add(self, duration: Duration) -> Self {
        Self(self.0.saturating_add(duration))
    }
}

/// An exclusive right for a limited time: to act as leader, or to process a claimed row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Lease {
    until: BootTime,
}

impl Lease {
    /// Returns a lease. `start` is the time just before it was requested. With a later time, the lease would seem to
    /// last longer than others grant it.
    #[must_use]
    pub fn new(start: BootTime, duration: Duration) -> Self {
        Self { until: start + duration }
    }

    /// Returns the remaining time, or none if the lease has ended.
    #[must_use]
    pub fn remaining(self) -> Option<Duration> {
        self.remaining_at(BootTime::now())
    }

    /// Returns the remaining time at `now`, or none if the lease has ended by then.
    #[must_use]
    pub fn remaining_at(self, now: BootTime) -> Option<Duration> {
        Some(self.until.saturating_since(now)).filter(|left| !left.is_zero())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lease_ends_after_its_duration() {
        let start = BootTime::now();
        let second = Duration::from_secs(1);
        let lease = Lease::new(start, 3 * second);
        assert_eq!(lease.remaining_at(start + second), Some(2 * second));
        assert_eq!(lease.remaining_at(start + 3 * second), None);
        assert_eq!(lease.remaining_at(start + 100 * second), None);
    }
}
