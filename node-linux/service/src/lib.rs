//! What every role needs: its HTTP server, shutdown, systemd, OpenAPI, and the versions of formats.
//!
//! - `listen`: opens the HTTP server of a role, and answers health checks while the role starts.
//! - `shutdown`, `systemd`: signals; readiness and watchdog.
//! - `openapi`: builds `/openapi.json` from the function `describe` beside each group of routes.
//! - `format`: refuses later formats, and warns of unknown fields.
//! - `memory`: returns freed memory to the system.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

mod error;
pub mod format;
pub mod listen;
pub mod memory;
pub mod openapi;
pub mod own_client;
pub mod shutdown;
pub mod systemd;

pub use error::ServiceError;
pub use own_client::own_client;
