//! Errors of the pipeline's roles.

use std::io;

use symphony_adapters::{
    broker::BrokerError,
    ftp_server::FtpServerError,
    http::{BearerError, ClientError},
    smtp::MailSettingsError,
};
use symphony_service::ServiceError;
use symphony_store::DatabaseError;
use thiserror::Error;

/// An error that ended a web node, a manager or the FTP server.
#[derive(Debug, Error)]
pub enum PipelineError {
    /// The process or its HTTP server failed.
    #[error(transparent)]
    Service(#[from] ServiceError),
    /// `api.token` is missing or invalid.
    #[error("api.token")]
    Token(#[from] BearerError),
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

/// An error that ended the manager.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum ManagerError {
    /// The HTTP client cannot be set up.
    #[error("HTTP client: {0}")]
    Client(#[from] ClientError),
    /// The listener failed.
    #[error("HTTP server: {0}")]
    Server(#[from] io::Error),
    /// A part ended without being stopped.
    #[error("a part of the manager ended: {0}")]
    Part(String),
}
