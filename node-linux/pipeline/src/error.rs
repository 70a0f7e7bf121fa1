//! Errors of the pipeline's roles.

use symphony_cluster::NodeError;
use symphony_protocols::{broker::BrokerError, ftp_server::FtpServerError, http::BearerError, smtp::MailSettingsError};
use symphony_service::ServiceError;
use symphony_store::DatabaseError;
use thiserror::Error;

use crate::manager::ManagerError;

/// An error that ended a web node, a manager or the FTP server.
#[derive(Debug, Error)]
pub enum PipelineError {
    /// The process or its HTTP server failed.
    #[error(transparent)]
    Service(#[from] ServiceError),
    /// `api.token` is missing or invalid.
    #[error("api.token")]
    Token(#[from] BearerError),
    /// The election of a web node failed.
    #[error(transparent)]
    Node(#[from] NodeError),
    /// The message queue failed.
    #[error(transparent)]
    Broker(#[from] BrokerError),
    /// The database failed.
    #[error(transparent)]
    Database(#[from] DatabaseError),
    /// Section `[mail]` is invalid.
    #[error("[mail]: {0}")]
    Mail(#[from] MailSettingsError),
    /// The FTP server failed.
    #[error(transparent)]
    Ftp(#[from] FtpServerError),
    /// The manager failed.
    #[error(transparent)]
    Manager(#[from] ManagerError),
}
