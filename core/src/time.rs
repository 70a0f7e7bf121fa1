//! Time: the readings of a monotonic clock that the program supplies.
//!
//! Arithmetic saturates instead of overflowing, so no clock reading can make the core panic.
//! On boards it is not inlined, which saves a supervised node 2,400 bytes on a Cortex-M3.

use core::ops::{Add, AddAssign, Mul, Sub};

use serde::{Deserialize, Serialize};

/// A reading of the program's monotonic clock: microseconds since any fixed moment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Instant(#[serde(serialize_with = "crate::encoding::varint")] u64);

/// A length of time, in microseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Duration(#[serde(serialize_with = "crate::encoding::varint")] u64);

impl Instant {
    /// The earliest instant.
    pub const MIN: Self = Self(0);
    /// The latest instant.
    pub const MAX: Self = Self(u64::MAX);

    /// Returns the instant at which the clock has counted this many microseconds.
    #[must_use]
    pub const fn from_micros(micros: u64) -> Self {
        Self(micros)
    }

    /// Returns the instant at which the clock has counted this many milliseconds.
    #[must_use]
    pub const fn from_millis(millis: u64) -> Self {
        Self(millis.saturating_mul(1_000))
    }

    /// Returns the instant at which the clock has counted this many seconds.
    #[must_use]
    pub const fn from_secs(secs: u64) -> Self {
        Self(secs.saturating_mul(1_000_000))
    }

    /// Returns the clock reading in microseconds.
    #[must_use]
    pub const fn as_micros(self) -> u64 {
        self.0
    }
}

impl Duration {
    /// No time.
    pub const ZERO: Self = Self(0);
    /// The longest duration.
    pub const MAX: Self = Self(u64::MAX);

    /// Returns a duration of this many microseconds.
    #[must_use]
    pub const fn from_micros(micros: u64) -> Self {
        Self(micros)
    }

    /// Returns a duration of this many milliseconds.
    #[must_use]
    pub const fn from_millis(millis: u64) -> Self {
        Self(millis.saturating_mul(1_000))
    }

    /// Returns a duration of this many seconds.
    #[must_use]
    pub const fn from_secs(secs: u64) -> Self {
        Self(secs.saturating_mul(1_000_000))
    }

    /// Returns the duration in microseconds.
    #[must_use]
    pub const fn as_micros(self) -> u64 {
        self.0
    }

    /// Returns the duration in whole milliseconds, rounded down.
    #[must_use]
    pub const fn as_millis(self) -> u64 {
        self.0 / 1_000
    }
}

impl Add<Duration> for Instant {
    type Output = Self;

    #[cfg_attr(target_os = "none", inline(never))]
    fn add(self, duration: Duration) -> Self {
        Self(self.0.saturating_add(duration.0))
    }
}

impl AddAssign<Duration> for Instant {
    fn add_assign(&mut self, duration: Duration) {
        *self = *self + duration;
    }
}

impl Sub<Duration> for Instant {
    type Output = Self;

    #[cfg_attr(target_os = "none", inline(never))]
    fn sub(self, duration: Duration) -> Self {
        Self(self.0.saturating_sub(duration.0))
    }
}

/// The time from `earlier` to `self`; zero if `earlier` is in fact later.
impl Sub for Instant {
    type Output = Duration;

    #[cfg_attr(target_os = "none", inline(never))]
    fn sub(self, earlier: Self) -> Duration {
        Duration(self.0.saturating_sub(earlier.0))
    }
}

impl Add for Duration {
    type Output = Self;

    #[cfg_attr(target_os = "none", inline(never))]
    fn add(self, other: Self) -> Self {
        Self(self.0.saturating_add(other.0))
    }
}

/// The difference; zero if `other` is longer.
impl Sub for Duration {
    type Output = Self;

    #[cfg_attr(target_os = "none", inline(never))]
    fn sub(self, other: Self) -> Self {
        Self(self.0.saturating_sub(other.0))
    }
}

impl Mul<u32> for Duration {
    type Output = Self;

    #[inline(never)] // Saves 650 bytes on a Cortex-M0+.
    fn mul(self, factor: u32) -> Self {
        Self(self.0.saturating_mul(factor.into()))
    }
}

/// Rounds down to microseconds.
impl From<core::time::Duration> for Duration {
    fn from(duration: core::time::Duration) -> Self {
        Self(u64::try_from(duration.as_micros()).unwrap_or(u64::MAX))
    }
}

impl From<Duration> for core::time::Duration {
    fn from(duration: Duration) -> Self {
        Self::from_micros(duration.0)
    }
}

#[cfg(feature = "embassy-time")]
impl From<embassy_time::Instant> for Instant {
    fn from(instant: embassy_time::Instant) -> Self {
        Self(instant.as_micros())
    }
}

/// Rounds up to ticks.
#[cfg(feature = "embassy-time")]
impl From<Instant> for embassy_time::Instant {
    fn from(instant: Instant) -> Self {
        Self::from_ticks(embassy_time::Duration::from(instant - Instant::MIN).as_ticks())
    }
}

/// Rounds down to microseconds.
#[cfg(feature = "embassy-time")]
impl From<embassy_time::Duration> for Duration {
    fn from(duration: embassy_time::Duration) -> Self {
        // `as_micros` would overflow for `Duration::MAX`, which stands for no timeout.
        let micros = u128::from(duration.as_ticks()) * 1_000_000 / u128::from(embassy_time::TICK_HZ);
        Self(u64::try_from(micros).unwrap_or(u64::MAX))
    }
}

/// Rounds up to ticks.
#[cfg(feature = "embassy-time")]
impl From<Duration> for embassy_time::Duration {
    fn from(duration: Duration) -> Self {
        Self::try_from_micros(duration.0).unwrap_or(Self::MAX)
    }
}

/// A deadline that is set, put off, and expires once.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "record", derive(Serialize, Deserialize))]
pub(crate) struct Timer(Instant);

impl Timer {
    pub(crate) const STOPPED: Self = Self(Instant::MAX);

    pub(crate) fn start(&mut self, deadline: Instant) {
        self.0 = deadline;
    }

    /// Moves the deadline to `deadline` if it is earlier now. Does not start a stopped timer.
    pub(crate) fn put_off(&mut self, deadline: Instant) {
        self.0 = self.0.max(deadline);
    }

    pub(crate) fn stop(&mut self) {
        *self = Self::STOPPED;
    }

    /// Returns whether the deadline has passed, and stops the timer if so.
    pub(crate) fn expire(&mut self, now: Instant) -> bool {
        let expired = self.0 <= now && self.0 != Instant::MAX;
        if expired {
            self.stop();
        }
        expired
    }

    /// Returns the deadline; [`Instant::MAX`] if the timer is stopped.
    pub(crate) const fn deadline(self) -> Instant {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arithmetic_saturates() {
        let second = Duration::from_secs(1);
        assert_eq!(Instant::MIN - second, Instant::MIN);
        assert_eq!(Instant::MAX + second, Instant::MAX);
        assert_eq!(Instant::MIN - Instant::from_secs(5), Duration::ZERO);
        assert_eq!(Duration::MAX + second, Duration::MAX);
        assert_eq!(Duration::MAX * 2, Duration::MAX);
        assert_eq!(second - Duration::from_secs(2), Duration::ZERO);
        assert_eq!(Instant::from_secs(u64::MAX), Instant::MAX);
        assert_eq!(Duration::from(core::time::Duration::MAX), Duration::MAX);
    }

    #[test]
    fn a_timer_expires_once() {
        let mut timer = Timer::STOPPED;
        assert!(!timer.expire(Instant::MAX), "a stopped timer does not expire");
        timer.start(Instant::from_micros(5));
        assert!(!timer.expire(Instant::from_micros(4)));
        assert!(timer.expire(Instant::from_micros(5)));
        assert!(!timer.expire(Instant::from_micros(6)));
        assert_eq!(timer.deadline(), Instant::MAX);
    }
}
