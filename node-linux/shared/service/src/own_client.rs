//! Requests of a process to its own HTTP server.

use std::time::Duration;

use symphony_adapters::tls;

/// Returns a client for this process's own server, which opens a new connection for each request. Logs a failure.
pub fn own_client(timeout: Duration) -> Option<reqwest::Client> {
    reqwest::Client::builder()
        .no_proxy()
        .timeout(timeout)
        .pool_max_idle_per_host(0)
        // The certificate may lack the local address. The request has no secret.
        .tls_danger_accept_invalid_certs(true)
        .build()
        .inspect_err(|error| tracing::error!(error = tls::describe(error), "no watchdog for the HTTP server"))
        .ok()
}
