//! The ledger of files that were fetched from the FTP server and stored, so that none is fetched twice.
//!
//! An entry stays while its file is on the server. When the file is gone, the entry is marked, and `retention` deletes
//! it much later. Otherwise a server that shows an empty folder for a while would cause all files to be fetched again.

use serde::Serialize;
use sqlx::AssertSqlSafe;

use super::{Database, DatabaseError, FileState, LedgerEntry, Token, value};

pub(super) async fn is_known(
    database: &Database,
    path: &str,
    size: u64,
    modified_at_ms: i64,
) -> Result<bool, DatabaseError> {
    const ENTRY: &str = "path = $1 AND size = $2 AND modified_at_ms = $3";
    let (path, size) = (value::text(path), value::integer(size)?);
    let select = format!("SELECT COUNT(*), COUNT(gone_at_ms) FROM file_ledger WHERE {ENTRY}");
    let query = sqlx::query(AssertSqlSafe(select)).bind(path.as_str()).bind(size).bind(modified_at_ms);
    let row: Option<(i64, i64)> = database.session().await?.fetch_optional(query).await?;
    let (entries, gone) = row.unwrap_or_default();
    if gone > 0 {
        // The file was marked as gone and has returned.
        let mut write = database.write_for_current_leader().await?;
        let update = format!("UPDATE file_ledger SET gone_at_ms = NULL, term = $4 WHERE {ENTRY}");
        let query = sqlx::query(AssertSqlSafe(update)).bind(path).bind(size).bind(modified_at_ms).bind(write.term);
        write.session.execute(query).await?;
        write.commit().await?;
    }
    Ok(entries > 0)
}

pub(super) async fn page(
    database: &Database,
    after: Option<&LedgerEntry>,
    limit: u32,
) -> Result<Vec<LedgerEntry>, DatabaseError> {
    let (stored_at_ms, path) = after.map_or((i64::MIN, ""), |entry| (entry.stored_at_ms, entry.file.path.as_str()));
    let query = sqlx::query(
        "SELECT path, size, modified_at_ms, stored_at_ms FROM file_ledger \
         WHERE gone_at_ms IS NULL AND (stored_at_ms, path) > ($1, $2) ORDER BY stored_at_ms, path LIMIT $3",
    )
    .bind(stored_at_ms)
    .bind(value::text(path))
    .bind(i64::from(limit));
    let rows: Vec<(String, i64, i64, i64)> = database.session().await?.fetch_all(query).await?;
    let entries = rows.into_iter().map(|(path, size, modified_at_ms, stored_at_ms)| {
        let file = FileState { path, size: value::unsigned(size)?, modified_at_ms };
        Ok(LedgerEntry { file, stored_at_ms })
    });
    entries.collect()
}

pub(super) async fn mark_gone(database: &Database, token: &Token, files: &[FileState]) -> Result<(), DatabaseError> {
    #[derive(Serialize)]
    struct FileStateRow<'a> {
        path: &'a str,
        size: u64,
        modified_at_ms: i64,
    }
    let rows: Vec<_> = files
        .iter()
        .map(|FileState { path, size, modified_at_ms }| FileStateRow {
            path,
            size: *size,
            modified_at_ms: *modified_at_ms,
        })
        .collect();
    let mut write = database.write(token).await?;
    let update = format!(
        "UPDATE file_ledger SET gone_at_ms = $2, term = $3 WHERE gone_at_ms IS NULL AND (path, size, modified_at_ms) IN \
         (SELECT value ->> 'path', CAST(value ->> 'size' AS BIGINT), CAST(value ->> 'modified_at_ms' AS BIGINT) FROM {})",
        database.dialect.rows
    );
    let query = sqlx::query(AssertSqlSafe(update)).bind(value::rows(&rows)?).bind(write.now_ms).bind(write.term);
    write.session.execute(query).await?;
    write.commit().await
}
