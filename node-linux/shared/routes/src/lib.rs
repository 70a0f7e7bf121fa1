//! The routes that the web node and the manager both serve, and the logins in front of all their routes.
//!
//! - `items`, `changes`, `export`: the routes that only read the database.
//! - `leader_api`, `previews`: the requests that one role passes on to the other.
//! - `access`: logins, tokens and the gate in front of all routes.
//! - `database`: the answers of a role that still waits for its database. `error`: the errors that end a role.
//! - `cached`, `gauge`, `heavy_reads`, `origin`, `paging`, `problem`, `prose`: helpers for handlers and metrics.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

pub mod access;
pub mod cached;
pub mod changes;
mod database;
mod error;
pub mod export;
pub mod gauge;
mod heavy_reads;
pub mod items;
pub mod leader_api;
pub mod origin;
pub mod paging;
pub mod previews;
pub mod problem;
pub mod prose;

pub use self::{
    database::open_database,
    error::{ManagerError, PipelineError},
};
