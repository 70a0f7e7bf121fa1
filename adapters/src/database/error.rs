//! Errors of the database, and which of them are temporary.

use sqlx::{migrate::MigrateError, postgres::PgDatabaseError, sqlite::SqliteError};
use thiserror::Error;

use super::Leader;
use crate::tls::Refusal;

/// An error of the database.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum DatabaseError {
    /// The token is not the current one. The leader was replaced by this one, if any.
    #[error("the leader has been replaced{}", successor(.0.as_ref()))]
    Fenced(Option<Leader>),
    /// The database belongs to another cluster.
    #[error("the database belongs to the cluster {0:?}, which has another name or began with other members")]
    Foreign(String),
    /// The database does not answer, is busy or full. Try again.
    #[error("the database is unavailable: {0}")]
    Unavailable(String),
    /// The URL, the schema or the request is invalid.
    #[error("database: {0}")]
    Invalid(String),
}

impl DatabaseError {
    /// Adds the path of a SQLite file to the message.
    pub(super) fn with_file(self, file: Option<&str>) -> Self {
        match (self, file) {
            (Self::Unavailable(reason), Some(file)) => Self::Unavailable(format!("{file}: {reason}")),
            (Self::Invalid(reason), Some(file)) => Self::Invalid(format!("{file}: {reason}")),
            (error, _) => error,
        }
    }
}

fn successor(leader: Option<&Leader>) -> String {
    leader.map_or_else(String::new, |Leader { token, .. }| format!(" by node {} in term {}", token.holder, token.term))
}

impl From<sqlx::Error> for DatabaseError {
    /// Converts an error of an open database. Here, `Cause::Setup` counts as temporary: an operator can repair a
    /// password or a schema, and then the same request succeeds.
    fn from(error: sqlx::Error) -> Self {
        match cause(&error) {
            Cause::Request => Self::Invalid(message(&error)),
            Cause::Setup | Cause::Temporary => Self::Unavailable(message(&error)),
        }
    }
}

/// Converts an error of opening the database, which may have an invalid URL.
pub(super) fn on_open(error: &sqlx::Error) -> DatabaseError {
    match cause(error) {
        Cause::Request | Cause::Setup => DatabaseError::Invalid(message(error)),
        Cause::Temporary => DatabaseError::Unavailable(message(error)),
    }
}

/// Converts an error of the migrations.
pub(super) fn on_migrate(error: &MigrateError) -> DatabaseError {
    match error {
        MigrateError::Execute(cause) | MigrateError::ExecuteMigration(cause, _) => match on_open(cause) {
            DatabaseError::Unavailable(_) => DatabaseError::Unavailable(error.to_string()),
            _ => DatabaseError::Invalid(error.to_string()),
        },
        MigrateError::VersionMissing(version) => DatabaseError::Invalid(format!(
            "a later version of Symphony has changed this database (migration {version}): run that version"
        )),
        _ => DatabaseError::Invalid(error.to_string()),
    }
}

/// Returns the message. For a refused certificate, it says what to do.
fn message(error: &sqlx::Error) -> String {
    Refusal::find(error).map_or_else(|| error.to_string(), |refusal| refusal.to_string())
}

enum Cause {
    /// A temporary state of the server or the network.
    Temporary,
    /// The URL, the account or the schema.
    Setup,
    /// The values of a request.
    Request,
}

fn cause(error: &sqlx::Error) -> Cause {
    match error {
        sqlx::Error::Configuration(_) | sqlx::Error::ConfigFile(_) => Cause::Setup,
        sqlx::Error::Encode(_) | sqlx::Error::InvalidArgument(_) => Cause::Request,
        sqlx::Error::Database(error) => {
            if let Some(error) = error.try_downcast_ref::<PgDatabaseError>() {
                postgres(error.code())
            } else if let Some(error) = error.try_downcast_ref::<SqliteError>() {
                sqlite(sqlx::error::DatabaseError::code(error).and_then(|code| code.parse().ok()))
            } else {
                Cause::Temporary
            }
        }
        _ => Cause::Temporary,
    }
}

/// Reads the class of a SQLSTATE (PostgreSQL, appendix A).
fn postgres(code: &str) -> Cause {
    match code.get(..2) {
        // Data exception, integrity constraint violation, program limit exceeded.
        Some("22" | "23" | "54") => Cause::Request,
        // Feature not supported, authorization, catalog and schema name, syntax error or access rule violation.
        Some("0A" | "28" | "3D" | "3F" | "42") => Cause::Setup,
        _ => Cause::Temporary,
    }
}

/// Reads an extended result code, whose low byte is the primary one (sqlite.org/rescode.html).
fn sqlite(code: Option<u32>) -> Cause {
    // A trigger refused the write, because the token is not the current one.
    const CONSTRAINT_TRIGGER: u32 = 19 | 7 << 8;
    const ERROR: u32 = 1;
    const PERM: u32 = 3;
    const READONLY: u32 = 8;
    const CORRUPT: u32 = 11;
    const CANTOPEN: u32 = 14;
    const TOOBIG: u32 = 18;
    const CONSTRAINT: u32 = 19;
    const MISMATCH: u32 = 20;
    const NOTADB: u32 = 26;
    if code == Some(CONSTRAINT_TRIGGER) {
        return Cause::Temporary;
    }
    match code.map(|code| code & 0xff) {
        Some(TOOBIG | CONSTRAINT | MISMATCH) => Cause::Request,
        Some(ERROR | PERM | READONLY | CORRUPT | CANTOPEN | NOTADB) => Cause::Setup,
        _ => Cause::Temporary,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn busy_full_and_rolled_back_databases_are_temporary() {
        for code in ["40001", "40P01", "53100", "53300", "55P03", "57014", "57P01", "57P03", "08006", "25P03", "25006"]
        {
            assert!(matches!(postgres(code), Cause::Temporary), "{code}");
        }
        for code in [5, 6, 5 | 2 << 8, 10, 13, 17] {
            assert!(matches!(sqlite(Some(code)), Cause::Temporary), "{code}");
        }
    }

    #[test]
    fn invalid_values_are_errors_of_the_request() {
        for code in ["22P05", "22021", "23505", "54000"] {
            assert!(matches!(postgres(code), Cause::Request), "{code}");
        }
        assert!(matches!(sqlite(Some(19 | 6 << 8)), Cause::Request));
    }

    #[test]
    fn a_refusal_by_a_trigger_is_temporary() {
        assert!(matches!(postgres("SY001"), Cause::Temporary));
        assert!(matches!(sqlite(Some(19 | 7 << 8)), Cause::Temporary));
    }

    #[test]
    fn lost_access_is_invalid_at_the_start_and_temporary_later() {
        assert!(matches!(postgres("28P01"), Cause::Setup));
        assert!(matches!(postgres("42P01"), Cause::Setup));
        assert!(matches!(on_open(&sqlx::Error::Configuration("scheme".into())), DatabaseError::Invalid(_)));
        assert!(matches!(sqlx::Error::PoolTimedOut.into(), DatabaseError::Unavailable(_)));
    }
}
