//! Errors of the web role.

use symphony_cluster::NodeError;
use symphony_routes::PipelineError;
use symphony_service::ServiceError;
use thiserror::Error;

/// An error that ended a web node.
#[derive(Debug, Error)]
pub enum WebError {
    /// The process or its HTTP server failed.
    #[error(transparent)]
    Service(#[from] ServiceError),
    /// The election failed.
    #[error(transparent)]
    Node(#[from] NodeError),
    /// The API token or the database cannot be used.
    #[error(transparent)]
    Pipeline(#[from] PipelineError),
}
