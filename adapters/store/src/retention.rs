//! Deletes expired rows in small transactions, so that other writes do not wait long.
//!
//! Only rows that have been processed are deleted. Some of them recognise repetitions. They may be deleted for these
//! reasons:
//! - Ids of messages (`inbox`): the item keeps the time when it was scraped. An older state never replaces it, and
//!   enters the history only if that lacks it. So a message changes nothing, however late it is repeated.
//! - Ledger entries (`file_ledger`): an entry stays while its file is on the FTP server, or in the list of files.
//! - Sent mails: a key only repeats with its event. The mail about the current leader stays, because its promotion may
//!   be repeated.

use std::time::Duration;

use symphony_adapters::sql::DatabaseError;
use symphony_model::records::{Deleted, Expired, Retention, Token};

use crate::lists::queue::FetchedFile;
use crate::mails::outbox::is_asked_for;
use crate::query::session::Parameters;
use crate::query::sweep::{Sweep, sweep};
use crate::query::value::{self, Values};
use crate::store::Store;

/// Most rows of `inbox`, and of mails that were sent or given up, unless they are kept for ever. They take some hundred
/// megabytes each.
const HISTORY_ROWS_MAX: u32 = 500_000;

/// Most mails with alerts, and messages to channels, that wait for longer than dead mails are kept.
const WAITING_MAILS_MAX: u32 = 1_000;

// The next two skip the latest `$1` rows, and return the time of the next older one.
const MESSAGES_BEYOND: &str = "SELECT stored_at_ms FROM inbox ORDER BY stored_at_ms DESC LIMIT 1 OFFSET $1";
const MAILS_BEYOND: &str = "
    SELECT settled_at_ms FROM mails WHERE settled_at_ms IS NOT NULL ORDER BY settled_at_ms DESC LIMIT 1 OFFSET $1";

/// Returns the time before which files are deleted, so that the others have at most `$1` bytes. The latest always stays.
const FILES_BEYOND: &str = "
    SELECT MAX(stored_at_ms) + 1
    FROM (SELECT stored_at_ms, SUM(size) OVER (ORDER BY stored_at_ms DESC, sha256 DESC) AS size FROM files) AS sums
    WHERE size > $1 AND stored_at_ms < (SELECT MAX(stored_at_ms) FROM files)";

/// Returns the files from `$1` until before `$2` that no feed has taken.
///
/// The scraper's reports are left out, because they are many and belong to no feed. A file whose path begins with `url:`
/// or `upload:` is returned even if its name looks like that of a report.
const UNREAD: &str = "
    SELECT path, sha256, modified_at_ms, stored_at_ms FROM file_ledger AS entry
    WHERE stored_at_ms < $2 AND EXISTS (SELECT 1 FROM files WHERE files.sha256 = entry.sha256 AND files.stored_at_ms >= $1)
    AND (/* is report */ = 0 OR path LIKE '%:%') AND NOT EXISTS (
        SELECT 1 FROM price_lists AS list
        WHERE list.sha256 = entry.sha256 AND list.path = entry.path AND list.modified_at_ms = entry.modified_at_ms)";

// `FILES` and `LEDGER` delete the oldest rows that were written since `$2` and have expired before `$3`, except the
// contents whose hashes are in `$1`. With both bounds, an index skips the rows that stay. The outer condition repeats the
// inner one, because another write may have changed a row since.

/// Deletes only four files at a time, because a file may have 64 MB, and SQLite reads all pages that it frees.
///
/// The file of a feed's last list stays, because other settings or the end of a sale have it read again. `replace` is
/// there because the list's headings may have a NUL, and PostgreSQL reads no JSON with one.
const FILES: Sweep = sweep! {
    change: "
        DELETE FROM files WHERE stored_at_ms >= $2 AND stored_at_ms < $3
        AND sha256 NOT IN (SELECT sha256 FROM price_lists WHERE state IN ('waiting', 'held', 'accepted', 'storing'))
        AND sha256 IN",
    rows: r"
        SELECT sha256 FROM files WHERE stored_at_ms >= $2 AND stored_at_ms < $3
        AND sha256 NOT IN (SELECT sha256 FROM price_lists WHERE state IN ('waiting', 'held', 'accepted', 'storing'))
        AND sha256 NOT IN (SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb))
        AND sha256 NOT IN (
            SELECT COALESCE(CAST(replace(list, '\u0000', '\ufffd') AS JSON) ->> 'sha256', '') FROM last_lists
            WHERE feed IN (SELECT name FROM definitions WHERE kind = 'feed' AND state <> 'removed'))
        ORDER BY stored_at_ms LIMIT 4",
};

/// Deletes the entries of files that are gone from the server.
///
/// The list of files takes its paths from the ledger. So an entry stays while its content is stored, unless the entry is
/// older than `$4`, the time before which files expire.
const LEDGER: Sweep = sweep! {
    change: "
        DELETE FROM file_ledger WHERE gone_at_ms >= $2 AND gone_at_ms < $3 AND stored_at_ms >= $2
        AND (stored_at_ms < $4 OR NOT EXISTS (SELECT 1 FROM files WHERE files.sha256 = file_ledger.sha256))
        AND (path, size, modified_at_ms, sha256) IN",
    rows: "
        SELECT path, size, modified_at_ms, sha256 FROM file_ledger
        WHERE gone_at_ms >= $2 AND gone_at_ms < $3 AND stored_at_ms >= $2
        AND (stored_at_ms < $4 OR NOT EXISTS (SELECT 1 FROM files WHERE files.sha256 = file_ledger.sha256))
        AND sha256 NOT IN (SELECT sha256 FROM price_lists WHERE state IN ('waiting', 'held', 'accepted', 'storing'))
        AND sha256 NOT IN (SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb))
        ORDER BY gone_at_ms LIMIT 500",
};

// The next ones take the rows from the time `$1` until before `$2`.

const MESSAGES: Sweep = sweep! {
    change: "
        DELETE FROM inbox WHERE stored_at_ms >= $1 AND stored_at_ms < $2 AND message_id IN",
    rows: "
        SELECT message_id FROM inbox WHERE stored_at_ms >= $1 AND stored_at_ms < $2 ORDER BY stored_at_ms LIMIT 500",
};

const SENT_MAILS: Sweep = sweep! {
    change: "
        DELETE FROM mails WHERE state = 'sent' AND settled_at_ms >= $1 AND settled_at_ms < $2 AND id IN",
    rows: "
        SELECT id FROM mails WHERE state = 'sent' AND settled_at_ms >= $1 AND settled_at_ms < $2
        AND created_at_ms >= $1 AND key <> $3 ORDER BY settled_at_ms LIMIT 500",
};

const DEAD_MAILS: Sweep = sweep! {
    change: "
        DELETE FROM mails WHERE state = 'dead' AND settled_at_ms >= $1 AND settled_at_ms < $2 AND id IN",
    rows: "
        SELECT id FROM mails WHERE state = 'dead' AND settled_at_ms >= $1 AND settled_at_ms < $2
        AND created_at_ms >= $1 ORDER BY settled_at_ms LIMIT 500",
};

/// Without a mail server, mails are never tried. Those that nobody has asked for, such as one about a new leader, expire
/// like those that were given up.
const UNTRIED_MAILS: Sweep = sweep! {
    change: "
        DELETE FROM mails WHERE state = 'waiting' AND attempts = 0 AND claimed_until_ms = 0
        AND due_at_ms >= $1 AND due_at_ms < $2 AND id IN",
    rows: concat!("
        SELECT id FROM mails WHERE state = 'waiting' AND attempts = 0 AND claimed_until_ms = 0
        AND due_at_ms >= $1 AND due_at_ms < $2 AND created_at_ms >= $1 AND NOT ", is_asked_for!(), "
        ORDER BY due_at_ms LIMIT 500"),
};

/// Untried mails that a user has asked for do not expire. Those beyond the latest `$3` are given up, so that a person
/// sees them before they expire as dead mails.
const SURPLUS_MAILS: Sweep = sweep! {
    change: "
        UPDATE mails SET state = 'dead', settled_at_ms = $4,
            last_error = 'it was never tried, and too many mails wait: name a mail server, or check the channel'
        WHERE state = 'waiting' AND claimed_until_ms = 0 AND id IN",
    rows: concat!("
        SELECT id FROM mails WHERE state = 'waiting' AND attempts = 0 AND claimed_until_ms = 0
        AND due_at_ms >= $1 AND due_at_ms < $2 AND created_at_ms >= $1 AND ", is_asked_for!(), "
        AND id <= (SELECT id FROM mails WHERE state = 'waiting' AND ", is_asked_for!(), " ORDER BY id DESC LIMIT 1 OFFSET $3)
        ORDER BY due_at_ms LIMIT 500"),
};

/// A file that comes again and again never expires. Its earlier lists go with their entries in the ledger.
const REPEATED_LISTS: Sweep = sweep! {
    change: "
        DELETE FROM price_lists WHERE state IN ('stored', 'outdated', 'dismissed', 'refused') AND id IN",
    rows: "
        SELECT id FROM price_lists AS list WHERE state IN ('stored', 'outdated', 'dismissed', 'refused')
        AND NOT EXISTS (
            SELECT 1 FROM file_ledger AS entry
            WHERE entry.sha256 = list.sha256 AND entry.path = list.path AND entry.modified_at_ms = list.modified_at_ms)
        AND EXISTS (
            SELECT 1 FROM price_lists AS later WHERE later.sha256 = list.sha256 AND later.feed = list.feed
            AND later.state = list.state AND later.id > list.id AND later.modified_at_ms >= list.modified_at_ms)
        LIMIT 500",
};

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
        let clock = self.clock().await?;
        let before = |age: Option<Duration>| clock.expiry_ms(age);
        let mut files = before(retention.files);
        let history = before(retention.history);
        let mut messages = history;
        let mut mails = history;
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

    /// Returns the expired files that no feed has taken. Some may wait for one, because it is paused or the leader is busy.
    pub async fn unread_files(&self, expired: &Expired, since_ms: i64) -> Result<Vec<FetchedFile>, DatabaseError> {
        let select = UNREAD.replace("/* is report */", &self.dialect.is_report("path"));
        let values = Values::new(&[&since_ms, &expired.files])?;
        self.session().await?.run_composed(select, values).await?.all()
    }

    /// Deletes a limited number of expired rows, the oldest first. Keeps all rows that were written before `since_ms`, and
    /// the `awaited` files. Call it until it deletes nothing.
    pub async fn delete_expired(
        &self,
        token: &Token,
        expired: &Expired,
        since_ms: i64,
        awaited: &[FetchedFile],
    ) -> Result<Deleted, DatabaseError> {
        let own_mail = format!("leader-{}", token.term);
        let awaited = value::keys(awaited.iter().map(|file| &file.sha256))?;
        let deleted = Deleted {
            files: self.delete_some(token, FILES, &[&awaited, &since_ms, &expired.files]).await?,
            messages: self.delete_some(token, MESSAGES, &[&since_ms, &expired.messages]).await?,
            mails: self.delete_some(token, SENT_MAILS, &[&since_ms, &expired.mails, &own_mail]).await?,
            ledger: self
                .delete_some(token, LEDGER, &[&awaited, &since_ms, &expired.ledger, &expired.files.max(0)])
                .await?,
            dead_mails: self.delete_some(token, DEAD_MAILS, &[&since_ms, &expired.dead_mails]).await?
                + self.delete_some(token, UNTRIED_MAILS, &[&since_ms, &expired.dead_mails]).await?,
        };
        if deleted.ledger > 0 {
            while self.delete_some(token, REPEATED_LISTS, &[]).await? > 0 {}
        }
        self.give_up_surplus_mails(token, since_ms, expired.dead_mails).await?;
        Ok(deleted)
    }

    async fn give_up_surplus_mails(&self, token: &Token, since_ms: i64, before_ms: i64) -> Result<(), DatabaseError> {
        if self.read(SURPLUS_MAILS.query, &[&since_ms, &before_ms, &WAITING_MAILS_MAX]).await?.is_empty() {
            return Ok(());
        }
        let write = self.write(token).await?;
        let now_ms = write.now_ms;
        let mails =
            write.finish(SURPLUS_MAILS.statement, &[&since_ms, &before_ms, &WAITING_MAILS_MAX, &now_ms]).await?;
        tracing::error!(mails, "too many alerts wait to be sent, so the oldest are given up: see the page Problems");
        Ok(())
    }

    pub(crate) async fn delete_some(
        &self,
        token: &Token,
        delete: Sweep,
        values: Parameters<'_>,
    ) -> Result<u64, DatabaseError> {
        if self.read(delete.query, values).await?.is_empty() {
            return Ok(0);
        }
        self.write(token).await?.finish(delete.statement, values).await
    }
}
