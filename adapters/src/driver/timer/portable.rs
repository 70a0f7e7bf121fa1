//! A timer for systems without timerfd, with a resolution of a millisecond.

use std::{io, time::Duration};

use crate::lease::{BootTime, Lease};

/// Longest time between two readings of the clock. Tokio's timer stops while the machine sleeps, so a deadline that
/// passes then is noticed this long after the machine wakes.
const STEP_MAX: Duration = Duration::from_millis(50);

/// A timer on the clock that keeps running while the machine sleeps.
pub(in crate::driver) struct Timer;

impl Timer {
    /// Creates a timer. Only Linux's timer can fail here.
    pub(in crate::driver) fn new() -> io::Result<Self> {
        Ok(Self)
    }

    /// Waits for at least `wait`.
    pub(in crate::driver) async fn wait(&self, wait: Duration) {
        wait_on(BootTime::now, wait).await;
    }
}

async fn wait_on(mut clock: impl FnMut() -> BootTime, wait: Duration) {
    let period = Lease::new(clock(), wait);
    // Without this, a loop of empty waits would keep the runtime from noticing datagrams.
    tokio::task::yield_now().await;
    while let Some(left) = period.remaining_at(clock()) {
        tokio::time::sleep(left.min(STEP_MAX)).await;
    }
}

#[cfg(test)]
mod tests {
    use symphony_test_support::in_time;

    use super::*;

    #[tokio::test]
    async fn a_wait_ends_when_the_machine_has_slept_past_its_deadline() {
        let hour = Duration::from_secs(3600);
        let start = BootTime::now();
        let mut readings = [start, start, start + hour].into_iter();

        let wait = wait_on(|| readings.next().unwrap(), hour);
        in_time(wait).await.unwrap();
        assert_eq!(readings.next(), None);
    }
}
