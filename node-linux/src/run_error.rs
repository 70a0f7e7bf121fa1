//! The error type that all roles share in releases 0.0 and 0.1.

#![allow(deprecated, reason = "the type and its conversions use each other")]

use std::{error::Error, io, net::SocketAddr, path::PathBuf};

use symphony_adapters::{
    broker::BrokerError,
    database::DatabaseError,
    driver::DriverError,
    ftp_server::FtpServerError,
    http::{BearerError, ClientError},
    smtp::MailSettingsError,
    tls::TlsError,
};
use symphony_cluster::election::ElectionError;
use symphony_routes::ManagerError;
use symphony_scraper::ScrapeError;
use thiserror::Error;

/// An error that ended a role.
#[deprecated(since = "0.2.0", note = "no function returns it")]
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum RunError {
    /// The operating system refused something.
    #[error("cannot {action}")]
    System {
        /// What it refused, as a verb and its object.
        action: &'static str,
        /// Error of the system.
        source: io::Error,
    },
    /// The data folder of `dev` cannot be used.
    #[error("cannot keep data in {} (--data chooses another folder)", .folder.display())]
    Data {
        /// The folder.
        folder: PathBuf,
        /// Error of the system.
        source: io::Error,
    },
    /// The data folder of `dev`, or a database in it, was deleted or replaced.
    #[error("{} was deleted or replaced while in use: what it held is lost; start again", .0.display())]
    DataLost(PathBuf),
    /// An address cannot be listened on.
    #[error("cannot listen on {address}")]
    Listen {
        /// The address.
        address: SocketAddr,
        /// Error of the system.
        source: io::Error,
    },
    /// `api.token` is missing or invalid.
    #[error("api.token")]
    Token(#[from] BearerError),
    /// A certificate cannot be used.
    #[error("[tls]: {0}")]
    Tls(#[from] TlsError),
    /// The election did not start.
    #[error(transparent)]
    Election(#[from] ElectionError),
    /// The driver of the election failed.
    #[error(transparent)]
    Driver(#[from] DriverError),
    /// The message queue failed.
    #[error(transparent)]
    Broker(#[from] BrokerError),
    /// The database failed.
    #[error(transparent)]
    Database(#[from] DatabaseError),
    /// The HTTP client cannot be set up.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// Section `[mail]` is invalid.
    #[error("[mail]: {0}")]
    Mail(#[from] MailSettingsError),
    /// The FTP server failed.
    #[error(transparent)]
    Ftp(#[from] FtpServerError),
    /// The manager failed.
    #[error(transparent)]
    Manager(#[from] ManagerError),
    /// The scraper failed.
    #[error(transparent)]
    Scraper(#[from] ScrapeError),
    /// A pass of `dev --once` was not complete in time.
    #[error("not everything arrived within {seconds} s: {missing}")]
    Incomplete {
        /// The time limit.
        seconds: u64,
        /// What did not arrive.
        missing: String,
    },
    /// The run of `dev --once` has not read its sites completely.
    #[error("this is no full pass: {0}")]
    Partial(String),
    /// The program of `exec` does not exist.
    #[error("{} is not an executable file; check the name, PATH and the file's mode", .0.display())]
    NoProgram(PathBuf),
    /// The lease is not renewed often enough for `exec`.
    #[error("node.heartbeat must be at most a quarter of node.election_timeout_min, to keep the program running")]
    SlowHeartbeat,
    /// A task panicked.
    #[error("a part of this process failed: {0}")]
    Part(Box<dyn Error + Send + Sync>),
}

impl From<io::Error> for RunError {
    fn from(source: io::Error) -> Self {
        Self::System { action: "use the operating system", source }
    }
}
