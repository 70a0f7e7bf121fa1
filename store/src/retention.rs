//! Deletes expired rows in small transactions, so that other writes do not wait long.
//!
//! Only rows that have been processed are deleted. Some of them recognise repetitions. They may be deleted for these
//! reasons:
//! - Ids of messages (`inbox`): the item keeps the time when it was scraped. An older state never replaces it, and the
//!   same state changes nothing, however late a message is repeated.
//! - Ledger entries (`file_ledger`): an entry stays while its file is on the FTP server, or in the list of files.
//! - Sent mails: a key only repeats with its event. The mail about the current leader stays, because its promotion may
//!   be repeated.

use std::{ops::Range, time::Duration};

use sqlx::AssertSqlSafe;

use super::{Database, DatabaseError, Deleted, Expired, Retention, Token, value};

/// Most rows that one transaction deletes.
const STEP_ROWS: u32 = 500;

/// Most files that one transaction deletes. A file may have 64 MB, and SQLite reads all pages that it frees.
const STEP_FILES: u32 = 4;

/// Most rows of `inbox`, and of mails that were sent or given up, unless they are kept for ever. They take some hundred
/// megabytes each.
const HISTORY_ROWS_MAX: u32 = 500_000;

pub(super) async fn now_ms(database: &Database) -> Result<i64, DatabaseError> {
    number(database, format!("SELECT {}", database.dialect.now_ms), &[]).await
}

pub(super) async fn files_size(database: &Database) -> Result<u64, DatabaseError> {
    value::unsigned(number(database, "SELECT CAST(COALESCE(SUM(size), 0) AS BIGINT) FROM files".into(), &[]).await?)
}

pub(super) async fn start_ms(database: &Database) -> Result<Option<i64>, DatabaseError> {
    let at_ms = number(database, "SELECT COALESCE(MAX(at_ms), 0) FROM _sqlx_retention_start".into(), &[]).await?;
    Ok((at_ms > 0).then_some(at_ms))
}

pub(super) async fn expired(database: &Database, retention: &Retention) -> Result<Expired, DatabaseError> {
    let now_ms = now_ms(database).await?;
    let before = |age: Option<Duration>| match age.map(|age| i64::try_from(age.as_millis())) {
        Some(Ok(age_ms)) => now_ms.saturating_sub(age_ms),
        _ => i64::MIN,
    };
    let history = before(retention.history);
    let (mut messages, mut mails) = (history, history);
    if retention.history.is_some() {
        messages = history.max(beyond_rows(database, "inbox", "stored_at_ms").await?);
        mails = history.max(beyond_rows(database, "mails", "settled_at_ms").await?);
    }
    Ok(Expired {
        files: before(retention.files).max(beyond_size(database, retention.files_size).await?),
        messages,
        mails,
        ledger: history,
        dead_mails: before(retention.dead),
    })
}

/// Returns the time before which files are deleted, so that the others have at most `size_max` bytes. The latest file
/// always stays.
async fn beyond_size(database: &Database, size_max: Option<u64>) -> Result<i64, DatabaseError> {
    let Some(size_max) = size_max else { return Ok(i64::MIN) };
    if files_size(database).await? <= size_max {
        return Ok(i64::MIN);
    }
    let select = "SELECT COALESCE(MAX(stored_at_ms) + 1, 0) FROM \
                  (SELECT stored_at_ms, SUM(size) OVER (ORDER BY stored_at_ms DESC, sha256 DESC) AS size FROM files) \
                  AS sums WHERE size > $1 AND stored_at_ms < (SELECT MAX(stored_at_ms) FROM files)";
    number(database, select.into(), &[value::integer(size_max)?]).await
}

/// Returns the time before which rows are deleted, so that [`HISTORY_ROWS_MAX`] remain.
async fn beyond_rows(database: &Database, table: &str, time: &str) -> Result<i64, DatabaseError> {
    let select = format!(
        "SELECT COALESCE((SELECT {time} FROM {table} WHERE {time} IS NOT NULL ORDER BY {time} DESC \
         LIMIT 1 OFFSET {HISTORY_ROWS_MAX}), 0)"
    );
    number(database, select, &[]).await
}

async fn number(database: &Database, select: String, parameters: &[i64]) -> Result<i64, DatabaseError> {
    let query = parameters.iter().fold(sqlx::query(AssertSqlSafe(select)), |query, value| query.bind(*value));
    let row: Option<(i64,)> = database.session().await?.fetch_optional(query).await?;
    Ok(row.unwrap_or_default().0)
}

pub(super) async fn delete(
    database: &Database,
    token: &Token,
    expired: &Expired,
    since_ms: i64,
) -> Result<Deleted, DatabaseError> {
    let step = |rows, before_ms| delete_step(database, token, rows, since_ms..before_ms);
    let unneeded =
        "sha256 NOT IN (SELECT sha256 FROM price_lists WHERE state IN ('waiting', 'held', 'accepted', 'storing'))";
    let files =
        ExpiringRows { limit: STEP_FILES, condition: unneeded, ..ExpiringRows::of("files", "sha256", "stored_at_ms") };
    let ledger = ExpiringRows::of("file_ledger", "path, size, modified_at_ms, sha256", "gone_at_ms");
    // An entry also gives its content a name in the list of files, for as long as a file would stay.
    let unlisted = format!(
        "(stored_at_ms < {} OR NOT EXISTS (SELECT 1 FROM files WHERE files.sha256 = file_ledger.sha256))",
        expired.files.max(0)
    );
    let ledger = ExpiringRows { created: "stored_at_ms", condition: &unlisted, ..ledger };
    let settled = ExpiringRows { created: "created_at_ms", ..ExpiringRows::of("mails", "id", "settled_at_ms") };
    let sent = format!("state = 'sent' AND key <> 'leader-{}'", token.term);
    // Without a mail server, mails are never tried. They expire like those that were given up.
    let untried = "state = 'waiting' AND attempts = 0 AND claimed_until_ms = 0";
    Ok(Deleted {
        files: step(files, expired.files).await?,
        messages: step(ExpiringRows::of("inbox", "message_id", "stored_at_ms"), expired.messages).await?,
        mails: step(ExpiringRows { condition: &sent, ..settled }, expired.mails).await?,
        ledger: step(ledger, expired.ledger).await?,
        dead_mails: step(ExpiringRows { condition: "state = 'dead'", ..settled }, expired.dead_mails).await?
            + step(ExpiringRows { condition: untried, time: "due_at_ms", ..settled }, expired.dead_mails).await?,
    })
}

/// Rows of one kind that expire.
#[derive(Clone, Copy)]
struct ExpiringRows<'a> {
    table: &'a str,
    /// Columns of the primary key.
    key: &'a str,
    /// Column of the time from which their age counts.
    time: &'a str,
    /// Column of the time when they were written.
    created: &'a str,
    condition: &'a str,
    limit: u32,
}

impl<'a> ExpiringRows<'a> {
    fn of(table: &'a str, key: &'a str, time: &'a str) -> Self {
        Self { table, key, time, created: time, condition: "true", limit: STEP_ROWS }
    }
}

/// Deletes the oldest rows that were written and have expired within `times`, and returns how many.
async fn delete_step(
    database: &Database,
    token: &Token,
    ExpiringRows { table, key, time, created, condition, limit }: ExpiringRows<'_>,
    times: Range<i64>,
) -> Result<u64, DatabaseError> {
    // With both bounds on `time`, its index skips the rows that stay.
    let expired = format!("{time} >= $1 AND {time} < $2 AND {created} >= $1 AND {condition}");
    // Begin no write transaction unless there is something to delete.
    let any = format!("SELECT CAST(COUNT(*) AS BIGINT) FROM (SELECT 1 FROM {table} WHERE {expired} LIMIT 1) AS first");
    if number(database, any, &[times.start, times.end]).await? == 0 {
        return Ok(0);
    }
    let mut write = database.write(token).await?;
    // The outer query repeats the condition, because another write may have changed a row since the inner one.
    let delete = format!(
        "DELETE FROM {table} WHERE ({key}) IN (SELECT {key} FROM {table} WHERE {expired} ORDER BY {time} LIMIT {limit}) \
         AND {expired}"
    );
    let deleted = write.session.execute(sqlx::query(AssertSqlSafe(delete)).bind(times.start).bind(times.end)).await?;
    write.commit().await?;
    Ok(deleted)
}
