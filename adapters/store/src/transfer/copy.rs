//! Copies all rows from one database into an unused one, between SQLite and PostgreSQL in either direction.
//!
//! The tables and their columns come from the schema, so a new one is copied without a change here. The statements have
//! no timeout, because they take as long as the data need.

use futures_util::TryStreamExt as _;
use serde::Deserialize;
use sqlx::{
    AssertSqlSafe, Row as _, SqlSafeStr as _,
    any::{AnyArguments, AnyRow},
};
use symphony_adapters::{
    sql::{Connection, Database, DatabaseError},
    tls::Tls,
};

use crate::dialect::Dialect;
use crate::query::{
    row,
    value::{Parameter, Values},
};
use crate::schema::migrations::{self, ADDITIONS_TABLE, BASE_TABLE};
use crate::schema::plan::{self, Plan};
use crate::store::Store;

/// Rows in one statement. A row with bytes has up to 64 MiB, and is copied alone.
const BATCH_LEN: usize = 100;

/// These tell of the database itself, and not of its data.
const OWN_TABLES: [&str; 4] = [BASE_TABLE, ADDITIONS_TABLE, "_sqlx_pulse", "fence"];

/// The search index, which the leader builds again. The first table is that of releases up to 0.2.7, which triggers fill.
const DERIVED_TABLES: [&str; 3] = ["item_texts", "search_segments", "search_parts"];

/// PostgreSQL waits while the other database works. A policy that would hide rows from this account becomes an error.
const SETUP_POSTGRES: &str = "SET idle_in_transaction_session_timeout = '10min'; SET row_security = off";

/// Returns the version of each migration in PostgreSQL, and its time as SQLite writes it.
const MIGRATION_TIMES: &str =
    "SELECT version, to_char(installed_on AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS') FROM _sqlx_migrations";

/// The fence keeps its term, and belongs to no cluster yet.
const RAISE: &str = "INSERT INTO fence (resource, term, holder, url, raised_at_ms) VALUES ('leader', $1, $2, '', 0)";

#[derive(Deserialize)]
struct Column {
    name: String,
    kind: ColumnKind,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum ColumnKind {
    Number,
    /// A number that the database gives out.
    Serial,
    Text,
    Json,
    Bytes,
}

/// One of the two databases.
struct End {
    database: Database,
    connection: Connection,
    dialect: &'static Dialect,
}

/// Copies the database `from` as it is at one moment. Either all rows arrive in `to`, or none. Returns their number.
///
/// # Errors
/// [`DatabaseError::Invalid`] if a leader has ever written to `to`, or none to `from`.
pub async fn copy(from: &str, to: &str, tls: Option<&Tls>) -> Result<u64, DatabaseError> {
    Store::open(from, tls).await?.close().await;
    Store::open(to, tls).await?.close().await;

    let mut from = End::connect(from, tls).await?;
    from.begin_snapshot().await?;
    let mut to = End::connect(to, tls).await?;
    to.plan().await?;
    copy_rows(from, to).await
}

/// Copies a database in PostgreSQL into a new SQLite file, and only reads the former. The file gets the same version of
/// the schema, so the release that runs on the database can restore it too.
pub(crate) async fn export(from: &str, to: &str, tls: Option<&Tls>) -> Result<(), DatabaseError> {
    let mut from = End::connect(from, tls).await?;
    let source = from.begin_snapshot().await?;
    if source.is_new() {
        return Err(no_data());
    }

    let mut to = End::connect(to, None).await?;
    to.connection.begin("BEGIN").await?;
    for migration in migrations::embedded(true) {
        if source.missing.iter().all(|missing| missing.version != migration.version) {
            plan::apply(&mut to.connection, &migration).await?;
        }
    }
    // Migration 15 derives the start of retention from these times.
    for (version, time) in from.connection.script(MIGRATION_TIMES).await?.all::<(i64, String)>()? {
        let update = "UPDATE _sqlx_migrations SET installed_on = $2 WHERE version = $1";
        to.run(update, Values::new(&[&version, &time])?).await?;
    }
    to.connection.commit().await?;

    copy_rows(from, to).await.map(drop)
}

fn no_data() -> DatabaseError {
    DatabaseError::Invalid("there are no data yet".into())
}

/// Copies the snapshot `from` into a database with the same version of the schema.
async fn copy_rows(mut from: End, mut to: End) -> Result<u64, DatabaseError> {
    to.connection.script(to.database.connector().begin()).await?;
    if to.fence().await?.is_some() {
        return Err(DatabaseError::Invalid("the target has data already; create an empty database".into()));
    }
    let (term, holder) = from.fence().await?.ok_or_else(no_data)?;
    to.run(RAISE, Values::new(&[&term, &holder])?).await?;
    to.run(to.dialect.take_token, Values::new(&[&term, &holder])?).await?;
    let mut rows = 0;
    for table in migrations::tables().filter(|table| !OWN_TABLES.contains(table) && !DERIVED_TABLES.contains(table)) {
        // The schema of an earlier release lacks some tables, and a renamed table has left a view.
        if !to.run(to.dialect.has_table, Values::new(&[&table])?).await?.is_empty() {
            rows += Box::pin(copy_table(&mut from, &mut to, table)).await?;
        }
    }
    to.connection.script(to.dialect.commit).await?;
    to.connection.close().await;
    from.connection.close().await;
    Ok(rows)
}

async fn copy_table(from: &mut End, to: &mut End, table: &str) -> Result<u64, DatabaseError> {
    let columns = to.run(to.dialect.columns, Values::new(&[&table])?).await?;
    let columns: Vec<Column> = columns.iter().map(row::named).collect::<Result<_, _>>()?;
    let read = |Column { name, kind }: &Column| match kind {
        ColumnKind::Text | ColumnKind::Json => format!("CAST({name} AS TEXT)"),
        ColumnKind::Number | ColumnKind::Serial | ColumnKind::Bytes => name.clone(),
    };
    let select = format!("SELECT {} FROM {table}", columns.iter().map(read).collect::<Vec<_>>().join(", "));
    // A migration has given some tables a first row.
    to.run(&format!("DELETE FROM {table}"), Values::default()).await?;
    let mut count = 0;
    match columns.first().filter(|_| columns.iter().any(|column| column.kind == ColumnKind::Bytes)) {
        // The driver of SQLite would read many such rows ahead.
        Some(key) => {
            for found in from.run(&format!("SELECT {} FROM {table}", key.name), Values::default()).await? {
                let mut values = Values::default();
                bind(&mut values, &found, 0, key.kind)?;
                let row = from.run(&format!("{select} WHERE {} = $1", key.name), values).await?;
                count += to.insert(table, &columns, &row).await?;
            }
        }
        None => {
            let rows = from.connection.rows(AssertSqlSafe(select).into_sql_str(), AnyArguments::default());
            let mut batches = rows.try_chunks(BATCH_LEN);
            while let Some(batch) = batches.try_next().await.map_err(|error| error.1)? {
                count += to.insert(table, &columns, &batch).await?;
            }
        }
    }
    for Column { name, .. } in columns.iter().filter(|column| column.kind == ColumnKind::Serial) {
        let advance = format!("SELECT setval(pg_get_serial_sequence('{table}', '{name}'), MAX({name})) FROM {table}");
        to.run(&advance, Values::default()).await?;
    }
    Ok(count)
}

impl End {
    async fn connect(url: &str, tls: Option<&Tls>) -> Result<Self, DatabaseError> {
        let (database, mut connection) = Database::connect(url, tls.and_then(Tls::ca)).await?;
        let dialect = Dialect::new(database.connector());
        connection.script(dialect.migration_setup).await?;
        if !database.connector().is_sqlite() {
            connection.script(SETUP_POSTGRES).await?;
        }
        Ok(Self { database, connection, dialect })
    }

    /// Begins to read the database as it is now. Returns the migrations that it lacks.
    async fn begin_snapshot(&mut self) -> Result<Plan, DatabaseError> {
        self.connection.script(self.dialect.snapshot).await?;
        self.plan().await
    }

    /// Returns the migrations that the database lacks. Refuses a later schema, whose additions would be lost.
    async fn plan(&mut self) -> Result<Plan, DatabaseError> {
        let plan = Plan::read(&mut self.connection, self.database.connector()).await?;
        if plan.is_later {
            return Err(DatabaseError::Invalid("a later version has written the data; use that version".into()));
        }
        Ok(plan)
    }

    async fn run(&mut self, statement: &str, values: Values) -> Result<Vec<AnyRow>, DatabaseError> {
        let query = sqlx::query_with(AssertSqlSafe(self.dialect.translate(statement.to_owned())), values.0);
        Ok(self.connection.query(query).await?.rows)
    }

    /// Returns term and holder.
    async fn fence(&mut self) -> Result<Option<(i64, i64)>, DatabaseError> {
        Ok(self.connection.script("SELECT term, holder FROM fence WHERE resource = 'leader'").await?.all()?.pop())
    }

    async fn insert(&mut self, table: &str, columns: &[Column], rows: &[AnyRow]) -> Result<u64, DatabaseError> {
        let mut values = Values::default();
        let mut tuples = Vec::new();
        for row in rows {
            let cells = columns.iter().enumerate().map(|(place, column)| bind(&mut values, row, place, column.kind));
            tuples.push(format!("({})", cells.collect::<Result<Vec<_>, _>>()?.join(", ")));
        }
        let names = columns.iter().map(|column| column.name.as_str()).collect::<Vec<_>>().join(", ");
        let insert = format!("INSERT INTO {table} ({names}) OVERRIDING SYSTEM VALUE VALUES {}", tuples.join(", "));
        self.run(&insert, values).await.map(|_| rows.len() as u64)
    }
}

/// Adds a cell to the values of a statement, and returns its expression.
fn bind(values: &mut Values, row: &AnyRow, place: usize, kind: ColumnKind) -> Result<String, DatabaseError> {
    let mut add = |cell: &dyn Parameter| values.bind(cell);
    match kind {
        ColumnKind::Number | ColumnKind::Serial => add(&row.try_get::<Option<i64>, _>(place)?),
        ColumnKind::Text => add(&row.try_get::<Option<&str>, _>(place)?),
        ColumnKind::Json => Ok(format!("{}::jsonb", add(&row.try_get::<&str, _>(place)?)?)),
        ColumnKind::Bytes => add(&row.try_get::<&[u8], _>(place)?),
    }
}
