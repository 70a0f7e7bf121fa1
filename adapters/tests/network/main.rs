//! The adapters over real sockets, also against clients and servers that stall, lie and flood.

#![allow(
    clippy::expect_used,
    clippy::indexing_slicing,
    clippy::panic,
    clippy::unwrap_used,
    reason = "a failed step fails the test"
)]

mod amqp;
mod driver;
mod flood;
mod ftp_client;
mod ftp_client_hostile;
mod ftp_server;
mod http_server;
mod mailer;
mod web_client;

use std::time::{Duration, Instant};

/// The time limit for an expected event.
const PATIENCE: Duration = Duration::from_secs(60);

/// Polls `look` until it returns a value, and returns that value.
async fn until<T>(what: &str, mut look: impl AsyncFnMut() -> Option<T>) -> T {
    let start = Instant::now();
    loop {
        if let Some(seen) = look().await {
            return seen;
        }
        assert!(start.elapsed() < PATIENCE, "{what}: not within {PATIENCE:?}");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}
