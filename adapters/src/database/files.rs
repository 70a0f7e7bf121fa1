//! Stored files. Each content is stored once, and the ledger lists every path and version that had it.

use sha2::{Digest, Sha256};
use sqlx::AssertSqlSafe;

use super::{
    Database, DatabaseError, MailText, NewFile, Outcome, Page, StoredFile, Token,
    cursor::{self, Cursor},
    dead_files, mails, value,
    write::Write,
};

const LIST: &str = "files";

const COLUMNS: &str = "sha256, path, size, content_type, modified_at_ms, stored_at_ms, term";

/// Bytes that are hashed before other tasks of the runtime may run.
const HASH_CHUNK_LEN: usize = 256 * 1024;

type StoredFileRow = (String, String, i64, String, i64, i64, i64);

pub(super) async fn store(
    database: &Database,
    token: &Token,
    file: &NewFile,
    mail: MailText,
) -> Result<Outcome, DatabaseError> {
    value::check_path(&file.path)?;
    let size = value::integer(file.content.len() as u64)?;
    let sha256 = sha256(&file.content).await;
    if sha256 != file.sha256 {
        return Err(DatabaseError::Invalid(format!("the content's SHA-256 is {sha256}, not {}", file.sha256)));
    }
    let mut write = database.write(token).await?;
    let outcome = insert(database, &mut write, file, size).await?;
    if outcome == Outcome::Stored {
        mails::insert(&mut write, &mail.with_key(format!("file-{sha256}"))).await?;
    }
    let ledger = sqlx::query(
        "INSERT INTO file_ledger (path, size, modified_at_ms, sha256, stored_at_ms, term) \
         VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (path, size, modified_at_ms, sha256) DO NOTHING",
    )
    .bind(value::text(&file.path))
    .bind(size)
    .bind(file.modified_at_ms)
    .bind(file.sha256.as_str())
    .bind(write.now_ms)
    .bind(write.term);
    write.session.execute(ledger).await?;
    dead_files::forget(&mut write, &file.path).await?;
    write.commit().await?;
    Ok(outcome)
}

async fn insert(database: &Database, write: &mut Write, file: &NewFile, size: i64) -> Result<Outcome, DatabaseError> {
    // Search first, so that a known content is not sent again. ON CONFLICT below is for two writers that both found
    // nothing. The age of a file counts from the last time that it was received.
    let known =
        sqlx::query("UPDATE files SET stored_at_ms = $2, term = $3 WHERE sha256 = $1").bind(file.sha256.as_str());
    if write.session.execute(known.bind(write.now_ms).bind(write.term)).await? > 0 {
        return Ok(Outcome::Duplicate);
    }
    let part_len = database.dialect.content_part_len;
    let (first, rest) = file.content.split_at(file.content.len().min(part_len));
    let query = sqlx::query(
        "INSERT INTO files (sha256, path, size, content_type, modified_at_ms, stored_at_ms, term, content) \
         VALUES ($1, $2, $3, $4, $5, $6, $7, $8) ON CONFLICT (sha256) DO NOTHING",
    )
    .bind(file.sha256.as_str())
    .bind(value::text(&file.path))
    .bind(size)
    .bind(value::text(&file.content_type))
    .bind(file.modified_at_ms)
    .bind(write.now_ms)
    .bind(write.term)
    .bind(first);
    if write.session.execute(query).await? == 0 {
        return Ok(Outcome::Duplicate);
    }
    let append = format!("UPDATE files SET content = {} WHERE sha256 = $1", database.dialect.content_appended);
    for part in rest.chunks(part_len) {
        let query = sqlx::query(AssertSqlSafe(append.clone())).bind(file.sha256.as_str()).bind(part);
        write.session.execute(query).await?;
    }
    Ok(Outcome::Stored)
}

pub(super) async fn list(
    database: &Database,
    cursor: Option<&str>,
    limit: Option<u32>,
) -> Result<Page<StoredFile>, DatabaseError> {
    let limit = cursor::limit(limit)?;
    let end = format!("ORDER BY stored_at_ms DESC, sha256 DESC LIMIT {}", limit + 1);
    let query = match cursor {
        None => sqlx::query(AssertSqlSafe(format!("SELECT {COLUMNS} FROM files {end}"))),
        Some(cursor) => {
            let cursor = Cursor::decode(LIST, cursor)?;
            sqlx::query(AssertSqlSafe(format!(
                "SELECT {COLUMNS} FROM files WHERE (stored_at_ms, sha256) < ($1, $2) {end}"
            )))
            .bind(cursor.stored_at_ms)
            .bind(cursor.key)
        }
    };
    let rows: Vec<StoredFileRow> = database.session().await?.fetch_all(query).await?;
    let files = rows.into_iter().map(stored).collect::<Result<_, _>>()?;
    Ok(cursor::page(LIST, files, limit, |file| Cursor { stored_at_ms: file.stored_at_ms, key: file.sha256.clone() }))
}

pub(super) async fn get(database: &Database, sha256: &str) -> Result<Option<StoredFile>, DatabaseError> {
    let select = format!("SELECT {COLUMNS} FROM files WHERE sha256 = $1");
    let query = sqlx::query(AssertSqlSafe(select)).bind(value::text(sha256));
    let row: Option<StoredFileRow> = database.session().await?.fetch_optional(query).await?;
    row.map(stored).transpose()
}

pub(super) async fn content(
    database: &Database,
    sha256: &str,
    offset: u64,
    len: u32,
) -> Result<Vec<u8>, DatabaseError> {
    // `substr` counts from 1, and PostgreSQL counts in 32 bits.
    let Ok(from) = i32::try_from(offset.saturating_add(1)) else { return Ok(Vec::new()) };
    let len = i32::try_from(len).unwrap_or(i32::MAX);
    let query = sqlx::query("SELECT substr(content, $2, $3) FROM files WHERE sha256 = $1")
        .bind(value::text(sha256))
        .bind(from)
        .bind(len);
    let row: Option<(Vec<u8>,)> = database.session().await?.fetch_optional(query).await?;
    Ok(row.unwrap_or_default().0)
}

fn stored(
    (sha256, path, size, content_type, modified_at_ms, stored_at_ms, term): StoredFileRow,
) -> Result<StoredFile, DatabaseError> {
    Ok(StoredFile {
        sha256,
        path,
        size: value::unsigned(size)?,
        content_type,
        modified_at_ms,
        stored_at_ms,
        term: value::unsigned(term)?,
    })
}

async fn sha256(content: &[u8]) -> String {
    let mut hasher = Sha256::new();
    for chunk in content.chunks(HASH_CHUNK_LEN) {
        hasher.update(chunk);
        tokio::task::yield_now().await;
    }
    hex::encode(hasher.finalize())
}
