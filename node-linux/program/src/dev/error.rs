//! Errors of `dev`.

use std::{io, path::PathBuf};

use symphony_cluster::election::ElectionError;
use symphony_pipeline::PipelineError;
use symphony_protocols::broker::BrokerError;
use symphony_scraper::ScrapeError;
use symphony_service::ServiceError;
use symphony_store::DatabaseError;
use thiserror::Error;

/// An error that ended `dev`.
#[derive(Debug, Error)]
pub(crate) enum DevError {
    #[error("cannot keep data in {} (--data chooses another folder)", .folder.display())]
    Data { folder: PathBuf, source: io::Error },
    #[error("{} was deleted or replaced while in use: what it held is lost; start again", .0.display())]
    DataLost(PathBuf),
    #[error("not everything arrived within {seconds} s: {missing}")]
    Incomplete { seconds: u64, missing: String },
    #[error("--use mail needs mail.url and mail.to: set them in symphony.toml")]
    NoMailServer,
    #[error("this is no full pass: {0}")]
    Partial(String),
    #[error(transparent)]
    Service(#[from] ServiceError),
    #[error(transparent)]
    Election(#[from] ElectionError),
    #[error(transparent)]
    Broker(#[from] BrokerError),
    #[error(transparent)]
    Database(#[from] DatabaseError),
    #[error(transparent)]
    Pipeline(#[from] PipelineError),
    #[error(transparent)]
    Scraper(#[from] ScrapeError),
}
