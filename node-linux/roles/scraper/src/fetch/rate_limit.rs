//! Limits the rate of requests to a site.
//!
//! This is our own code, because requests must also wait for the pauses that a site asks for, and for the scraper's
//! lease.

use std::{
    fmt,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tokio::time::Instant;

/// Longest pause that a run waits for. After a longer one, the site is visited in a later run.
const WAIT_MAX: Duration = Duration::from_secs(120);

/// Longest pause. A longer one is probably a mistake.
const PAUSE_MAX: Duration = Duration::from_secs(24 * 3600);

/// Time between checks whether a lease was renewed.
const LEASE_CHECK_EVERY: Duration = Duration::from_millis(200);

/// Keeps a minimum time between the starts of requests, and the pauses that the site asks for.
pub(crate) struct RateLimiter {
    state: Mutex<PaceState>,
}

struct PaceState {
    delay: Duration,
    /// Start of the last request.
    last: Option<Instant>,
    paused_until: Instant,
    /// The pause that the site has last asked for, with its start and its full length.
    asked_pause: Option<(Instant, Duration)>,
    /// When the leader's lease for this run ends. From then on, another scraper may get the site, so requests wait.
    lease_end: Option<Instant>,
}

/// The site has asked for a pause that outlasts the run, with the time that is left of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Paused(pub(crate) Duration);

impl fmt::Display for Paused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the site asks for a pause of {} minutes (Retry-After)", self.0.as_secs().div_ceil(60))
    }
}

impl Default for RateLimiter {
    fn default() -> Self {
        let state = PaceState {
            delay: Duration::ZERO,
            last: None,
            paused_until: Instant::now(),
            asked_pause: None,
            lease_end: None,
        };
        Self { state: Mutex::new(state) }
    }
}

impl PaceState {
    fn delay_left(&self, now: Instant) -> Duration {
        let gap = self.last.map_or(Duration::ZERO, |last| self.delay.saturating_sub(now - last));
        gap.max(self.paused_until.saturating_duration_since(now))
    }
}

impl RateLimiter {
    /// Waits until the next request may start. No time is reserved, so a pause also holds requests that already wait.
    pub(crate) async fn wait(&self) -> Result<(), Paused> {
        loop {
            self.check()?;
            let wait = {
                let mut state = self.lock();
                let now = Instant::now();
                let has_lease = state.lease_end.is_none_or(|end| now < end);
                let wait = if has_lease { state.delay_left(now) } else { LEASE_CHECK_EVERY };
                if wait.is_zero() {
                    state.last = Some(now);
                    return Ok(());
                }
                wait
            };
            tokio::time::sleep(wait).await;
        }
    }

    /// Fails during a pause that is too long to wait for.
    pub(crate) fn check(&self) -> Result<(), Paused> {
        let left = self.lock().paused_until.saturating_duration_since(Instant::now());
        if left > WAIT_MAX { Err(Paused(left)) } else { Ok(()) }
    }

    /// Raises the minimum time between requests.
    pub(crate) fn raise_delay(&self, delay: Duration) {
        let mut state = self.lock();
        state.delay = state.delay.max(delay);
    }

    /// Delays all requests, because the site asked for it.
    pub(crate) fn pause(&self, duration: Duration) {
        let mut state = self.lock();
        state.paused_until = state.paused_until.max(Instant::now() + duration.min(PAUSE_MAX));
        state.asked_pause = Some((Instant::now(), duration));
    }

    /// Returns what is left of the pause that the site has last asked for. Unlike `delay_left`, it may exceed `PAUSE_MAX`.
    pub(crate) fn asked_pause_left(&self) -> Duration {
        self.lock().asked_pause.map_or(Duration::ZERO, |(start, length)| length.saturating_sub(start.elapsed()))
    }

    /// Returns the time before the next request may start, also one of another run.
    pub(crate) fn delay_left(&self) -> Duration {
        self.lock().delay_left(Instant::now()).min(PAUSE_MAX)
    }

    /// Holds requests back from `end` on, until this is called again.
    pub(crate) fn lease(&self, end: Option<Instant>) {
        self.lock().lease_end = end;
    }

    fn lock(&self) -> MutexGuard<'_, PaceState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use symphony_test_support::in_time;

    use super::*;

    fn pace(delay: Duration) -> RateLimiter {
        let pace = RateLimiter::default();
        pace.raise_delay(delay);
        pace
    }

    #[tokio::test]
    async fn requests_start_apart_and_rest_when_told() {
        let pace = pace(Duration::from_millis(20));
        let start = Instant::now();
        pace.wait().await.unwrap();
        tokio::try_join!(pace.wait(), pace.wait()).unwrap();
        assert!(start.elapsed() >= Duration::from_millis(40));
        pace.pause(Duration::from_millis(60));
        pace.wait().await.unwrap();
        assert!(start.elapsed() >= Duration::from_millis(100));
    }

    #[tokio::test]
    async fn a_pause_holds_a_request_that_already_waits() {
        let pace = pace(Duration::from_millis(20));
        pace.wait().await.unwrap();
        let pause = async { pace.pause(Duration::from_secs(u64::MAX)) };
        let (permit, ()) = tokio::join!(biased; pace.wait(), pause);
        assert!(permit.is_err_and(|Paused(left)| left <= PAUSE_MAX));
    }

    #[tokio::test]
    async fn the_first_request_waits_for_nobody() {
        let pace = pace(Duration::from_secs(3600));
        assert!(in_time(pace.wait()).await.is_ok());
    }
}
