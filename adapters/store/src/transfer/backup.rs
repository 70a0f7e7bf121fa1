//! A backup is a SQLite file with Symphony's tables, whichever database it is of, and a [`checksum`].

use std::{fs, io, path::Path};

use symphony_adapters::{
    sql::{Connection, Connector, Database, DatabaseError, SqliteFile},
    task,
    tls::Tls,
};

use crate::dialect::Dialect;
use crate::schema::plan::Plan;
use crate::store::Store;
use crate::transfer::checksum::{self, Format, Integrity};
use crate::transfer::copy::export;
use crate::transfer::indexes;

/// A backup must not bring back a login that has ended since, nor a link that was used.
const END_LOGINS: &str = "DELETE FROM credentials WHERE kind IN ('login', 'invitation')";

/// Makes the next change skip the ids that the lost history may have had. `changes::history` takes a `home` that it has
/// not written itself as the sign of a restore.
const NOTE_RESTORE: &str = "UPDATE change_ids SET home = -1";

/// Gives a database that never had a leader a fence, which every write needs. Each leader has a higher term.
const ADD_FENCE: &str = "INSERT INTO fence (resource, term, holder, url, raised_at_ms) VALUES ('leader', 0, 0, '', 0)";

/// What the check of a sound backup has found.
#[derive(Debug)]
pub struct BackupInfo {
    /// Backups of earlier releases have none.
    pub has_checksum: bool,
    /// Whether a leader has ever written to the database.
    pub has_data: bool,
}

/// What becomes of a backup after [`prepare_restore`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RestoreTarget {
    /// The file is used as a database.
    File,
    /// Its rows are [copied](crate::copy) to another database, so the file needs no indexes.
    Copy,
}

/// Writes the database at `url` as it is at one moment to a file, which must be missing or empty, and checks that file.
/// The database is only read, and writers go on meanwhile.
pub async fn backup(url: &str, file: &Path, tls: Option<&Tls>) -> Result<BackupInfo, DatabaseError> {
    let format = match Connector::new(url, None)? {
        Connector::Sqlite(source) => write_from_sqlite(&source, file).await.map(|()| Format::Complete)?,
        Connector::Postgres(_) => Box::pin(export(url, &url_of(file), tls)).await?,
    };
    on_file(file, move |path| checksum::append(path, format)).await?;
    check(file).await.map_err(|error| match error {
        DatabaseError::Invalid(reason) => {
            DatabaseError::Invalid(format!("nothing is saved, because the copy of the database is unusable: {reason}"))
        }
        other => other,
    })
}

/// Checks the copy of a backup, and makes it a database of this version that belongs to no cluster.
///
/// # Errors
/// [`DatabaseError::Invalid`] if it is damaged, or no backup.
pub async fn prepare_restore(file: &Path, target: RestoreTarget) -> Result<BackupInfo, DatabaseError> {
    let info = check(file).await?;
    if info.has_checksum {
        on_file(file, checksum::remove).await?;
    }
    build_indexes(file, target).await?;

    let store = Store::open(&url_of(file), None).await?;
    let prepared = async {
        if !info.has_data {
            store.write_unfenced(ADD_FENCE).await?;
        }
        let mut write = store.write_for_current_leader().await?;
        write.session.run(END_LOGINS, &[]).await?;
        write.finish(NOTE_RESTORE, &[]).await?;
        store.disown().await?;
        // Only the file itself is moved into place.
        store.write_unfenced("PRAGMA wal_checkpoint(TRUNCATE)").await
    };
    let prepared = prepared.await;
    store.close().await;
    prepared.map(|()| info)
}

/// Returns whether a file is a readable backup with at least one item.
pub async fn backup_has_items(file: &Path) -> bool {
    let Ok(path) = on_file(file, Path::canonicalize).await else { return false };
    let Ok(mut connection) = (SqliteFile { path }).connect_read_only(false).await else { return false };
    let has_items = connection.script("SELECT 1 FROM items LIMIT 1").await.is_ok_and(|items| items.has_rows());
    connection.close().await;
    has_items
}

async fn write_from_sqlite(source: &SqliteFile, file: &Path) -> Result<(), DatabaseError> {
    let modified = || on_file(&source.path, |path| fs::metadata(path)?.modified());
    let before = modified().await?;
    let has_log = on_file(&source.path, has_log).await?;

    let mut connection = source.connect_read_only(has_log).await?;
    let written = connection.query(sqlx::query("VACUUM INTO $1").bind(file.display().to_string())).await;
    connection.close().await;

    if !has_log && modified().await? != before {
        return Err(DatabaseError::Unavailable("a process began to use it during the backup; try again".into()));
    }
    written.map(drop).map_err(|error| DatabaseError::Invalid(format!("cannot save {}: {error}", source.path.display())))
}

/// Returns whether a SQLite file has a log or a journal beside it.
fn has_log(database: &Path) -> io::Result<bool> {
    let database = database.canonicalize()?;
    Ok(["-wal", "-journal"].iter().any(|ending| {
        let mut log = database.clone().into_os_string();
        log.push(ending);
        Path::new(&log).exists()
    }))
}

/// Builds the indexes that a backup lacks, if its target or its missing migrations need them.
async fn build_indexes(file: &Path, target: RestoreTarget) -> Result<(), DatabaseError> {
    let (database, mut connection) = Database::connect(&url_of(file), None).await?;
    let built = async {
        let plan = Plan::read(&mut connection, database.connector()).await?;
        if target == RestoreTarget::Copy && plan.missing.is_empty() {
            return Ok(());
        }
        indexes::build(&mut connection, Dialect::new(database.connector())).await
    };
    let built = built.await;
    connection.close().await;
    built
}

/// Checks the checksum, the pages and the indexes of a backup. Changes nothing.
async fn check(file: &Path) -> Result<BackupInfo, DatabaseError> {
    let has_checksum = match on_file(file, checksum::verify).await? {
        Integrity::Intact => true,
        Integrity::Absent => false,
        Integrity::Later => {
            return Err(DatabaseError::Invalid("a later version has written it; use that version".into()));
        }
        Integrity::Damaged => return Err(damaged("its length or its checksum is wrong")),
    };
    let file = SqliteFile { path: on_file(file, Path::canonicalize).await? };
    let mut connection = file.connect_read_only(false).await.map_err(|_| damaged("SQLite cannot open it"))?;
    let has_data = check_tables(&mut connection).await;
    connection.close().await;
    Ok(BackupInfo { has_checksum, has_data: has_data? })
}

/// Returns whether the fence has a leader.
async fn check_tables(connection: &mut Connection) -> Result<bool, DatabaseError> {
    if let Some(finding) = connection.first_damage("PRAGMA integrity_check(1)").await? {
        return Err(damaged(&finding));
    }
    let fence = connection.script("SELECT 1 FROM fence").await.map_err(|_| damaged("it lacks Symphony's tables"))?;
    Ok(fence.has_rows())
}

fn damaged(reason: &str) -> DatabaseError {
    DatabaseError::Invalid(format!("it is damaged, or no backup of Symphony ({reason})"))
}

/// Does blocking work on a file in another thread.
async fn on_file<T: Send + 'static>(
    file: &Path,
    work: impl FnOnce(&Path) -> io::Result<T> + Send + 'static,
) -> Result<T, DatabaseError> {
    let path = file.to_owned();
    let done = task::blocking(move || work(&path)).await.flatten();
    done.map_err(|error| DatabaseError::Invalid(format!("{}: {error}", file.display())))
}

fn url_of(file: &Path) -> String {
    format!("sqlite:{}", file.display())
}
