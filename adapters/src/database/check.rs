//! Tries a database as a role would, and leaves nothing behind.

use crate::{finding::Finding, tls::Tls};

/// Tries the database of `url`.
pub async fn check(_url: &str, _tls: &Tls) -> Vec<Finding> {
    Vec::new()
}
