//! Decides when a server that stops closes a connection.
//!
//! Clients repeat a request when a connection that they reuse is closed, but not when a new one is. So a new connection
//! gets some time for its first request.

use std::time::Duration;

use tokio::{
    sync::Notify,
    time::{Instant, timeout_at},
};
use tokio_util::sync::CancellationToken;

/// The shutdown of a server, as one connection sees it.
pub(super) struct Drain {
    pub(super) shutdown: CancellationToken,
    grace_end: Instant,
    request: Notify,
}

impl Drain {
    /// Starts the grace of a connection that has just been accepted.
    pub(super) fn new(shutdown: CancellationToken, grace: Duration) -> Self {
        Self { shutdown, grace_end: Instant::now() + grace, request: Notify::new() }
    }

    /// Ends the grace, because a request has arrived.
    pub(super) fn note_request(&self) {
        self.request.notify_one();
    }

    /// Waits until the connection should take no further request.
    pub(super) async fn due(&self) {
        self.shutdown.cancelled().await;
        let _ = timeout_at(self.grace_end, self.request.notified()).await;
    }
}
