//! Exponential backoff with jitter.

use std::time::Duration;

/// Waits between attempts: they double from `min` to `max`.
///
/// Each wait is drawn from the upper half of its span, so that clients which failed together do not come back together.
#[derive(Clone, Debug)]
pub struct Backoff {
    min: Duration,
    max: Duration,
    next: Duration,
}

impl Backoff {
    /// Returns a backoff whose first wait is at most `min`.
    #[must_use]
    pub const fn new(min: Duration, max: Duration) -> Self {
        Self { min, max, next: min }
    }

    /// Returns a backoff after this many failed attempts, for a count that survives restarts.
    #[must_use]
    pub fn after(failures: u32, min: Duration, max: Duration) -> Self {
        Self { min, max, next: min.saturating_mul(2_u32.saturating_pow(failures)).min(max) }
    }

    /// Returns the wait before the next attempt.
    pub fn next_wait(&mut self) -> Duration {
        // Without random numbers, all clients wait the whole span.
        let random = f64::from(getrandom::u32().unwrap_or(u32::MAX)) / f64::from(u32::MAX);
        self.next_wait_without_jitter().mul_f64(0.5 + random / 2.0)
    }

    /// Returns the whole span as the next wait, for attempts that compete with no other client.
    pub fn next_wait_without_jitter(&mut self) -> Duration {
        let wait = self.next;
        self.next = self.next.saturating_mul(2).min(self.max);
        wait
    }

    /// Starts over after a success.
    pub const fn reset(&mut self) {
        self.next = self.min;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_double_up_to_the_longest_and_start_over_after_a_success() {
        let mut backoff = Backoff::new(Duration::from_millis(100), Duration::from_millis(350));
        for span in [100, 200, 350, 350] {
            let wait = backoff.next_wait().as_millis();
            assert!((span / 2..=span).contains(&wait), "{wait} of {span}");
        }
        backoff.reset();
        assert!(backoff.next_wait() <= Duration::from_millis(100));
    }
}
