//! The response if a dependency of the manager fails.

use std::time::Duration;

use symphony_adapters::http::Problem;

/// `Retry-After` of the response.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// Returns a 503 with the reason.
pub(crate) fn unavailable(reason: impl ToString) -> Problem {
    Problem::unavailable(reason.to_string(), RETRY_AFTER)
}
