//! Helpers for the tests of the manager.

pub(super) mod broker;
pub(super) mod web;

use std::time::Duration;

use symphony_adapters::http::{Bearer, WebClient};
use tokio::time::{Instant, sleep};

/// API token of the tests.
pub(super) fn bearer() -> Bearer {
    Bearer::new("token-of-the-tests").unwrap()
}

/// Returns a client with the token.
pub(super) fn client() -> WebClient {
    WebClient::new(bearer()).unwrap()
}

/// Waits until a condition is true.
pub(super) async fn wait_until(condition: impl Fn() -> bool) {
    eventually(async || condition()).await;
}

/// Waits until an asynchronous condition is true.
pub(super) async fn eventually(condition: impl AsyncFn() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(180);
    while !condition().await {
        assert!(Instant::now() < deadline, "it did not come to be");
        sleep(Duration::from_millis(5)).await;
    }
}
