//! The mails that have left the outbox.

use super::{Database, DatabaseError};

#[doc(hidden)]
impl Database {
    /// Returns id and subject of the latest `limit` mails that were sent at `since_ms` or later.
    pub async fn sent_mails(&self, since_ms: i64, limit: u32) -> Result<Vec<(i64, String)>, DatabaseError> {
        let query = sqlx::query(
            "SELECT id, subject FROM mails WHERE state = 'sent' AND settled_at_ms >= $1 \
             ORDER BY settled_at_ms DESC, id DESC LIMIT $2",
        );
        self.session().await?.fetch_all(query.bind(since_ms).bind(i64::from(limit))).await
    }
}
