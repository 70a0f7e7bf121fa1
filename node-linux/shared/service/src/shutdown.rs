//! Shutdown: the first signal ends the process gracefully, the second one at once.

use std::{
    io,
    sync::{Arc, atomic::AtomicBool},
};

use symphony_adapters::task;
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

/// Exit codes after a signal: 128 plus its number.
const EXIT_SIGNAL: i32 = 128;

/// A request to shut down, which all clones see. A role then stops being ready, hands its leadership over, finishes the
/// work in flight, and returns.
#[derive(Clone, Debug, Default)]
pub struct Shutdown {
    token: CancellationToken,
}

impl Shutdown {
    /// Returns a shutdown that only [`Shutdown::request`] triggers.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns a shutdown that SIGTERM and SIGINT trigger. A second signal ends the process at once, even if its
    /// runtime hangs, with exit code 143 (SIGTERM) or 130 (SIGINT).
    ///
    /// Call it once, within a tokio runtime.
    pub fn on_signals() -> io::Result<Self> {
        let shutdown = Self::new();
        let ending = Arc::new(AtomicBool::new(false));
        let mut streams = Vec::new();
        for kind in [SignalKind::terminate(), SignalKind::interrupt()] {
            let number = kind.as_raw_value();
            // Keep this order: at the first signal, the condition is still false.
            signal_hook::flag::register_conditional_shutdown(number, EXIT_SIGNAL + number, Arc::clone(&ending))?;
            signal_hook::flag::register(number, Arc::clone(&ending))?;
            streams.push(signal(kind)?);
        }
        for mut stream in streams {
            let shutdown = shutdown.clone();
            task::spawn(async move {
                stream.recv().await;
                tracing::info!("asked to end");
                shutdown.request();
            });
        }
        Ok(shutdown)
    }

    /// Triggers the shutdown.
    pub fn request(&self) {
        self.token.cancel();
    }

    /// Returns whether the shutdown was triggered.
    #[must_use]
    pub fn is_requested(&self) -> bool {
        self.token.is_cancelled()
    }

    /// Waits for the shutdown. Cancel safe. Returns at once after that.
    pub async fn requested(&self) {
        self.token.cancelled().await;
    }

    /// Returns a child, which can also be triggered alone.
    #[must_use]
    pub fn child(&self) -> Self {
        Self { token: self.token.child_token() }
    }

    /// Returns the token, for code without this type.
    #[must_use]
    pub fn token(&self) -> &CancellationToken {
        &self.token
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_child_ends_with_its_parent_and_not_the_other_way_round() {
        let parent = Shutdown::new();
        let first = parent.child();
        let second = parent.child();
        first.request();
        assert!(first.is_requested() && !parent.is_requested() && !second.is_requested());
        parent.request();
        second.requested().await;
    }
}
