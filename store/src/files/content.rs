//! Stored files. Each content is stored once, and the ledger lists every path and version that had it.

use std::cmp::Reverse;

use sha2::{Digest, Sha256};
use sqlx::AssertSqlSafe;

use super::{
    Database, DatabaseError, FileState, MailText, NewFile, Outcome, Page, StoredFile, Token,
    cursor::{self, Cursor},
    dead_files, mails, value,
    write::Write,
};

const LIST: &str = "files";

const COLUMNS: &str = "sha256, path, size, content_type, modified_at_ms, stored_at_ms, term";

/// Expressions that are 1 for the path of a report, and 0 for others. They must be those of the indexes.
const IS_REPORT_POSTGRES: &str =
    "(CAST(path ~ '-[0-9]{8}T[0-9]{6}Z-[0-9a-f]{8}(-part[0-9]{3}of[0-9]{3})?[.](csv|json)$' AS INTEGER))";
const IS_REPORT_SQLITE: &str = "(replace(path, '.json', '.csv') GLOB
    '*-[12][0-9][0-9][0-9][01]???T[0-2]?????Z-[0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f].csv'
    OR replace(path, '.json', '.csv') GLOB
    '*-[12][0-9][0-9][0-9][01]???T[0-2]?????Z-[0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f]-part???of???.csv')";

/// Bytes that are hashed before other tasks of the runtime may run.
const HASH_CHUNK_LEN: usize = 256 * 1024;

type StoredFileRow = (String, String, i64, String, i64, i64, i64);
/// The same, and the first path of the content.
type CopyRow = (String, String, i64, String, i64, i64, i64, String);

pub(super) async fn store(
    database: &Database,
    token: &Token,
    file: &NewFile,
    mail: Option<MailText>,
) -> Result<Outcome, DatabaseError> {
    value::check_path(&file.path)?;
    let size = value::integer(file.content.len() as u64)?;
    let sha256 = sha256(&file.content).await;
    if sha256 != file.sha256 {
        return Err(DatabaseError::Invalid(format!("the content's SHA-256 is {sha256}, not {}", file.sha256)));
    }
    let mut write = database.write(token).await?;
    let outcome = insert(database, &mut write, file, size).await?;
    if let (Outcome::Stored, Some(mail)) = (outcome, mail) {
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

impl Database {
    /// As [`Database::store_file_with_mail`], with or without a mail.
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`]: nothing was stored.
    #[doc(hidden)]
    pub async fn store_file_with_optional_mail(
        &self,
        token: &Token,
        file: &NewFile,
        mail: Option<MailText>,
    ) -> Result<Outcome, DatabaseError> {
        store(self, token, file, mail).await
    }

    /// As [`Database::files`], for only the scraper's `reports`, for only other files, or for all. A file whose content
    /// came under another path first is returned with that path.
    ///
    /// # Errors
    /// [`DatabaseError::Invalid`] for an invalid cursor or limit.
    #[doc(hidden)]
    pub async fn listed_files(
        &self,
        reports: Option<bool>,
        cursor: Option<&str>,
        limit: Option<u32>,
    ) -> Result<Page<(StoredFile, Option<String>)>, DatabaseError> {
        let limit = cursor::limit(limit)?;
        let end = cursor.map(|cursor| Cursor::decode(LIST, cursor)).transpose()?;
        let end = end.unwrap_or(Cursor { stored_at_ms: i64::MAX, key: String::new() });
        let firsts = firsts(self, reports, &end, limit + 1).await?;
        // Older copies belong to later pages, so the ledger is not searched for them.
        let since_ms = firsts.get(limit as usize).map_or(i64::MIN, |oldest| oldest.stored_at_ms);
        let mut files = copies(self, reports, since_ms, &end, limit + 1).await?;
        files.extend(firsts.into_iter().map(|file| (file, None)));
        files.sort_by_cached_key(|file| {
            let Cursor { stored_at_ms, key } = position(file);
            Reverse((stored_at_ms, key))
        });
        Ok(cursor::page(LIST, files, limit, position))
    }

    /// Returns whether a content was fetched from this path.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    #[doc(hidden)]
    pub async fn file_has_path(&self, sha256: &str, path: &str) -> Result<bool, DatabaseError> {
        let query = sqlx::query("SELECT size FROM file_ledger WHERE sha256 = $1 AND path = $2 LIMIT 1");
        let query = query.bind(value::text(sha256)).bind(value::text(path));
        Ok(self.session().await?.fetch_optional::<(i64,)>(query).await?.is_some())
    }

    /// Returns the content that was last stored for this version of a file; none if the database does not hold it.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    #[doc(hidden)]
    pub async fn stored_copy(&self, file: &FileState) -> Result<Option<StoredFile>, DatabaseError> {
        let select = format!(
            "SELECT {COLUMNS} FROM files WHERE sha256 IN (SELECT sha256 FROM file_ledger \
             WHERE path = $1 AND size = $2 AND modified_at_ms = $3) ORDER BY stored_at_ms DESC LIMIT 1"
        );
        let query = sqlx::query(AssertSqlSafe(select)).bind(value::text(&file.path));
        let query = query.bind(value::integer(file.size)?).bind(file.modified_at_ms);
        let row: Option<StoredFileRow> = self.session().await?.fetch_optional(query).await?;
        row.map(stored).transpose()
    }
}

pub(super) async fn list(
    database: &Database,
    cursor: Option<&str>,
    limit: Option<u32>,
) -> Result<Page<StoredFile>, DatabaseError> {
    let Page { rows, next } = database.listed_files(None, cursor, limit).await?;
    Ok(Page { rows: rows.into_iter().map(|(file, _)| file).collect(), next })
}

/// Returns the latest contents before `end`, each under its first path.
async fn firsts(
    database: &Database,
    reports: Option<bool>,
    end: &Cursor,
    limit: u32,
) -> Result<Vec<StoredFile>, DatabaseError> {
    let kind = of_kind(database, "files", reports);
    let select = format!(
        "SELECT {COLUMNS} FROM files WHERE (stored_at_ms, sha256) < ($1, $2) {kind} \
         ORDER BY stored_at_ms DESC, sha256 DESC LIMIT {limit}"
    );
    let query = sqlx::query(AssertSqlSafe(select)).bind(end.stored_at_ms).bind(end.key.as_str());
    let rows: Vec<StoredFileRow> = database.session().await?.fetch_all(query).await?;
    rows.into_iter().map(stored).collect()
}

/// Returns the latest files before `end` whose content has another first path, with that path. Each path appears once
/// for a content, however often it was fetched.
async fn copies(
    database: &Database,
    reports: Option<bool>,
    since_ms: i64,
    end: &Cursor,
    limit: u32,
) -> Result<Vec<(StoredFile, Option<String>)>, DatabaseError> {
    let kind = of_kind(database, "entry", reports);
    let select = format!(
        "SELECT entry.sha256, entry.path, entry.size, files.content_type, entry.modified_at_ms, entry.stored_at_ms, \
         entry.term, files.path FROM file_ledger AS entry JOIN files ON files.sha256 = entry.sha256 \
         WHERE entry.stored_at_ms BETWEEN $3 AND $1 AND entry.path <> files.path {kind} \
         AND (entry.stored_at_ms, entry.sha256 || entry.path) < ($1, $2) \
         AND NOT EXISTS (SELECT 1 FROM file_ledger AS later \
         WHERE later.sha256 = entry.sha256 AND later.path = entry.path \
         AND (later.stored_at_ms, later.modified_at_ms) > (entry.stored_at_ms, entry.modified_at_ms)) \
         ORDER BY entry.stored_at_ms DESC, entry.sha256 DESC, entry.path DESC LIMIT {limit}"
    );
    let query = sqlx::query(AssertSqlSafe(select)).bind(end.stored_at_ms).bind(end.key.as_str()).bind(since_ms);
    let rows: Vec<CopyRow> = database.session().await?.fetch_all(query).await?;
    let copy = |(sha256, path, size, content_type, modified_at_ms, stored_at_ms, term, first_path): CopyRow| {
        Ok((stored((sha256, path, size, content_type, modified_at_ms, stored_at_ms, term))?, Some(first_path)))
    };
    rows.into_iter().map(copy).collect()
}

/// Returns the further condition that a row of `table` is a report, or is none.
fn of_kind(database: &Database, table: &str, reports: Option<bool>) -> String {
    let is_report = if database.is_sqlite() { IS_REPORT_SQLITE } else { IS_REPORT_POSTGRES };
    let is_report = is_report.replace("(path", &format!("({table}.path"));
    reports.map(|reports| format!("AND {is_report} = {}", u8::from(reports))).unwrap_or_default()
}

fn position((file, first_path): &(StoredFile, Option<String>)) -> Cursor {
    let path = if first_path.is_some() { file.path.as_str() } else { "" };
    Cursor { stored_at_ms: file.stored_at_ms, key: format!("{}{path}", file.sha256) }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_are_told_by_the_indexed_expressions() {
        assert!(include_str!("../../migrations/sqlite/0022_lists.sql").contains(IS_REPORT_SQLITE));
        assert!(include_str!("../../migrations/postgres/0022_lists.sql").contains(IS_REPORT_POSTGRES));
    }
}
