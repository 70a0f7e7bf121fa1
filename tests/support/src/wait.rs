//! The one way in which tests wait. A wait fails only after minutes without progress, so the speed of the machine does not
//! decide a test.

use std::{
    panic::Location,
    pin::pin,
    thread,
    time::{Duration, Instant},
};

/// How long a wait goes on without progress. It is also the timeout of a test's own requests and sockets.
///
/// `symphony dev --once` gives up a minute earlier, and says what is missing.
pub const PATIENCE: Duration = Duration::from_secs(360);

const PAUSE_MIN: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_millis(200);

/// The error of a wait that has made no progress for [`PATIENCE`].
#[derive(Debug, PartialEq, Eq)]
pub struct Stalled;

/// The state of a wait, for a loop that none of the functions fits.
///
/// ```
/// # let mut rows = 0;
/// # let mut count_rows = || { rows += 50; rows };
/// let mut wait = symphony_test_support::Wait::start();
/// while let rows @ ..100 = count_rows() {
///     wait.note_progress(rows);
///     assert!(!wait.has_stalled(), "only {rows} rows");
///     std::thread::sleep(wait.pause());
/// }
/// ```
#[derive(Debug)]
pub struct Wait {
    progress: usize,
    progress_at: Instant,
    started_at: Instant,
}

impl Wait {
    /// Starts a wait that has no progress yet.
    #[must_use]
    pub fn start() -> Self {
        let now = Instant::now();
        Self { progress: 0, progress_at: now, started_at: now }
    }

    /// Notes how much is done, such as a number of stored items. Only a new maximum is progress.
    pub fn note_progress(&mut self, progress: usize) {
        self.note_progress_at(progress, Instant::now());
    }

    /// Returns whether there has been no progress for [`PATIENCE`].
    #[must_use]
    pub fn has_stalled(&self) -> bool {
        self.has_stalled_at(Instant::now())
    }

    /// Returns the pause before the next check. It grows with the wait, because each check takes processor time from the
    /// work that is waited for.
    #[must_use]
    pub fn pause(&self) -> Duration {
        (self.started_at.elapsed() / 8).clamp(PAUSE_MIN, PAUSE_MAX)
    }

    fn note_progress_at(&mut self, progress: usize, now: Instant) {
        if progress > self.progress {
            self.progress = progress;
            self.progress_at = now;
        }
    }

    fn has_stalled_at(&self, now: Instant) -> bool {
        now - self.progress_at > PATIENCE
    }
}

/// The result of a check: `false` and `None` let the wait go on.
pub trait Check {
    /// What the wait returns.
    type Found;

    /// Returns a value if the wait is over.
    fn found(self) -> Option<Self::Found>;
}

impl Check for bool {
    type Found = ();

    fn found(self) -> Option<()> {
        self.then_some(())
    }
}

impl<T> Check for Option<T> {
    type Found = T;

    fn found(self) -> Option<T> {
        self
    }
}

/// Polls `check` until it returns `true` or a value, and returns that value. Panics if the wait stalls.
pub async fn until<C: Check, F: Future<Output = C>>(what: &str, mut check: impl FnMut() -> F) -> C::Found {
    let wait = Wait::start();
    loop {
        if let Some(found) = check().await.found() {
            return found;
        }
        assert!(!wait.has_stalled(), "{what}: not within {PATIENCE:?}");
        tokio::time::sleep(wait.pause()).await;
    }
}

/// Works like [`until`]. A failure names the line of the call.
#[track_caller]
pub fn eventually<F: Future<Output = bool>>(condition: impl FnMut() -> F) -> impl Future<Output = ()> {
    let what = format!("the condition at {}", Location::caller());
    async move { until(&what, condition).await }
}

/// Polls `count` until it has reached `goal`, however long that takes. Panics if the count stalls.
pub async fn until_count<F: Future<Output = usize>>(what: &str, goal: usize, mut count: impl FnMut() -> F) {
    let mut wait = Wait::start();
    loop {
        let done = count().await;
        if done >= goal {
            return;
        }
        wait.note_progress(done);
        assert!(!wait.has_stalled(), "{what}: {done} of {goal}, and no more within {PATIENCE:?}");
        tokio::time::sleep(wait.pause()).await;
    }
}

/// Blocks until `condition` holds. Returns false if the wait stalls, so that the caller can show its logs.
#[must_use]
pub fn wait_until(mut condition: impl FnMut() -> bool) -> bool {
    let wait = Wait::start();
    while !condition() {
        if wait.has_stalled() {
            return false;
        }
        thread::sleep(wait.pause());
    }
    true
}

/// Waits for one event, such as the next message of a channel.
pub async fn in_time<F: IntoFuture>(event: F) -> Result<F::Output, Stalled> {
    tokio::time::timeout(PATIENCE, event).await.map_err(|_| Stalled)
}

/// Waits for long work while its `progress` rises, such as the number of pages that it has fetched.
pub async fn in_time_with_progress<F: Future>(
    work: F,
    mut progress: impl FnMut() -> usize,
) -> Result<F::Output, Stalled> {
    let mut work = pin!(work);
    let mut wait = Wait::start();
    while !wait.has_stalled() {
        if let Ok(output) = tokio::time::timeout(PAUSE_MAX, &mut work).await {
            return Ok(output);
        }
        wait.note_progress(progress());
    }
    Err(Stalled)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MOMENT: Duration = Duration::from_millis(1);

    #[test]
    fn a_wait_goes_on_for_as_long_as_there_is_progress() {
        let mut wait = Wait::start();
        let mut now = wait.started_at;
        for progress in 1..100 {
            now += PATIENCE;
            assert!(!wait.has_stalled_at(now));
            wait.note_progress_at(progress, now);
        }
        assert!(wait.has_stalled_at(now + PATIENCE + MOMENT));
    }

    #[test]
    fn a_count_that_falls_and_recovers_is_no_progress() {
        let mut wait = Wait::start();
        let start = wait.started_at;
        wait.note_progress_at(5, start);
        for progress in [5, 0, 5] {
            wait.note_progress_at(progress, start + PATIENCE);
        }
        assert!(wait.has_stalled_at(start + PATIENCE + MOMENT));
    }
}
