//! Remembers that the database has reported damage. A health check reads too little to meet the damage by itself.

use std::{
    sync::{Mutex, PoisonError},
    time::Duration,
};

use tokio::time::Instant;

use super::{
    Connection, Database, DatabaseError,
    error::{is_damage, message},
};

const REMEDY_SQLITE: &str = "stop Symphony, and restore a backup with `symphony restore --replace FILE`";

const REMEDY_POSTGRES: &str = "repair it, or restore a backup into an empty database with `symphony restore FILE`";

/// Time for which a report of PostgreSQL counts. Unlike a SQLite file, a server can be repaired while it is in use.
/// A report of SQLite counts until the process restarts.
const REPORT_LIFETIME: Duration = Duration::from_secs(300);

/// The latest report of damage.
#[derive(Default)]
pub(super) struct Damage(Mutex<Option<Report>>);

struct Report {
    text: String,
    at: Instant,
}

impl Damage {
    /// Remembers an error if it reports damage.
    pub(super) fn note_error(&self, error: &sqlx::Error) {
        if is_damage(error) {
            self.note(message(error));
        }
    }

    fn note(&self, text: String) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(Report { text, at: Instant::now() });
    }
}

impl Database {
    /// Returns the damage that a statement has met, with the remedy.
    pub fn damage(&self) -> Option<String> {
        let is_sqlite = self.connector().is_sqlite();
        let latest = self.incidents.damage.0.lock().unwrap_or_else(PoisonError::into_inner);
        let report = latest.as_ref().filter(|report| is_sqlite || report.at.elapsed() < REPORT_LIFETIME)?;
        let remedy = if is_sqlite { REMEDY_SQLITE } else { REMEDY_POSTGRES };
        Some(format!("the database is damaged ({}); {remedy}", report.text))
    }

    /// Reads all pages of a SQLite file, so that [`Database::damage`] also knows of those that no statement has read.
    /// It takes as long as the data need, and writers go on meanwhile.
    pub async fn search_for_damage(&self) -> Result<(), DatabaseError> {
        if !self.connector().is_sqlite() {
            return Ok(());
        }
        let (mut connection, _) = Box::pin(self.connector().connect()).await?;
        let found = connection.first_damage("PRAGMA quick_check(1)").await;
        connection.close().await;
        if let Some(text) = found? {
            self.incidents.damage.note(text);
        }
        Ok(())
    }
}

impl Connection {
    /// Runs SQLite's `PRAGMA quick_check` or `PRAGMA integrity_check`, and returns its first finding.
    pub async fn first_damage(&mut self, check: &'static str) -> sqlx::Result<Option<String>> {
        let (verdict,): (String,) = match self.script(check).await {
            Err(error) if is_damage(&error) => return Ok(Some(message(&error))),
            answer => answer?.one()?,
        };
        // A finding may follow a line with the name of the database.
        Ok(verdict.lines().last().filter(|line| *line != "ok").map(str::to_owned))
    }
}
