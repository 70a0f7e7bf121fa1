//! HTTP servers, clients and the reverse proxy.

pub use symphony_model::pipeline;

pub use self::{
    bearer::*,
    client::*,
    health::{Dependency, Health},
    listener::Listener,
    problem::Problem,
    proxy::*,
    server::{operations, serve},
};

/// Headers and bodies of the HTTP API: see [`symphony_model::api`].
#[expect(deprecated, reason = "programs of release 0.0 name them")]
pub mod api {
    pub use symphony_client::compat::{DeadFiles, DeadLetters, DeadMails, Replayed, Retried};
    pub use symphony_model::api::*;
}

/// Client of web nodes and managers.
pub mod client {
    pub use symphony_client::WebClient;
    pub use symphony_protocols::http::ClientError;
}

/// The token of requests.
pub mod bearer {
    pub use symphony_protocols::http::bearer::{Bearer, BearerError, require_token, require_token_to_change};

    pub use crate::compat::names::bearer::*;
}

/// Server-sent events.
pub mod events {
    pub use symphony_protocols::http::events::Feed;
}

/// Health and readiness.
pub mod health {
    pub use symphony_protocols::http::health::{
        Dependency, DependencyReport, DependencyStatus, Health, Readiness, Report,
    };
}

/// The socket of a server.
pub mod listener {
    pub use symphony_protocols::http::listener::Listener;
}

/// Metrics in Prometheus's format.
pub mod metrics {
    pub use symphony_protocols::http::metrics::{Registry, install};

    pub use crate::compat::names::metrics::*;
}

/// Errors as problem details.
pub mod problem {
    pub use symphony_protocols::http::problem::{CONTENT_TYPE, Problem, from_plain};
}

/// A reverse proxy.
pub mod proxy {
    pub use symphony_protocols::http::proxy::{Proxy, ProxyError};
}

/// The server.
pub mod server {
    pub use symphony_protocols::http::server::{BODY_SIZE_MAX, operations, serve};
}

/// The URL to which a request is passed on.
pub mod target {
    pub use symphony_protocols::http::target::{TargetError, target};
}
