//! Deletes expired rows in small transactions, so that other writes do not wait long.
//!
//! Only rows that have been processed are deleted. Some of them recognise repetitions. They may be deleted for these
//! reasons:
//! - Ids of messages (`inbox`): the item keeps the time when it was scraped. An older state never replaces it, and the
//!   same state changes nothing, however late a message is repeated.
//! - Ledger entries (`file_ledger`): an entry stays while its file is on the FTP server, or in the list of files.
//! - Sent mails: a key only repeats with its event. The mail about the current leader stays, because its promotion may
//!   be repeated.

use std::time::Duration;

use symphony_model::records::{Deleted, Expired, Retention, Token};
use symphony_protocols::sql::DatabaseError;

use crate::query::session::Parameters;
use crate::store::Store;
use crate::write;

/// Most rows of `inbox`, and of mails that were sent or given up, unless they are kept for ever. They take some hundred
/// megabytes each.
const HISTORY_ROWS_MAX: u32 = 500_000;

// These return the time of the row after the latest `$1`.
const MESSAGES_BEYOND: &str = "SELECT stored_at_ms FROM inbox ORDER BY stored_at_ms DESC LIMIT 1 OFFSET $1";
const MAILS_BEYOND: &str = "
    SELECT settled_at_ms FROM mails WHERE settled_at_ms IS NOT NULL ORDER BY settled_at_ms DESC LIMIT 1 OFFSET $1";

/// Returns the time before which files are deleted, so that the others have at most `$1` bytes. The latest always stays.
const FILES_BEYOND: &str = "
    SELECT MAX(stored_at_ms) + 1
    FROM (SELECT stored_at_ms, SUM(size) OVER (ORDER BY stored_at_ms DESC, sha256 DESC) AS size FROM files) AS sums
    WHERE size > $1 AND stored_at_ms < (SELECT MAX(stored_at_ms) FROM files)";

// These delete the oldest rows that were written since `$1` and have expired before `$2`. With both bounds, an index skips
// the rows that stay. The outer condition repeats the inner one, because another write may have changed a row since.

/// A file may have 64 MB, and SQLite reads all pages that it frees.
const FILES: &str = "
    DELETE FROM files WHERE stored_at_ms >= $1 AND stored_at_ms < $2
    AND sha256 NOT IN (SELECT sha256 FROM price_lists WHERE state IN ('waiting', 'held', 'accepted', 'storing'))
    AND sha256 IN (
        SELECT sha256 FROM files WHERE stored_at_ms >= $1 AND stored_at_ms < $2
        AND sha256 NOT IN (SELECT sha256 FROM price_lists WHERE state IN ('waiting', 'held', 'accepted', 'storing'))
        ORDER BY stored_at_ms LIMIT 4)";

const MESSAGES: &str = "
    DELETE FROM inbox WHERE stored_at_ms >= $1 AND stored_at_ms < $2 AND message_id IN (
        SELECT message_id FROM inbox WHERE stored_at_ms >= $1 AND stored_at_ms < $2 ORDER BY stored_at_ms LIMIT 500)";

/// An entry also gives its content a name in the list of files, for as long as a file would stay: from `$3` on.
const LEDGER: &str = "
    DELETE FROM file_ledger WHERE gone_at_ms >= $1 AND gone_at_ms < $2 AND stored_at_ms >= $1
    AND (stored_at_ms < $3 OR NOT EXISTS (SELECT 1 FROM files WHERE files.sha256 = file_ledger.sha256))
    AND (path, size, modified_at_ms, sha256) IN (
        SELECT path, size, modified_at_ms, sha256 FROM file_ledger
        WHERE gone_at_ms >= $1 AND gone_at_ms < $2 AND stored_at_ms >= $1
        AND (stored_at_ms < $3 OR NOT EXISTS (SELECT 1 FROM files WHERE files.sha256 = file_ledger.sha256))
        ORDER BY gone_at_ms LIMIT 500)";

const SENT_MAILS: &str = "
    DELETE FROM mails WHERE state = 'sent' AND settled_at_ms >= $1 AND settled_at_ms < $2 AND id IN (
        SELECT id FROM mails WHERE state = 'sent' AND settled_at_ms >= $1 AND settled_at_ms < $2
        AND created_at_ms >= $1 AND key <> $3 ORDER BY settled_at_ms LIMIT 500)";

const DEAD_MAILS: &str = "
    DELETE FROM mails WHERE state = 'dead' AND settled_at_ms >= $1 AND settled_at_ms < $2 AND id IN (
        SELECT id FROM mails WHERE state = 'dead' AND settled_at_ms >= $1 AND settled_at_ms < $2
        AND created_at_ms >= $1 ORDER BY settled_at_ms LIMIT 500)";

/// Without a mail server, mails are never tried. They expire like those that were given up.
const UNTRIED_MAILS: &str = "
    DELETE FROM mails WHERE state = 'waiting' AND attempts = 0 AND claimed_until_ms = 0
    AND due_at_ms >= $1 AND due_at_ms < $2 AND id IN (
        SELECT id FROM mails WHERE state = 'waiting' AND attempts = 0 AND claimed_until_ms = 0
        AND due_at_ms >= $1 AND due_at_ms < $2 AND created_at_ms >= $1 ORDER BY due_at_ms LIMIT 500)";

impl Store {
    /// Returns the total size of all stored files, in bytes.
    pub async fn files_size(&self) -> Result<u64, DatabaseError> {
        Ok(self.read("SELECT CAST(SUM(size) AS BIGINT) FROM files", &[]).await?.value()?.unwrap_or_default())
    }

    /// Returns when this database was upgraded from a release that deleted nothing; none if it began with a later one.
    pub async fn retention_start_ms(&self) -> Result<Option<i64>, DatabaseError> {
        self.read("SELECT MAX(at_ms) FROM _sqlx_retention_start WHERE at_ms > 0", &[]).await?.value()
    }

    /// Returns the times before which rows have expired.
    pub async fn expired(&self, retention: &Retention) -> Result<Expired, DatabaseError> {
        let now_ms = self.now_ms().await?;
        let before = |age: Option<Duration>| match age.map(|age| i64::try_from(age.as_millis())) {
            Some(Ok(age_ms)) => now_ms.saturating_sub(age_ms),
            _ => i64::MIN,
        };
        let (mut files, history) = (before(retention.files), before(retention.history));
        let (mut messages, mut mails) = (history, history);
        if retention.history.is_some() {
            messages = history.max(self.read(MESSAGES_BEYOND, &[&HISTORY_ROWS_MAX]).await?.value()?.unwrap_or(0));
            mails = history.max(self.read(MAILS_BEYOND, &[&HISTORY_ROWS_MAX]).await?.value()?.unwrap_or(0));
        }
        if let Some(size_max) = retention.files_size
            && self.files_size().await? > size_max
        {
            files = files.max(self.read(FILES_BEYOND, &[&size_max]).await?.value()?.unwrap_or(0));
        }
        Ok(Expired { files, messages, mails, ledger: history, dead_mails: before(retention.dead) })
    }

    /// Deletes a limited number of expired rows, the oldest first. Keeps all rows that were written before `since_ms`.
    /// Call it until it deletes nothing.
    pub async fn delete_expired(
        &self,
        token: &Token,
        expired: &Expired,
        since_ms: i64,
    ) -> Result<Deleted, DatabaseError> {
        let own_mail = format!("leader-{}", token.term);
        Ok(Deleted {
            files: self.delete_some(token, FILES, &[&since_ms, &expired.files]).await?,
            messages: self.delete_some(token, MESSAGES, &[&since_ms, &expired.messages]).await?,
            mails: self.delete_some(token, SENT_MAILS, &[&since_ms, &expired.mails, &own_mail]).await?,
            ledger: self.delete_some(token, LEDGER, &[&since_ms, &expired.ledger, &expired.files.max(0)]).await?,
            dead_mails: self.delete_some(token, DEAD_MAILS, &[&since_ms, &expired.dead_mails]).await?
                + self.delete_some(token, UNTRIED_MAILS, &[&since_ms, &expired.dead_mails]).await?,
        })
    }

    async fn delete_some(
        &self,
        token: &Token,
        delete: &'static str,
        values: Parameters<'_>,
    ) -> Result<u64, DatabaseError> {
        if self.read(write::query_of(delete)?, values).await?.is_empty() {
            return Ok(0);
        }
        self.write(token).await?.finish(delete, values).await
    }
}
