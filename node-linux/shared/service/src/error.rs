//! Errors that any role can have.

use std::{io, net::SocketAddr};

use symphony_adapters::tls::TlsError;
use thiserror::Error;
use tokio::task::JoinError;

/// An error that can end any role.
#[derive(Debug, Error)]
pub enum ServiceError {
    /// The operating system refused something.
    #[error("cannot {action}")]
    System {
        /// The refused action, such as "serve HTTP".
        action: &'static str,
        /// Error of the system.
        source: io::Error,
    },
    /// An address cannot be listened on.
    #[error("cannot listen on {address} ({setting})")]
    Listen {
        /// The key or the flag that changes the address, such as `web.listen`.
        setting: &'static str,
        /// The address.
        address: SocketAddr,
        /// Error of the system.
        source: io::Error,
    },
    /// A certificate cannot be used.
    #[error("[tls]: {0}")]
    Tls(#[from] TlsError),
    /// A task panicked.
    #[error("a part of this process failed: {0}")]
    Part(JoinError),
}

impl ServiceError {
    /// Returns a function that adds the refused action to an I/O error.
    pub fn system(action: &'static str) -> impl Fn(io::Error) -> Self {
        move |source| Self::System { action, source }
    }
}
