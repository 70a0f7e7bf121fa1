//! The timer of periodic tasks.

use std::time::Duration;

use tokio::time::{Interval, MissedTickBehavior, interval};

/// Returns a timer that does not catch up on missed ticks.
pub(crate) fn every(period: Duration) -> Interval {
    let mut ticks = interval(period);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticks
}
