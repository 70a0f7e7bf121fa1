//! The version of the queue's tables.
//!
//! It has a table of its own, because `PRAGMA user_version` belongs to the whole file, which may also hold the
//! database. A file without that table has format 1.

use std::path::Path;

use sqlx::{
    ConnectOptions as _, Connection as _,
    sqlite::{SqliteConnectOptions, SqliteConnection, SqlitePool},
};

use crate::broker::BrokerError;

/// The format that this program reads and writes.
const FORMAT: i64 = 1;

/// `SQLITE_CORRUPT` and `SQLITE_NOTADB`.
const DAMAGE_CODES: [u32; 2] = [11, 26];

/// Refuses a file of a later format. Sets no journal mode, because that would change the file.
pub(super) async fn check(options: &SqliteConnectOptions) -> Result<(), BrokerError> {
    let path = options.get_filename();
    let mut connection = options.connect().await.map_err(|error| unusable(path, &error))?;
    let format = read(&mut connection).await;
    let closed = connection.close().await;
    match closed.and(format).map_err(|error| unusable(path, &error))? {
        Some(format) if format > FORMAT => {
            Err(BrokerError::LaterFormat { path: path.to_owned(), format: format.unsigned_abs() })
        }
        _ => Ok(()),
    }
}

/// Notes the format in a file that does not name it.
pub(super) async fn mark(pool: &SqlitePool) -> sqlx::Result<()> {
    sqlx::query("CREATE TABLE IF NOT EXISTS broker_format (format INTEGER PRIMARY KEY) STRICT").execute(pool).await?;
    sqlx::query("INSERT OR IGNORE INTO broker_format VALUES (?)").bind(FORMAT).execute(pool).await.map(drop)
}

/// Returns the error for a file that cannot be opened, and says so if the file is damaged.
pub(super) fn unusable(path: &Path, error: &sqlx::Error) -> BrokerError {
    let code = error.as_database_error().and_then(|error| error.code()?.parse::<u32>().ok());
    // The low byte of an extended code is the primary code.
    let is_damaged = code.is_some_and(|code| DAMAGE_CODES.contains(&(code & 0xff)));
    let verdict = if is_damaged { " is damaged, or is no queue" } else { "" };
    BrokerError::Configuration(format!("{}{verdict}: {error}", path.display()))
}

async fn read(connection: &mut SqliteConnection) -> sqlx::Result<Option<i64>> {
    let table = sqlx::query("SELECT 1 FROM sqlite_schema WHERE name = 'broker_format'");
    if table.fetch_optional(&mut *connection).await?.is_none() {
        return Ok(None);
    }
    sqlx::query_scalar("SELECT max(format) FROM broker_format").fetch_one(connection).await
}
