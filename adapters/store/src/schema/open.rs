//! Opens the store, and updates its schema.

use std::time::Duration;

use symphony_adapters::{
    sql::{Connection, Connector, Database, DatabaseError, Obstacle},
    tls::Tls,
};
use tokio::time::{Instant, sleep, timeout};

use crate::schema::plan::{self, Plan};
use crate::store::Store;

/// Longest wait for each step before and after the migrations.
const STEP_TIMEOUT: Duration = Duration::from_secs(60);

/// Time between two reports on migrations that are still running.
const PROGRESS_EVERY: Duration = Duration::from_secs(10);

/// Longest time without a sign that the server still runs the migrations.
const SILENCE_MAX: Duration = Duration::from_secs(120);

/// Longest time for the migrations. An index of a large table takes hours, and a second attempt is no faster.
const MIGRATE_TIMEOUT: Duration = Duration::from_secs(24 * 60 * 60);

impl Store {
    /// Opens a database (`sqlite:PATH` or `postgres://…`) and updates its schema. Of several hosts, the one that accepts
    /// writes is used. It needs a certificate from an authority of `tls`, if the URL asks for that and names none.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`] if the server does not answer: try again. [`DatabaseError::Invalid`] for a URL or
    /// a schema that cannot be used.
    pub async fn open(url: &str, tls: Option<&Tls>) -> Result<Self, DatabaseError> {
        let (database, mut connection) = Database::connect(url, tls.and_then(Tls::ca)).await?;
        let store = Self::new(database);
        let prepared = Box::pin(prepare(&store, &mut connection)).await;
        // After the timeout, the socket is closed without a word to the server.
        let _ = timeout(STEP_TIMEOUT, connection.close()).await;
        match (prepared, store.database.connector()) {
            (Ok(()), _) => Ok(store),
            // SQLite's errors do not name the file.
            (Err(obstacle), Connector::Sqlite(file)) => Err(obstacle.at(file.path.display()).into()),
            // A standby refuses the migrations. The cause is why the primary was not used.
            (Err(obstacle), Connector::Postgres(_)) => match store.database.search_failure() {
                Some(failure) if obstacle.is_temporary => Err(DatabaseError::Unavailable(failure)),
                _ => Err(obstacle.into()),
            },
        }
    }
}

/// Checks that the database is usable, and updates its schema. An up-to-date schema is only read.
async fn prepare(store: &Store, connection: &mut Connection) -> Result<(), Obstacle> {
    let connector = store.database.connector();
    let inspect = async {
        let Some(own_number) = store.dialect.own_number else {
            return Ok::<_, Obstacle>((Plan::read(connection, connector).await?, None));
        };
        let (plan, flaw) = Plan::inspect(connection, connector).await?;
        flaw.inspect(|flaw| tracing::warn!("{flaw}"));
        let (process,): (i64,) = connection.script(own_number).await?.one()?;
        Ok((plan, Some(process)))
    };
    let late = |_| Obstacle::temporary(format!("no answer within {STEP_TIMEOUT:?}"));
    let (plan, process) = timeout(STEP_TIMEOUT, inspect).await.map_err(late)??;
    if plan.missing.is_empty() {
        return Ok(());
    }
    // One transaction, so that a failure leaves a database that the earlier release can open.
    let migrate = async {
        plan::run_uncommitted(connection, connector).await?;
        Ok(connection.commit().await?)
    };
    tokio::select! {
        migrated = migrate => migrated,
        obstacle = until_abandoned(store, process) => Err(obstacle),
    }
}

/// Logs that the migrations are running. Returns when they take too long, or PostgreSQL's `process` is gone: a lost
/// connection looks like a slow statement.
async fn until_abandoned(store: &Store, process: Option<i64>) -> Obstacle {
    let begun = Instant::now();
    let mut seen = Instant::now();
    while begun.elapsed() < MIGRATE_TIMEOUT {
        sleep(PROGRESS_EVERY).await;
        tracing::info!(seconds = begun.elapsed().as_secs(), "the schema of the database is still being updated");
        let Some(process) = process else { continue };
        if let Ok(Some(reason)) = store.why_unwritable().await {
            tracing::warn!(reason, "the migrations cannot be committed yet");
        }
        // Every transaction holds a lock on its own id.
        let locks = store.read("SELECT 1 FROM pg_locks WHERE pid = $1 LIMIT 1", &[&process]).await;
        if locks.is_ok_and(|locks| !locks.is_empty()) {
            seen = Instant::now();
        } else if seen.elapsed() > SILENCE_MAX {
            return Obstacle::temporary(format!("no sign of the migrations on the server for {SILENCE_MAX:?}"));
        }
    }
    Obstacle::temporary(format!("the migrations did not finish within {MIGRATE_TIMEOUT:?}"))
}

#[cfg(test)]
mod tests {

    use super::*;

    #[tokio::test]
    async fn special_characters_in_a_path_are_kept() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a b/ü%20#1/symphony.db");
        let database = Store::open(&format!("sqlite:{}", path.display()), None).await.unwrap();
        database.ping().await.unwrap();
        assert!(path.is_file());
        database.close().await;
    }

    #[tokio::test]
    async fn an_unusable_url_is_invalid() {
        for url in
            ["", "mysql://localhost/x", "sqlite:", "sqlite::memory:", "sqlite:/", "postgres://[oops", "sqlite:a?b=c"]
        {
            assert!(matches!(Store::open(url, None).await, Err(DatabaseError::Invalid(_))), "{url}");
        }
    }

    #[tokio::test]
    async fn a_file_that_is_no_database_is_invalid() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("notes.txt");
        std::fs::write(&path, "dear diary, ".repeat(1000)).unwrap();
        let error = Store::open(&format!("sqlite:{}", path.display()), None).await.unwrap_err();
        assert!(matches!(error, DatabaseError::Invalid(_)), "{error}");
        assert!(std::fs::read_to_string(path).unwrap().starts_with("dear diary"));
    }

    #[tokio::test]
    async fn the_debug_output_shows_nothing_of_the_url() {
        let folder = tempfile::tempdir().unwrap();
        let database = Store::open(&format!("sqlite:{}", folder.path().join("s.db").display()), None).await.unwrap();
        assert_eq!(format!("{database:?}"), "Database { .. }");
    }
}
