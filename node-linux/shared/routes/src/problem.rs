//! HTTP responses for errors of the database.

use std::time::Duration;

use symphony_adapters::http::Problem;
use symphony_store::DatabaseError;

/// `Retry-After` while the database is unavailable.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// Returns the response to a failed read.
pub fn read_failed(error: &DatabaseError) -> Problem {
    match error {
        DatabaseError::Invalid(detail) => Problem::bad_request(detail),
        error => unavailable(error),
    }
}

/// Logs an error, and returns 503.
pub fn unavailable(error: &DatabaseError) -> Problem {
    tracing::warn!(%error, "a request to the database failed");
    Problem::unavailable("the database is unavailable", RETRY_AFTER)
}
