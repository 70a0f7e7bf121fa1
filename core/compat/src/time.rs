//! Conversions between the ticks of `embassy-time` and the microseconds of `symphony-raft`. They saturate, while those
//! of `embassy-time` overflow.

use embassy_time::{Duration, Instant, TICK_HZ};
use symphony_raft as raft;

const MICROS_HZ: u64 = 1_000_000;

/// Rounds down.
pub(crate) fn to_instant(instant: Instant) -> raft::Instant {
    raft::Instant::from_micros(scale(instant.as_ticks(), TICK_HZ, MICROS_HZ, 0))
}

/// Rounds down.
pub(crate) fn to_duration(duration: Duration) -> raft::Duration {
    raft::Duration::from_micros(scale(duration.as_ticks(), TICK_HZ, MICROS_HZ, 0))
}

/// Rounds up, so that a deadline has passed when the program wakes up.
pub(crate) fn from_instant(instant: raft::Instant) -> Instant {
    Instant::from_ticks(scale(instant.as_micros(), MICROS_HZ, TICK_HZ, MICROS_HZ - 1))
}

/// Rounds down, so that a lease never grows.
pub(crate) fn from_duration(duration: raft::Duration) -> Duration {
    Duration::from_ticks(scale(duration.as_micros(), MICROS_HZ, TICK_HZ, 0))
}

/// Rounds down.
pub(crate) fn millis(duration: raft::Duration) -> u32 {
    u32::try_from(duration.as_millis()).unwrap_or(u32::MAX)
}

/// Computes `(count * to_hz + rounding) / from_hz` without integers of 128 bits, which are large code on a board.
fn scale(count: u64, from_hz: u64, to_hz: u64, rounding: u64) -> u64 {
    (count / from_hz).saturating_mul(to_hz).saturating_add((count % from_hz * to_hz + rounding) / from_hz)
}
