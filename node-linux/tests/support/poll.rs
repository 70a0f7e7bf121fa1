//! Waits for a condition. All integration tests of this package share it.

use std::time::Duration;

use tokio::time::{sleep, timeout};

/// Longest wait, enough for a busy machine.
const PATIENCE: Duration = Duration::from_secs(120);

/// Polls `condition` until it holds.
pub(crate) async fn until(what: &str, mut condition: impl AsyncFnMut() -> bool) {
    let reached = async {
        while !condition().await {
            sleep(Duration::from_millis(5)).await;
        }
    };
    assert!(timeout(PATIENCE, reached).await.is_ok(), "{what}: not within {PATIENCE:?}");
}
