//! Adapters between Symphony and the outside world: one module per protocol.
//!
//! An adapter knows its own protocol, the types of `symphony-raft` and `symphony-model`, and no other adapter. Roles
//! in `node-linux` wire adapters together.
//!
//! Each protocol is a feature, and all are on by default. A program that only needs a leader switches the others off:
//!
//! ```toml
//! symphony-adapters = { version = "0.2", default-features = false, features = ["udp"] }
//! ```

pub mod backoff;
#[cfg(any(feature = "amqp", feature = "sql"))]
pub mod broker;
mod compat;
#[cfg(feature = "sql")]
pub mod database;
pub mod descriptors;
#[doc(hidden)]
pub mod direction;
#[cfg(feature = "udp")]
pub mod driver;
#[doc(hidden)]
pub mod dual_stack;
#[doc(hidden)]
pub mod finding;
#[cfg(feature = "ftp")]
pub mod ftp;
#[cfg(feature = "ftp")]
pub mod ftp_server;
#[cfg(feature = "http")]
pub mod http;
pub mod lease;
#[cfg(feature = "http")]
mod metric_help;
pub mod secret;
#[cfg(feature = "smtp")]
pub mod smtp;
#[cfg(feature = "udp")]
pub mod store;
pub mod task;
#[cfg(feature = "tls")]
pub mod tls;
#[cfg(feature = "udp")]
pub mod udp;
pub mod unix_time;

#[cfg(any(feature = "http", feature = "sql"))]
pub use symphony_model::{item, records};
