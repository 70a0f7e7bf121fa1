//! The list of files. A content is listed once for each path that it was fetched from.
//!
//! The table `files` has each content once, with its *first path*. The same content under another path is a *copy*, which
//! only the ledger has. One query reads each kind, and a page is merged from the two results.

use std::cmp::Reverse;

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::records::{Page, StoredFile};

use crate::query::cursor::{self, Cursor};
use crate::query::value::Values;
use crate::store::Store;

const LIST: &str = "files";

/// Returns the latest `$3` contents before the cursor `$1`, `$2`, each under its first path.
const FIRSTS: &str = "
    SELECT sha256, path, size, content_type, modified_at_ms, stored_at_ms, term FROM files AS entry
    WHERE (stored_at_ms, sha256) < ($1, $2) /* kind */ ORDER BY stored_at_ms DESC, sha256 DESC LIMIT $3";

/// Returns the latest `$3` copies before the cursor `$1`, `$2`, back to the time `$4`. Each path appears once for a
/// content, however often it was fetched.
const COPIES: &str = "
    SELECT entry.sha256, entry.path, entry.size, files.content_type, entry.modified_at_ms, entry.stored_at_ms,
        entry.term, files.path AS first_path
    FROM file_ledger AS entry JOIN files ON files.sha256 = entry.sha256
    WHERE entry.stored_at_ms BETWEEN $4 AND $1 AND entry.path <> files.path /* kind */
    AND (entry.stored_at_ms, entry.sha256 || entry.path) < ($1, $2)
    AND NOT EXISTS (
        SELECT 1 FROM file_ledger AS later WHERE later.sha256 = entry.sha256 AND later.path = entry.path
        AND (later.stored_at_ms, later.modified_at_ms) > (entry.stored_at_ms, entry.modified_at_ms))
    ORDER BY entry.stored_at_ms DESC, entry.sha256 DESC, entry.path DESC LIMIT $3";

#[derive(Deserialize)]
struct FileRow {
    #[serde(flatten)]
    file: StoredFile,
    first_path: Option<String>,
}

impl Store {
    /// Returns a page of the scraper's `reports`, of other files, or of all, the latest first. A file whose content came
    /// under another path first is returned with that path.
    pub async fn files(
        &self,
        reports: Option<bool>,
        cursor: Option<&str>,
        limit: Option<u32>,
    ) -> Result<Page<(StoredFile, Option<String>)>, DatabaseError> {
        let limit = cursor::limit(limit)?;
        let end = cursor.map(|cursor| Cursor::decode(LIST, cursor)).transpose()?;
        let end = end.unwrap_or(Cursor { stored_at_ms: i64::MAX, key: String::new() });
        let is_report = self.dialect.is_report("entry.path");
        let kind = reports.map(|reports| format!("AND {is_report} = {}", u8::from(reports))).unwrap_or_default();
        let mut session = self.session().await?;
        let mut rows: Vec<FileRow> = Vec::new();
        for select in [FIRSTS, COPIES] {
            // If `FIRSTS` has filled the page, copies that are older than its last row belong to later pages, so the
            // ledger is not searched for them.
            let since_ms = rows.get(limit as usize).map_or(i64::MIN, |oldest| oldest.file.stored_at_ms);
            let values = Values::new(&[&end.stored_at_ms, &end.key, &(limit + 1), &since_ms])?;
            rows.extend(session.run_composed(select.replace("/* kind */", &kind), values).await?.all::<FileRow>()?);
        }
        let mut files: Vec<_> = rows.into_iter().map(|row| (row.file, row.first_path)).collect();
        files.sort_by_cached_key(|file| {
            let Cursor { stored_at_ms, key } = position(file);
            Reverse((stored_at_ms, key))
        });
        Ok(cursor::page(LIST, files, limit, position))
    }
}

fn position((file, first_path): &(StoredFile, Option<String>)) -> Cursor {
    let path = if first_path.is_some() { file.path.as_str() } else { "" };
    Cursor { stored_at_ms: file.stored_at_ms, key: format!("{}{path}", file.sha256) }
}
