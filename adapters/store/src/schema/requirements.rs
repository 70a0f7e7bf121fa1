//! Checks that a PostgreSQL database has the needed encoding, rights, and the extension `pg_trgm`.

use sqlx::migrate::MigrateError;
use symphony_adapters::sql::{Connection, Obstacle, sqlstate};

use crate::schema::migrations;

/// The migration that creates `pg_trgm` and the index that uses it.
pub(crate) const TEXT_INDEX_MIGRATION: i64 = 8;

const TEXT_INDEX_REMEDY: &str = "install PostgreSQL's contrib modules if they are missing, \
     let an administrator run CREATE EXTENSION pg_trgm in this database, and grant this account USAGE on its schema";

pub(crate) const MIGRATION_REMEDY: &str = "start one role with the URL of the account that owns the \
     tables, which needs USAGE and CREATE on the first schema of its search_path; afterwards, an account with SELECT, \
     INSERT, UPDATE and DELETE on all tables is enough";

const LOCK_REMEDY: &str = "wait until the backup or the transaction that uses the table has ended";

const ENCODING_REMEDY: &str =
    "use a database made by CREATE DATABASE … ENCODING 'UTF8' TEMPLATE template0; pg_dump and pg_restore move the data";

/// Appends the schema of `pg_trgm` to the search path until the transaction ends, because its migration names none.
pub(crate) const FIND_TEXT_INDEX: &str = "
    SELECT set_config('search_path', current_setting('search_path') || ', ' || extnamespace::regnamespace, true)
    FROM pg_extension WHERE extname = 'pg_trgm'";

/// Returns the rights that this account lacks on the tables in the list `$1`. The fence is never deleted, and of the
/// bookkeeping only the pulse is written.
const MISSING_RIGHTS: &str = "
    SELECT tablename || ' (' || string_agg(needed, ', ') || ')'
    FROM pg_tables, unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) AS needed
    WHERE schemaname = current_schema() AND tablename = ANY (string_to_array($1, ','))
    AND (needed = 'SELECT' OR (tablename, needed) = ('_sqlx_pulse', 'UPDATE')
    OR (NOT starts_with(tablename, '_sqlx_') AND (tablename, needed) <> ('fence', 'DELETE')))
    AND NOT has_table_privilege(format('%I.%I', schemaname, tablename), needed) GROUP BY tablename ORDER BY tablename";

/// Returns a row if this account may add tables, and change those in the list `$1`.
const MAY_MIGRATE: &str = "
    SELECT 1::bigint WHERE has_schema_privilege(current_schema(), 'CREATE') AND NOT EXISTS
    (SELECT FROM pg_tables WHERE schemaname = current_schema() AND tablename = ANY (string_to_array($1, ','))
    AND NOT pg_has_role(tableowner, 'USAGE'))";

/// Returns the obstacle of an encoding that cannot hold every text. `SQL_ASCII` keeps any bytes.
pub(crate) async fn narrow_encoding(connection: &mut Connection) -> Result<Option<Obstacle>, Obstacle> {
    let (encoding,): (String,) = connection.script("SELECT current_setting('server_encoding')").await?.one()?;
    let problem = format!("the database has the encoding {encoding}, so items with other characters cannot be stored");
    Ok((!["UTF8", "SQL_ASCII"].contains(&encoding.as_str()))
        .then(|| Obstacle::lasting(problem).with_remedy(ENCODING_REMEDY)))
}

/// Checks that this account may read and write the rows of all of Symphony's tables that exist.
pub(crate) async fn require_row_rights(connection: &mut Connection) -> Result<(), Obstacle> {
    let missing: Vec<(String,)> =
        connection.query(sqlx::query(MISSING_RIGHTS).bind(migrations::table_list())).await?.all()?;
    if missing.is_empty() {
        return Ok(());
    }
    let missing: Vec<_> = missing.into_iter().map(|(rights,)| rights).collect();
    let names = "SELECT quote_ident(current_schema()), quote_ident(current_user)";
    let (schema, account): (String, String) = connection.script(names).await?.one()?;
    Err(Obstacle::lasting(format!("this account lacks rights on {}", missing.join(", "))).with_remedy(format!(
        "let the owner run GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA {schema} TO {account}"
    )))
}

/// Returns whether this account may run migrations on the existing tables.
pub(crate) async fn may_migrate(connection: &mut Connection) -> Result<bool, Obstacle> {
    Ok(connection.query(sqlx::query(MAY_MIGRATE).bind(migrations::table_list())).await?.has_rows())
}

/// Converts an error of a migration, and says which right or extension of PostgreSQL is missing.
pub(crate) fn on_migration(error: MigrateError) -> Obstacle {
    let (code, version) = match &error {
        MigrateError::Execute(cause) => (sqlstate(cause).map(str::to_owned), None),
        MigrateError::ExecuteMigration(cause, version) => (sqlstate(cause).map(str::to_owned), Some(*version)),
        _ => (None, None),
    };
    let obstacle = Obstacle::from(error);
    let remedy = match (code.as_deref(), version) {
        // The lock is not available.
        (Some("55P03"), _) => return obstacle.at("cannot update the schema yet").with_remedy(LOCK_REMEDY),
        // Hosted servers refuse extensions with various codes. 58P01: its file is missing. P0001: a trigger objects.
        (Some(code), Some(TEXT_INDEX_MIGRATION)) if matches!(code, "58P01" | "P0001") || !obstacle.is_temporary => {
            TEXT_INDEX_REMEDY
        }
        // Insufficient privilege, and no schema to create in.
        (Some("42501" | "3F000"), _) => MIGRATION_REMEDY,
        _ => return obstacle,
    };
    Obstacle::lasting(obstacle.problem).at("cannot update the schema").with_remedy(remedy)
}
