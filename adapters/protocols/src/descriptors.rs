//! The limit of file descriptors. Each connection and each open file takes one.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Returns how many file descriptors this process may have, or none if there is no limit.
#[must_use]
pub fn limit() -> Option<u64> {
    getrlimit(Resource::Nofile).current
}

/// Raises the limit to the maximum that the system allows.
///
/// The usual default of 1024 protects programs that use `select`, which this one does not.
pub fn raise_limit() {
    let Rlimit { maximum, .. } = getrlimit(Resource::Nofile);
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }) {
        tracing::warn!(%error, limit = limit(), "cannot raise the limit of file descriptors");
    }
}
