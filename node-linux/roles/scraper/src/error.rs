//! Errors of the scraper.

use std::{io, path::PathBuf};

use thiserror::Error;

/// An error that ended the scraper.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum ScrapeError {
    /// A site's configuration cannot be used.
    #[error("site {site:?}: {reason}")]
    Configuration {
        /// [`symphony_config::Site::name`].
        site: String,
        /// The name of the setting, and its error.
        reason: String,
    },
    /// The state folder cannot be used.
    #[error("{}: {error}", folder.display())]
    State {
        /// The folder.
        folder: PathBuf,
        /// Error of the system.
        error: io::Error,
    },
    /// A later version has written a site's folder. Nothing was changed.
    #[error(
        "{} was written by a later version of Symphony (format {format}); run that version, or move the folder out of \
         scraper.state to publish the site's items anew",
        folder.display()
    )]
    LaterFormat {
        /// The site's folder below [`symphony_config::Scraper::state`].
        folder: PathBuf,
        /// Its format.
        format: u64,
    },
    /// Another scraper uses the state folder.
    #[error("{}: another scraper is using this folder", .0.display())]
    StateInUse(PathBuf),
    /// No page of a site could be fetched in a single run.
    #[error("site {site:?}: nothing could be fetched: {reason}")]
    Unreachable {
        /// [`symphony_config::Site::name`].
        site: String,
        /// Error of the first start page.
        reason: String,
    },
    /// A site with known items showed none in a single run. It probably has a problem, so no item counts as gone.
    #[error(
        "site {site:?}: no item was found, but {known} are known: does it show an error or a login page, or has its \
         structure changed? If it has no items any more, remove {}",
        folder.display()
    )]
    NoItems {
        /// [`symphony_config::Site::name`].
        site: String,
        /// Number of known items.
        known: usize,
        /// The site's folder below [`symphony_config::Scraper::state`].
        folder: PathBuf,
    },
    /// Files were not uploaded after a single run. They stay in the state folder for the next run.
    #[error("not uploaded: {0}")]
    NotUploaded(String),
}
