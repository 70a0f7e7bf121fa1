//! Writes and confirms the value that the members share.

use symphony_raft::supervisor::{ConfirmTask, WriteTask};

use super::{Commander, DriverError};

impl Commander {
    /// Writes the shared value, of at most [`super::VALUE_MAX`] bytes. Returns when a majority has saved it, so that the
    /// work of every later leader starts with it in [`super::Status::value`].
    ///
    /// Only the leader can write, from the first moment of its lease until its work has returned. Do not call it if a
    /// member runs the program `symphony`, which keeps addresses there.
    ///
    /// # Errors
    /// [`DriverError::Value`], within 20 election timeouts.
    pub async fn write_value(&self, value: &[u8]) -> Result<(), DriverError> {
        let value = value.to_vec();
        let mut task = WriteTask::default();
        self.finish(Box::new(move |node, now| Ok(task.step(node.node_mut(), now, &value)?))).await
    }

    /// Waits until the value that this leader has inherited is committed, but not for ever.
    pub(super) async fn confirm_value(&self) -> Result<(), DriverError> {
        let mut task = ConfirmTask::default();
        match self.finish(Box::new(move |node, now| Ok(task.step(node.node_mut(), now)?))).await {
            Err(DriverError::Value(_)) => {
                tracing::warn!("the work starts with a value that no majority has confirmed");
                Ok(())
            }
            result => result,
        }
    }
}
