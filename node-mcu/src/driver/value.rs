//! Writes the value that the members share.

use embassy_futures::yield_now;
use symphony_raft::{ValueError, supervisor::WriteTask};

use super::Handle;
use crate::board::now;

impl Handle<'_> {
    /// Writes the shared value, of at most [`crate::VALUE_MAX`] bytes. Returns when a majority has saved it, so that the
    /// work of every later leader starts with it: `handle.with_status(|status| status.node.document().value() …)`.
    ///
    /// Only the leader can write, from the first moment of its lease until its work has returned. Each new value wears
    /// the flash of all members. Do not call it if a member runs the program `symphony`, which keeps addresses there.
    ///
    /// Frequent values first wait for some seconds: see [`super::Config::erasures`].
    ///
    /// # Errors
    /// [`ValueError`], within 20 election timeouts.
    pub async fn write_value(&self, value: &[u8]) -> Result<(), ValueError> {
        // A caller that retries in a loop must not block the runner.
        yield_now().await;

        let mut task = WriteTask::default();
        self.shared.finish(|node| node.step_write(now(), &mut task, value)).await
    }
}
