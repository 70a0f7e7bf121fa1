//! HTTP servers, clients and the reverse proxy.

pub mod bearer;
mod body_limit;
pub mod client;
mod connections;
mod drain;
pub mod events;
pub mod health;
mod hosts;
pub mod listener;
pub mod metrics;
pub mod problem;
pub mod proxy;
pub mod server;
pub mod target;
mod to_https;

pub use bearer::{Bearer, BearerError, require_token, require_token_to_change};
pub use body_limit::BodyLimit;
pub use client::ClientError;
pub use health::{Dependency, Health};
pub use listener::Listener;
pub use problem::Problem;
pub use proxy::{Proxy, ProxyError};
pub use server::{operations, serve};
