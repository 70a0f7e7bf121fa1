//! Publishes items and messages about runs to the queue, and uploads the report of each run to the FTP server.

pub(crate) mod again;
pub(crate) mod publish;
pub(crate) mod published_api;
pub(crate) mod queue_watch;
pub(crate) mod report;
pub(crate) mod runs;
pub(crate) mod upload;
