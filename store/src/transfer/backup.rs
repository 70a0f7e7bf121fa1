//! A backup is a SQLite file with Symphony's tables, whichever database it is of.

use std::path::Path;

use symphony_protocols::{
    sql::{Answer, Connector, Database, DatabaseError},
    tls::Tls,
};

use crate::store::Store;
use crate::transfer::copy::copy;

/// A backup must not bring back a login that has ended since, nor a link that was used.
const END_LOGINS: &str = "DELETE FROM credentials WHERE kind IN ('login', 'invitation')";

/// Makes the next change skip the ids that the lost history may have had.
const NOTE_RESTORE: &str = "UPDATE change_ids SET home = -1";

/// Writes the database at `url` as it is at one moment to a file, which must be missing or empty. Writers go on meanwhile.
pub async fn backup(url: &str, file: &Path, tls: Option<&Tls>) -> Result<(), DatabaseError> {
    if !Connector::new(url, None)?.is_sqlite() {
        return copy(url, &url_of(file), tls).await.map(drop);
    }
    let (_, mut connection) = Database::connect(url, None).await?;
    let written = connection.query(sqlx::query("VACUUM INTO $1").bind(file.display().to_string())).await;
    connection.close().await;
    Ok(written.map(drop)?)
}

/// Checks the copy of a backup, and makes it a database of this version that belongs to no cluster.
///
/// # Errors
/// [`DatabaseError::Invalid`] if it is damaged, or no backup.
pub async fn prepare_restore(file: &Path) -> Result<(), DatabaseError> {
    let refuse = |reason: &str| DatabaseError::Invalid(format!("it is damaged, or no backup of Symphony ({reason})"));
    let url = url_of(file);
    let (_, mut connection) = Database::connect(&url, None).await.map_err(|_| refuse("SQLite cannot open it"))?;
    let check = connection.script("SELECT quick_check FROM pragma_quick_check, fence LIMIT 1").await;
    connection.close().await;
    match check.and_then(Answer::one::<(String,)>) {
        Ok((verdict,)) if verdict == "ok" => {}
        Ok((verdict,)) => return Err(refuse(&verdict)),
        Err(_) => return Err(refuse("its tables cannot be read")),
    }
    let store = Store::open(&url, None).await?;
    let prepared = async {
        let mut write = store.write_for_current_leader().await?;
        write.session.run(END_LOGINS, &[]).await?;
        write.finish(NOTE_RESTORE, &[]).await?;
        store.disown().await?;
        // Only the file itself is moved into place.
        store.read("PRAGMA wal_checkpoint(TRUNCATE)", &[]).await.map(drop)
    };
    let prepared = prepared.await;
    store.close().await;
    prepared
}

fn url_of(file: &Path) -> String {
    format!("sqlite:{}", file.display())
}
