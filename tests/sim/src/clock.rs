//! The monotonic clock of a machine. It runs fast or slow, and in some runs it jumps, stops or wraps.

use symphony_raft::{Duration, Instant};

/// The rate of a correct clock: parts per million of true time.
pub const RATE_TRUE_PPM: u64 = 1_000_000;

/// For a clock that does not wrap within any run.
pub const NEVER_WRAPS: u64 = u64::MAX;

/// The time after which a 32-bit millisecond counter starts again at zero: 49.7 days, in microseconds.
pub const WRAPS_AFTER_32_BITS: u64 = (1 << 32) * 1_000;

/// A clock. It shows `local_us` at the true time `since_us`, and runs at a constant rate from then on.
#[derive(Clone, Debug)]
pub struct Clock {
    rate_ppm: u64,
    since_us: u64,
    local_us: u64,
    /// The clock starts again at zero whenever it reaches this.
    wraps_us: u64,
}

impl Clock {
    /// Returns a clock that shows `local_us` at the true time `now_us`.
    #[must_use]
    pub fn new(rate_ppm: u64, now_us: u64, local_us: u64) -> Self {
        Self { rate_ppm, since_us: now_us, local_us, wraps_us: NEVER_WRAPS }
    }

    /// Returns the clock with another range: it starts again at zero whenever it reaches `wraps_us`.
    #[must_use]
    pub fn wrapping(self, wraps_us: u64) -> Self {
        Self { wraps_us, ..self }
    }

    /// Returns what the clock shows.
    #[must_use]
    pub fn local(&self, now_us: u64) -> Instant {
        Instant::from_micros(self.local_us(now_us) % self.wraps_us)
    }

    /// Returns the true time at which a timer of the length `wait` ends that starts at `now_us`. Timers are on time
    /// even if the clock wraps meanwhile.
    #[must_use]
    pub fn timer_end(&self, now_us: u64, wait: Duration) -> u64 {
        let end_us = self.local_us(now_us).saturating_add(wait.as_micros());
        let ahead = u128::from(end_us.saturating_sub(self.local_us));
        let true_us = (ahead * u128::from(RATE_TRUE_PPM)).div_ceil(u128::from(self.rate_ppm));
        self.since_us.saturating_add(u64::try_from(true_us).unwrap_or(u64::MAX))
    }

    /// Sets the clock forward.
    pub fn jump(&mut self, now_us: u64, by_us: u64) {
        self.set(now_us, self.local_us(now_us).saturating_add(by_us));
    }

    /// Sets the clock back.
    pub fn fall_back(&mut self, now_us: u64, by_us: u64) {
        self.set(now_us, self.local_us(now_us).saturating_sub(by_us));
    }

    /// Stops the clock for a while.
    pub fn stall(&mut self, now_us: u64, for_us: u64) {
        let local_us = self.local_us(now_us);
        self.set(now_us.saturating_add(for_us), local_us);
    }

    /// Makes the clock show `local_us` until the true time `since_us`, and run from then on.
    pub fn set(&mut self, since_us: u64, local_us: u64) {
        (self.since_us, self.local_us) = (since_us, local_us);
    }

    fn local_us(&self, now_us: u64) -> u64 {
        let passed = now_us.saturating_sub(self.since_us);
        // Most times are short, and a division of 128 bits is slow.
        let counted = passed.checked_mul(self.rate_ppm).map_or_else(
            || u128::from(passed) * u128::from(self.rate_ppm) / u128::from(RATE_TRUE_PPM),
            |product| u128::from(product / RATE_TRUE_PPM),
        );
        self.local_us.saturating_add(u64::try_from(counted).unwrap_or(u64::MAX))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timer_ends_as_soon_as_the_clock_has_counted_its_length() {
        for rate_ppm in [900_000, 1_000_000, 1_100_000, 999_983] {
            let clock = Clock::new(rate_ppm, 77, 1_000);
            for wait in [0, 1, 500, 999_999_999].map(Duration::from_micros) {
                let end = clock.timer_end(77, wait);
                let target = clock.local(77) + wait;
                assert!(clock.local(end) >= target);
                assert!(end == 77 || clock.local(end - 1) < target);
            }
        }
    }

    #[test]
    fn a_timer_ends_on_time_although_the_clock_wraps() {
        let clock = Clock::new(RATE_TRUE_PPM, 0, 900).wrapping(1_000);
        assert_eq!(clock.local(99), Instant::from_micros(999));
        assert_eq!(clock.local(100), Instant::from_micros(0));
        assert_eq!(clock.timer_end(50, Duration::from_micros(100)), 150);
    }
}
