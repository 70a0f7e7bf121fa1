//! Erases stored files, with their entries in the ledger, their lists and their mails.
//!
//! Only reading a workbook again could tell whether it has an item. So all files of an item's source go with the item.

use std::{collections::BTreeSet, time::Duration};

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    definition::file_name, erasure::Target, feed::link::feed_of_path, records::FileState, run::ReportName,
};
use tokio::time::sleep;

use super::barriers::{self, ALWAYS, Key};
use super::job::{ErasureJob, IsList, Steps};
use crate::files::{content, dead, digest, places};
use crate::store::Store;
use crate::write::Write;

/// Time between two checks whether a list has been read.
const LIST_CHECK_EVERY: Duration = Duration::from_millis(250);

/// Each returns a page of files after the path `$1` and the hash `$2`. Retention may have deleted the ledger's entry of a
/// content, or the content of an entry.
const PAGES: [&str; 3] = [
    "SELECT path, sha256 FROM file_ledger WHERE (sha256, path) > ($2, $1) ORDER BY sha256, path LIMIT 2000",
    "SELECT path, sha256 FROM files WHERE sha256 > $2 AND $1 IS NOT NULL ORDER BY sha256 LIMIT 2000",
    "SELECT path, '' AS sha256 FROM dead_files WHERE path > $1 AND $2 IS NOT NULL ORDER BY path LIMIT 2000",
];

const LISTS_OF_FEED: &str = "SELECT DISTINCT sha256 FROM price_lists WHERE feed = $1";

const PATHS: &str =
    "SELECT path FROM file_ledger WHERE sha256 = $1 UNION SELECT path FROM files WHERE sha256 = $1 LIMIT 100";

const IS_UNREAD: &str =
    "SELECT 1 FROM price_lists WHERE sha256 = $1 AND state IN ('waiting', 'accepted', 'storing') LIMIT 1";

/// A file that goes.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Found {
    /// The content with this SHA-256, under all its paths.
    Content(String),
    /// The file at this path, which was given up.
    Dead(String),
}

#[derive(Default, Deserialize)]
struct FileRow {
    path: String,
    sha256: String,
}

/// Returns the first paths of a content; none if `file` is a path itself.
pub(super) async fn paths(store: &Store, file: &str) -> Result<Vec<String>, DatabaseError> {
    store.read(PATHS, &[&file]).await?.column()
}

pub(super) async fn find(
    store: &Store,
    job: &ErasureJob,
    is_list: IsList<'_>,
) -> Result<BTreeSet<Found>, DatabaseError> {
    let reported: Vec<_> = job.sources.iter().filter_map(|name| file_name(name)).collect();
    let goes = |FileRow { path, sha256 }: &FileRow| match (&job.target, ReportName::from_path(path)) {
        (Target::File(file), _) => file == path || file == sha256,
        (_, Some(report)) => reported.iter().any(|site| site == report.site),
        (_, None) => {
            feed_of_path(path).map_or_else(|| is_list(path), |feed| job.sources.iter().any(|name| name == feed))
        }
    };

    let mut found = BTreeSet::new();
    for select in PAGES {
        let mut after = FileRow::default();
        loop {
            let mut rows: Vec<FileRow> = store.read(select, &[&after.path, &after.sha256]).await?.all()?;
            found.extend(rows.iter().filter(|row| goes(row)).map(FileRow::to_found));
            let Some(last) = rows.pop() else { break };
            after = last;
        }
    }
    // The feed may have had another pattern.
    for name in &job.sources {
        found.extend(store.read(LISTS_OF_FEED, &[name]).await?.column()?.into_iter().map(Found::Content));
    }
    Ok(found)
}

pub(super) async fn erase(steps: &Steps<'_>, is_list: IsList<'_>) -> Result<(), DatabaseError> {
    // Reports that are not fetched yet hold the data too. Managers delete those of this time from the FTP server.
    let (mut write, begun) = steps.begin().await?;
    for key in steps.job.sources.iter().filter_map(|name| Some(Key::reports(&file_name(name)?))) {
        let now_ms = write.now_ms;
        barriers::raise(&mut write, [key.clone()], now_ms, &key).await?;
    }
    write.commit_and_pause(begun).await?;

    for file in find(steps.store, steps.job, is_list).await? {
        // A list must not be left half stored, and its other rows must not be lost.
        while let Found::Content(sha256) = &file
            && !steps.store.read(IS_UNREAD, &[sha256]).await?.is_empty()
        {
            sleep(LIST_CHECK_EVERY).await;
            steps.store.write(steps.token).await?.commit().await?;
        }

        let (mut write, begun) = steps.begin().await?;
        erase_file(&mut write, &file).await?;
        write.commit_and_pause(begun).await?;
    }
    Ok(())
}

async fn erase_file(write: &mut Write, file: &Found) -> Result<(), DatabaseError> {
    let versions: Vec<FileState> = match file {
        Found::Dead(path) => {
            let delete = "DELETE FROM dead_files WHERE path = $1 RETURNING path, size, modified_at_ms";
            write.session.run(delete, &[path]).await?.all()?
        }
        Found::Content(sha256) => {
            write.session.run("DELETE FROM price_lists WHERE sha256 = $1", &[sha256]).await?;
            write.session.run("DELETE FROM files WHERE sha256 = $1", &[sha256]).await?;
            let delete = "DELETE FROM file_ledger WHERE sha256 = $1 RETURNING path, size, modified_at_ms";
            write.session.run(delete, &[sha256]).await?.all()?
        }
    };

    // A link or an upload over HTTP does not repeat itself as a file on the FTP server does.
    for version in versions.iter().filter(|version| feed_of_path(&version.path).is_none()) {
        barriers::raise_for_version(write, version).await?;
        if let Found::Content(sha256) = file {
            barriers::raise(write, [Key::content(&version.path, sha256)], ALWAYS, &Key::path(&version.path)).await?;
        }
    }

    let mail_keys = match file {
        Found::Dead(_) => versions.iter().map(dead::mail_key).collect(),
        Found::Content(sha256) => vec![content::mail_key(sha256)],
    };
    for key in mail_keys {
        write.session.run("DELETE FROM mails WHERE key = $1", &[&key]).await?;
    }

    let paths: Vec<_> = versions.iter().map(|version| version.path.as_str()).collect();
    digest::forget(write, &paths).await?;
    places::forget(write, &paths).await
}

impl FileRow {
    fn to_found(&self) -> Found {
        if self.sha256.is_empty() { Found::Dead(self.path.clone()) } else { Found::Content(self.sha256.clone()) }
    }
}
