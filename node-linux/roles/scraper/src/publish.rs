//! Publishes items and messages about runs to the queue, and uploads the report of each run to the FTP server.

pub(crate) mod items;
pub(crate) mod published_api;
pub(crate) mod report;
pub(crate) mod republish;
pub(crate) mod run_messages;
pub(crate) mod upload;
