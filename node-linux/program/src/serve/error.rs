//! Errors of `serve`.

use std::path::PathBuf;

use symphony_cluster::election::ElectionError;
use symphony_pipeline::PipelineError;
use symphony_protocols::broker::BrokerError;
use symphony_scraper::ScrapeError;
use symphony_service::ServiceError;
use symphony_store::DatabaseError;
use symphony_web::WebError;
use thiserror::Error;

use crate::data_folder::FolderError;

/// An error that ended `serve`.
#[derive(Debug, Error)]
pub(crate) enum ServeError {
    #[error("the data have moved to PostgreSQL: set database.url, or choose another folder with --data to begin without them; the old data are in {}", .0.display())]
    Moved(PathBuf),
    #[error("the database of database.url is empty, and {} is not: run `symphony move` first, or choose another folder with --data", .0.display())]
    NotMoved(PathBuf),
    #[error(
        "the database belongs to the cluster {0:?}: to work on a copy, use `symphony backup`, and `symphony restore` with another folder"
    )]
    Foreign(String),
    #[error(
        "another `symphony serve` uses the database of database.url: stop it, or give this one a database of its own"
    )]
    Shared,
    #[error(transparent)]
    Folder(#[from] FolderError),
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
    Web(#[from] WebError),
    #[error(transparent)]
    Scraper(#[from] ScrapeError),
}
