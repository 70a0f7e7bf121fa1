//! What Symphony needs of a database in PostgreSQL: an encoding, rights, and the extension `pg_trgm`.

use crate::database::{connection::Connection, migrations, obstacle::Obstacle};

/// The migration that creates `pg_trgm` and the index that uses it.
pub(in crate::database) const TEXT_INDEX_MIGRATION: i64 = 8;

pub(in crate::database) const TEXT_INDEX_REMEDY: &str = "install PostgreSQL's contrib modules if they are missing, \
     let an administrator run CREATE EXTENSION pg_trgm in this database, and grant this account USAGE on its schema";

pub(in crate::database) const MIGRATION_REMEDY: &str = "start one role with the URL of the account that owns the \
     tables, which needs USAGE and CREATE on the first schema of its search_path; afterwards, an account with SELECT, \
     INSERT, UPDATE and DELETE on all tables is enough";

const ENCODING_REMEDY: &str =
    "use a database made by CREATE DATABASE … ENCODING 'UTF8' TEMPLATE template0; pg_dump and pg_restore move the data";

/// Appends the schema of `pg_trgm` to the search path until the transaction ends, because its migration names none.
pub(in crate::database) const FIND_TEXT_INDEX: &str = "SELECT \
     set_config('search_path', current_setting('search_path') || ', ' || extnamespace::regnamespace, true) \
     FROM pg_extension WHERE extname = 'pg_trgm'";

/// Returns the rights that this account lacks on the tables in the list `$1`. The fence is never deleted, and of the
/// bookkeeping only the pulse is written.
const MISSING_RIGHTS: &str = "SELECT tablename || ' (' || string_agg(needed, ', ') || ')' \
     FROM pg_tables, unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) AS needed \
     WHERE schemaname = current_schema() AND tablename = ANY (string_to_array($1, ',')) \
     AND (needed = 'SELECT' OR (tablename, needed) = ('_sqlx_pulse', 'UPDATE') \
     OR (NOT starts_with(tablename, '_sqlx_') AND (tablename, needed) <> ('fence', 'DELETE'))) \
     AND NOT has_table_privilege(format('%I.%I', schemaname, tablename), needed) GROUP BY tablename ORDER BY tablename";

/// Returns a row if this account may add tables, and change those in the list `$1`.
const MAY_MIGRATE: &str = "SELECT 1::bigint WHERE has_schema_privilege(current_schema(), 'CREATE') AND NOT EXISTS \
     (SELECT FROM pg_tables WHERE schemaname = current_schema() AND tablename = ANY (string_to_array($1, ',')) \
     AND NOT pg_has_role(tableowner, 'USAGE'))";

/// Returns the obstacle of an encoding that cannot hold every text. `SQL_ASCII` keeps any bytes.
pub(in crate::database) async fn narrow_encoding(connection: &mut Connection) -> Result<Option<Obstacle>, Obstacle> {
    let (encoding,): (String,) = connection.script("SELECT current_setting('server_encoding')").await?.one()?;
    let problem = format!("the database has the encoding {encoding}, so items with other characters cannot be stored");
    Ok((!["UTF8", "SQL_ASCII"].contains(&encoding.as_str()))
        .then(|| Obstacle::lasting(problem).with_remedy(ENCODING_REMEDY)))
}

/// Checks that this account may read and write the rows of all of Symphony's tables that exist.
pub(in crate::database) async fn require_row_rights(connection: &mut Connection) -> Result<(), Obstacle> {
    let missing: Vec<(String,)> = connection.query(sqlx::query(MISSING_RIGHTS).bind(tables())).await?.all()?;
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
pub(in crate::database) async fn may_migrate(connection: &mut Connection) -> Result<bool, Obstacle> {
    Ok(connection.query(sqlx::query(MAY_MIGRATE).bind(tables())).await?.has_rows())
}

fn tables() -> String {
    migrations::tables(migrations::POSTGRES).collect::<Vec<_>>().join(",")
}
