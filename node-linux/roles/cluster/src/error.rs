//! Errors of a node.

use symphony_adapters::{driver::DriverError, http::ClientError};
use symphony_service::ServiceError;
use thiserror::Error;

use crate::{election::ElectionError, executable::NotExecutable};

/// An error that ended a node.
#[derive(Debug, Error)]
pub enum NodeError {
    /// The process or its HTTP server failed.
    #[error(transparent)]
    Service(#[from] ServiceError),
    /// The election did not start.
    #[error(transparent)]
    Election(#[from] ElectionError),
    /// The driver of the election failed.
    #[error(transparent)]
    Driver(#[from] DriverError),
    /// The HTTP client cannot be set up.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The program of `exec` cannot be started.
    #[error(transparent)]
    Program(NotExecutable),
    /// The hook cannot be started.
    #[error("node.hook: {0}")]
    Hook(NotExecutable),
    /// The lease is not renewed often enough for `exec`.
    #[error("node.heartbeat must be at most a quarter of node.election_timeout_min, to keep the program running")]
    SlowHeartbeat,
    /// This system lacks a feature.
    #[cfg(target_os = "macos")]
    #[error("{0} needs Linux; run this node on a Linux machine, or in a container")]
    NeedsLinux(&'static str),
}
