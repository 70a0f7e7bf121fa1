//! Finds the rows of the outbox that do not leave it.

use std::time::Duration;

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;

use crate::mails::outbox::is_asked_for;
use crate::store::Store;

/// Counts the rows that have failed, and the alerts that nobody has tried for `$1` milliseconds. Other untried mails,
/// such as one about a new leader, are usual without a mail server.
const STUCK: &str = concat!(
    "
    SELECT CAST(CASE WHEN webhook IS NULL THEN 1 ELSE 0 END AS BIGINT) AS is_mail, COUNT(*) AS total,
        MAX(last_error) AS error
    FROM mails, (SELECT CAST(EXTRACT(EPOCH FROM clock_timestamp()) * 1000 AS BIGINT) AS now_ms) AS clock
    WHERE state = 'waiting' AND (attempts > 0 OR (
        due_at_ms <= now_ms - $1 AND claimed_until_ms <= now_ms
        AND ",
    is_asked_for!(),
    "))
    GROUP BY 1 ORDER BY 1 DESC"
);

/// Notices that should have been sent by now.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct StuckNotices {
    /// Otherwise they go to channels or webhooks.
    pub is_mail: bool,
    /// Their number.
    pub total: u64,
    /// Why one of them has failed; none if none was tried. It may quote an address.
    pub error: Option<String>,
}

impl Store {
    /// Returns the mails, and then the requests, that have failed or were not tried within `patience`.
    pub async fn stuck_notices(&self, patience: Duration) -> Result<Vec<StuckNotices>, DatabaseError> {
        let patience_ms = i64::try_from(patience.as_millis()).unwrap_or(i64::MAX);
        self.read(STUCK, &[&patience_ms]).await?.all()
    }
}
