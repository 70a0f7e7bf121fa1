//! The indexes of a backup from PostgreSQL, which only a restore builds.
//!
//! Such a backup has the statements of its indexes in the table `deferred_indexes`. The indexes of keys stay, so SQLite
//! still refuses to save rows that it could not restore.

use sqlx::AssertSqlSafe;
use symphony_adapters::sql::{Connection, DatabaseError};

use crate::dialect::Dialect;

const TABLE: &str = "deferred_indexes";

const NOTE: &str = "
    CREATE TABLE deferred_indexes AS SELECT name, sql FROM sqlite_schema WHERE sql LIKE 'CREATE INDEX %' AND sql NOT LIKE '%;%'";

/// Drops the indexes of a SQLite database, and notes how to build them.
pub(super) async fn defer(connection: &mut Connection) -> Result<(), DatabaseError> {
    connection.script(NOTE).await?;
    for (name,) in connection.script("SELECT name FROM deferred_indexes").await?.all::<(String,)>()? {
        connection.query(sqlx::query(AssertSqlSafe(format!("DROP INDEX {name}")))).await?;
    }
    Ok(())
}

/// Builds the indexes that a SQLite database has deferred, if any.
pub(super) async fn build(connection: &mut Connection, dialect: &Dialect) -> Result<(), DatabaseError> {
    if !connection.query(sqlx::query(dialect.has_table).bind(TABLE)).await?.has_rows() {
        return Ok(());
    }

    // SQLite would otherwise sort a whole index in memory.
    connection.script("PRAGMA temp_store = FILE; BEGIN IMMEDIATE").await?;
    for (statement,) in connection.script("SELECT sql FROM deferred_indexes").await?.all::<(String,)>()? {
        // Root may restore a stranger's file, and other statements could write to other files.
        if !statement.starts_with("CREATE INDEX ") || statement.contains(';') {
            return Err(DatabaseError::Invalid(format!("its table {TABLE} has a statement that creates no index")));
        }
        connection.query(sqlx::query(AssertSqlSafe(statement))).await?;
    }
    Ok(connection.script("DROP TABLE deferred_indexes; COMMIT").await.map(drop)?)
}

#[cfg(test)]
mod tests {
    use symphony_adapters::sql::Database;

    use super::*;

    #[tokio::test]
    async fn a_restore_runs_no_other_statement_than_that_of_an_index() {
        for statement in ["DROP TABLE notes", "CREATE INDEX by_note ON notes (note); DROP TABLE notes"] {
            let folder = tempfile::tempdir().unwrap();
            let url = format!("sqlite:{}", folder.path().join("saved").display());
            let (database, mut connection) = Database::connect(&url, None).await.unwrap();
            connection.script("CREATE TABLE notes (note TEXT)").await.unwrap();
            defer(&mut connection).await.unwrap();
            connection
                .query(sqlx::query("INSERT INTO deferred_indexes VALUES ('', $1)").bind(statement))
                .await
                .unwrap();

            let built = build(&mut connection, Dialect::new(database.connector())).await;
            assert!(matches!(built, Err(DatabaseError::Invalid(_))), "{statement}");
        }
    }
}
