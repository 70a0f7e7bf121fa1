//! The code that the web node and the manager share, and the role `ftp`.
//!
//! - `items`, `changes`, `export`: the routes that only read the database. Both roles serve them.
//! - `leader_api`, `previews`: the requests that one role passes on to the other.
//! - `access`: logins, tokens and the gate in front of all routes.
//! - `preferences`: the values that the Settings page stores.
//! - `stages`, `storing`: the report on the pipeline. `faults`: the lasting faults of members, servers, certificates and messages.
//! - `batches`: what follows a failed upload. The stories of `faults` play it too.
//! - `database`: the wait for the database at the start.
//! - `wording`: the texts of mails about leaders and files.
//! - `ftp`: the role `ftp`.
//! - `cached`, `gauge`, `heavy_reads`, `origin`, `paging`, `problem`, `prose`: helpers for handlers and metrics.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

pub mod access;
pub mod batches;
pub mod cached;
pub mod changes;
mod database;
mod error;
pub mod export;
pub mod faults;
pub mod ftp;
pub mod gauge;
mod heavy_reads;
pub mod items;
pub mod leader_api;
pub mod origin;
pub mod paging;
pub mod preferences;
pub mod previews;
pub mod problem;
pub mod prose;
pub mod stages;
pub mod storing;
pub mod wording;

pub use self::{
    database::open_database,
    error::{ManagerError, PipelineError},
};
