//! The limit of file descriptors. Each connection and each open file takes one.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// `OPEN_MAX` of macOS, which reports no maximum but may refuse a limit above this.
const USUAL_MAX: u64 = 10_240;

/// Returns how many file descriptors this process may have, or none if there is no limit.
#[must_use]
pub fn limit() -> Option<u64> {
    getrlimit(Resource::Nofile).current
}

/// Raises the limit to the maximum that the system allows.
///
/// The usual default of 1024 protects programs that use `select`, which this one does not.
pub fn raise_limit() {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let raised = maximum.or(current.map(|current| current.max(USUAL_MAX)));
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: raised, maximum }) {
        tracing::warn!(%error, limit = limit(), "cannot raise the limit of file descriptors");
    }
}
