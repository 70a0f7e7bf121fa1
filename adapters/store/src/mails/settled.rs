//! The mails that were sent or given up.

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::records::{DeadMail, Token};

use crate::store::Store;

const SENT: &str = "
    SELECT id, subject FROM mails WHERE state = 'sent' AND settled_at_ms >= $1
    ORDER BY settled_at_ms DESC, id DESC LIMIT $2";

const DEAD: &str = "
    SELECT id, key, subject, body, attempts, COALESCE(last_error, '') AS error, created_at_ms,
        COALESCE(settled_at_ms, created_at_ms) AS given_up_at_ms, COUNT(*) OVER () AS total
    FROM mails WHERE state = 'dead' ORDER BY settled_at_ms, id LIMIT $1";

const RETRY: &str = "
    UPDATE mails
    SET state = 'waiting', attempts = 0, due_at_ms = $2, claimed_until_ms = 0, digest = NULL, settled_at_ms = NULL
    WHERE state = 'dead' AND id = COALESCE($1, id)";

impl Store {
    /// Returns id and subject of the latest `limit` mails that were sent at `since_ms` or later.
    pub async fn sent_mails(&self, since_ms: i64, limit: u32) -> Result<Vec<(i64, String)>, DatabaseError> {
        #[derive(Deserialize)]
        struct SentRow {
            id: i64,
            subject: String,
        }
        let rows = self.read(SENT, &[&since_ms, &limit]).await?.all()?;
        Ok(rows.into_iter().map(|SentRow { id, subject }| (id, subject)).collect())
    }

    /// Returns up to `limit` mails that were given up, the oldest first, and the number of all.
    pub async fn dead_mails(&self, limit: u32) -> Result<(Vec<DeadMail>, u64), DatabaseError> {
        self.read(DEAD, &[&limit]).await?.with_total()
    }

    /// Sends the mail with this id, or all that were given up, again, each as a mail of its own. Returns how many.
    pub async fn retry_mails(&self, token: &Token, id: Option<i64>) -> Result<u64, DatabaseError> {
        let write = self.write(token).await?;
        let now_ms = write.now_ms;
        write.finish(RETRY, &[&id, &now_ms]).await
    }

    /// Deletes the mail with this id, or all that were given up. Returns how many.
    pub async fn discard_mails(&self, token: &Token, id: Option<i64>) -> Result<u64, DatabaseError> {
        self.write(token)
            .await?
            .finish("DELETE FROM mails WHERE state = 'dead' AND id = COALESCE($1, id)", &[&id])
            .await
    }
}
