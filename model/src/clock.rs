//! Steps of the wall clock, and what they mean for stored times.
//!
//! A machine without a battery starts with an old time, and people mistype the year. Nothing tells which of two readings
//! is the right one. So stored times stay as they are, and every decision about them must hold in both cases.

use std::{ops::RangeInclusive, time::Duration};

use serde::{Deserialize, Serialize};

/// Clocks that differ by less agree, in milliseconds.
const TOLERANCE_MS: i64 = 5_000;

/// How far a known time may lie in the future, so that new events still get later times than it. Beyond that, they
/// return to the clock.
///
/// This exceeds the usual wait of a message in the queue, so a time that a scraper has abandoned is still ahead when
/// the message is stored.
const FOLLOWED_LEAD_MAX_MS: i64 = 10 * 60_000;

/// Most steps that a [`ClockLog`] keeps.
const STEPS_MAX: usize = 200;

/// Returns whether a time is certainly wrong, because it lies after the arrival at the database.
pub fn is_ahead(at_ms: i64, arrived_at_ms: i64) -> bool {
    at_ms.saturating_sub(arrived_at_ms) > TOLERANCE_MS
}

/// Returns whether a time is so far in the future that new events need not be later.
pub fn is_far_ahead(at_ms: i64, now_ms: i64) -> bool {
    at_ms.saturating_sub(now_ms) > FOLLOWED_LEAD_MAX_MS
}

/// Returns whether `at_ms` comes from a clock that was set back after it had shown `before_ms`.
///
/// If `before_ms` is 60 minutes in the future, a time that is less than 30 minutes in the future comes from the
/// corrected clock. A time that is further ahead is an earlier reading of the wrong clock.
pub fn follows_step_back(at_ms: i64, before_ms: i64, now_ms: i64) -> bool {
    is_ahead(before_ms, now_ms) && at_ms.saturating_sub(now_ms) < before_ms.saturating_sub(now_ms) / 2
}

/// A change of the clock in which no time has passed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClockStep {
    /// The time that the clock should have shown.
    pub from_ms: i64,
    /// The time that it showed.
    pub to_ms: i64,
}

impl ClockStep {
    /// Returns the step between two readings, if they do not fit the time that has `elapsed` between them.
    pub fn between(earlier_ms: i64, later_ms: i64, elapsed: RangeInclusive<Duration>) -> Option<Self> {
        let earliest_ms = earlier_ms.saturating_add(milliseconds(*elapsed.start()));
        let latest_ms = earlier_ms.saturating_add(milliseconds(*elapsed.end()));
        let step = Self { from_ms: later_ms.max(earliest_ms).min(latest_ms), to_ms: later_ms };
        (step.size_ms().saturating_abs() > TOLERANCE_MS).then_some(step)
    }

    /// Returns the size, which is negative for a step back.
    pub fn size_ms(self) -> i64 {
        self.to_ms.saturating_sub(self.from_ms)
    }
}

/// A reading of the database's clock, and the steps that came before it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct ClockLog {
    /// The reading.
    pub read_at_ms: i64,
    /// The latest steps, the oldest first.
    pub steps: Vec<ClockStep>,
}

impl ClockLog {
    /// Moves on to a later reading, which may follow a step.
    pub fn advance(&mut self, read_at_ms: i64, step: Option<ClockStep>) {
        self.read_at_ms = read_at_ms;
        self.steps.extend(step);
        self.steps.drain(..self.steps.len().saturating_sub(STEPS_MAX));
    }

    /// Returns a time before which every row is older than `age`. Without an age, no row is.
    ///
    /// Steps do not count towards an age. After a step back, young rows may have earlier times than old ones, and then
    /// both stay.
    pub fn expiry_ms(&self, age: Option<Duration>) -> i64 {
        let Some(mut age_left_ms) = age.map(milliseconds) else { return i64::MIN };
        // Walk back from the reading. The time between two steps uses up the age, and each step only moves the
        // position.
        let mut position_ms = self.read_at_ms;
        let mut expiry_ms = position_ms.saturating_sub(age_left_ms);
        for step in self.steps.iter().rev() {
            age_left_ms -= position_ms.saturating_sub(step.to_ms).max(0);
            if age_left_ms <= 0 {
                break;
            }
            position_ms = step.from_ms;
            expiry_ms = expiry_ms.min(position_ms.saturating_sub(age_left_ms));
        }
        expiry_ms
    }
}

fn milliseconds(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);
    const HOUR_MS: i64 = 3_600_000;

    #[test]
    fn a_slow_reading_is_no_step() {
        let size = |later_ms| ClockStep::between(0, later_ms, HOUR..=2 * HOUR).map(ClockStep::size_ms);
        assert_eq!([HOUR_MS - 4_000, HOUR_MS, 2 * HOUR_MS + 4_000].map(size), [None; 3]);
        assert_eq!([0, 5 * HOUR_MS].map(size), [Some(-HOUR_MS), Some(3 * HOUR_MS)]);
    }

    #[test]
    fn no_young_row_expires_after_two_steps_and_expiry_resumes() {
        let sizes = [-500_000, -9_000, -7, 0, 7, 9_000];
        for (first, second) in sizes.into_iter().flat_map(|first| sizes.map(|second| (first, second))) {
            let mut log = ClockLog::default();
            let mut rows = Vec::new();
            for hour in 0..40 {
                let error = i64::from(hour >= 15) * first + i64::from(hour >= 19) * second;
                let now_ms = (hour + 1 + error) * HOUR_MS;
                log.advance(now_ms, ClockStep::between(log.read_at_ms, now_ms, HOUR..=HOUR));
                rows.push(now_ms);

                let expiry_ms = log.expiry_ms(Some(10 * HOUR));
                assert!(rows.iter().rev().take(11).all(|at_ms| *at_ms >= expiry_ms), "{first} {second} {hour}");
            }
            assert_eq!(log.expiry_ms(Some(10 * HOUR)), log.read_at_ms - 10 * HOUR_MS);
        }
    }
}
