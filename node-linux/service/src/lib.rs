//! What every role needs: its HTTP server, shutdown, systemd, OpenAPI, and the versions of formats.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

mod error;
pub mod format;
pub mod listen;
pub mod openapi;
pub mod own_client;
pub mod shutdown;
pub mod systemd;

pub use error::ServiceError;
pub use own_client::own_client;
