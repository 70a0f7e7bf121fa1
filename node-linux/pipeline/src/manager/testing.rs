//! Helpers for the tests of the manager.

pub(super) mod broker;
pub(super) mod web;

use symphony_client::WebClient;
use symphony_protocols::http::Bearer;

/// API token of the tests.
pub(super) fn bearer() -> Bearer {
    Bearer::new("token-of-the-tests").unwrap()
}

/// Returns a client with the token.
pub(super) fn client() -> WebClient {
    WebClient::new(bearer()).unwrap()
}
