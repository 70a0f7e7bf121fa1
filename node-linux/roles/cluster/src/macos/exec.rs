//! `symphony exec` on macOS, which refuses. Only Linux lets a guard keep all descendants of a program, and end them in
//! time.

use symphony_adapters::driver::Status;
use symphony_config as config;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::{
    NodeError,
    claim::Leases,
    job::{Job, JobMonitor},
    operate::Cluster,
};

/// The guard of a program.
pub mod guard {
    /// Returns none, because no process is a guard here.
    #[must_use]
    pub fn main() -> Option<std::process::ExitCode> {
        None
    }
}

/// A program for the leader. None can exist here.
pub(crate) enum Program {}

impl Program {
    pub(crate) fn new(_: Job, _: &config::Node) -> Result<Self, NodeError> {
        Err(NodeError::NeedsLinux("`symphony exec`"))
    }

    pub(crate) async fn supervise(
        &self,
        _: watch::Receiver<Status>,
        _: Leases,
        _: &Cluster,
        _: &JobMonitor,
        _: &CancellationToken,
    ) {
        match *self {}
    }
}
