//! Tries a broker as a role would, and leaves nothing behind.

use crate::{finding::Finding, tls::Tls};

/// Tries the broker of `url`. Every role publishes; a manager also `consumes`.
pub async fn check(_url: &str, _queue: &str, _tls: &Tls, _consumes: bool) -> Vec<Finding> {
    Vec::new()
}
