//! Helpers for all tests of this crate.

use std::time::Duration;

use tokio::time::{Instant, sleep};

/// The time limit for an expected event, long enough for a busy machine.
const PATIENCE: Duration = Duration::from_secs(180);

/// Waits until a condition is true.
pub(crate) async fn eventually(condition: impl AsyncFn() -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !condition().await {
        assert!(Instant::now() < deadline, "the condition is not true within {PATIENCE:?}");
        sleep(Duration::from_millis(5)).await;
    }
}
