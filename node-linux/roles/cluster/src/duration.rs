//! Converts durations to the whole numbers that reports contain.

use std::time::Duration;

pub(crate) fn millis(time: Duration) -> u64 {
    micros(time) / 1000
}

pub(crate) fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}
