//! Copies all rows from one database into an unused one, between SQLite and PostgreSQL in either direction.
//!
//! The tables and their columns come from the schema, so a new one is copied without a change here. The statements have
//! no timeout, because they take as long as the data need.

use std::{mem, sync::Arc};

use futures_util::TryStreamExt as _;
use serde::Deserialize;
use sqlx::{
    AssertSqlSafe, Row as _, SqlSafeStr as _, SqlStr,
    any::{AnyArguments, AnyRow},
};
use symphony_adapters::{
    sql::{Connection, Database, DatabaseError},
    tls::Tls,
};

use crate::dialect::Dialect;
use crate::query::{
    row,
    value::{Parameter as _, Values},
};
use crate::schema::migrations::{self, ADDITIONS_TABLE, BASE_TABLE};
use crate::schema::plan::{self, Plan};
use crate::store::Store;
use crate::transfer::checksum::Format;
use crate::transfer::indexes;

/// Most rows in one statement, and the bytes of text after which it ends earlier. A row with bytes has up to 64 MiB, and
/// is copied alone.
const BATCH_LEN_MAX: usize = 100;
const BATCH_SIZE_MAX: usize = 1024 * 1024;

/// These tell of the database itself, and not of its data.
const OWN_TABLES: [&str; 4] = [BASE_TABLE, ADDITIONS_TABLE, "_sqlx_pulse", "fence"];

/// The search index, which the leader builds again. The first table is that of releases up to 0.2.7, which triggers fill.
const DERIVED_TABLES: &[&str] = &["item_texts", "search_segments", "search_parts"];

/// PostgreSQL waits while the other database works. A policy that would hide rows from this account becomes an error.
const SETUP_POSTGRES: &str = "SET idle_in_transaction_session_timeout = '10min'; SET row_security = off";

/// A backup that fails is deleted, and its checksum syncs it. So its file needs no journal. The cache has 16 MiB, because
/// the keys of messages arrive in no order.
const SETUP_BACKUP: &str = "PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -16384";

/// Returns the version of each migration in PostgreSQL, and its time as SQLite writes it.
const MIGRATION_TIMES: &str =
    "SELECT version, to_char(installed_on AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS') FROM _sqlx_migrations";

/// Returns the triggers of SQLite that check the token for each row. They would take a fifth of the time of a backup.
const ROW_GUARDS: &str = "SELECT name, sql FROM sqlite_schema WHERE type = 'trigger' AND name GLOB 'guard_*_insert'";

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

/// The rows of a table on their way to the target.
struct Insert<'a> {
    table: &'a str,
    columns: &'a [Column],
    /// The cells of the next statement, the number of its rows, and the bytes of their texts.
    values: Values,
    len: usize,
    size: usize,
    /// The latest statement, and the number of rows that it takes.
    statement: Option<(usize, SqlStr)>,
    /// The rows that were inserted.
    total: u64,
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
/// the schema, so the release that runs on the database can restore it too. For the same reason, the file of an earlier
/// schema has its indexes.
pub(super) async fn export(from: &str, to: &str, tls: Option<&Tls>) -> Result<Format, DatabaseError> {
    let mut from = End::connect(from, tls).await?;
    let source = from.begin_snapshot().await?;
    if source.is_new() {
        return Err(no_data());
    }

    let mut to = End::connect(to, None).await?;
    to.connection.script(SETUP_BACKUP).await?;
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
    let format = if source.missing.is_empty() {
        indexes::defer(&mut to.connection).await.map(|()| Format::WithoutIndexes)?
    } else {
        Format::Complete
    };
    to.connection.commit().await?;

    copy_rows(from, to).await.map(|_| format)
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

    let guards = to.drop_row_guards().await?;
    let mut rows = 0;
    for table in migrations::tables().filter(|table| !OWN_TABLES.contains(table) && !DERIVED_TABLES.contains(table)) {
        // The schema of an earlier release lacks some tables, and a renamed table has left a view.
        if !to.run(to.dialect.has_table, Values::new(&[&table])?).await?.is_empty() {
            rows += Box::pin(copy_table(&mut from, &mut to, table)).await?;
        }
    }
    for guard in guards {
        to.connection.query(sqlx::query(AssertSqlSafe(guard))).await?;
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
    let mut insert = Insert::new(table, &columns);
    match columns.first().filter(|_| columns.iter().any(|column| column.kind == ColumnKind::Bytes)) {
        // The driver of SQLite would read many such rows ahead.
        Some(key) => {
            for found in from.run(&format!("SELECT {} FROM {table}", key.name), Values::default()).await? {
                let mut values = Values::default();
                add_cell(&mut values, &found, 0, key.kind)?;
                for row in from.run(&format!("{select} WHERE {} = $1", key.name), values).await? {
                    insert.add(row)?;
                    insert.flush(to).await?;
                }
            }
        }
        None => {
            let mut rows = from.connection.rows(AssertSqlSafe(select).into_sql_str(), AnyArguments::default());
            while let Some(row) = rows.try_next().await? {
                insert.add(row)?;
                if insert.len == BATCH_LEN_MAX || insert.size >= BATCH_SIZE_MAX {
                    insert.flush(to).await?;
                }
            }
            insert.flush(to).await?;
        }
    }
    for Column { name, .. } in columns.iter().filter(|column| column.kind == ColumnKind::Serial) {
        let advance = format!("SELECT setval(pg_get_serial_sequence('{table}', '{name}'), MAX({name})) FROM {table}");
        to.run(&advance, Values::default()).await?;
    }
    Ok(insert.total)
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

    /// Drops the [`ROW_GUARDS`], and returns the statements that create them again.
    async fn drop_row_guards(&mut self) -> Result<Vec<String>, DatabaseError> {
        if !self.database.connector().is_sqlite() {
            return Ok(Vec::new());
        }
        let mut statements = Vec::new();
        for (name, statement) in self.connection.script(ROW_GUARDS).await?.all::<(String, String)>()? {
            self.run(&format!("DROP TRIGGER {name}"), Values::default()).await?;
            statements.push(statement);
        }
        Ok(statements)
    }

    /// Returns term and holder.
    async fn fence(&mut self) -> Result<Option<(i64, i64)>, DatabaseError> {
        Ok(self.connection.script("SELECT term, holder FROM fence WHERE resource = 'leader'").await?.all()?.pop())
    }
}

impl<'a> Insert<'a> {
    fn new(table: &'a str, columns: &'a [Column]) -> Self {
        Self { table, columns, values: Values::default(), len: 0, size: 0, statement: None, total: 0 }
    }

    fn add(&mut self, row: AnyRow) -> Result<(), DatabaseError> {
        for (place, column) in self.columns.iter().enumerate() {
            add_cell(&mut self.values, &row, place, column.kind)?;
        }
        self.len += 1;
        self.size += row::size(&row).bytes;
        Ok(())
    }

    /// Inserts the rows that were added.
    async fn flush(&mut self, to: &mut End) -> Result<(), DatabaseError> {
        let len = mem::take(&mut self.len);
        if len == 0 {
            return Ok(());
        }

        let statement = match self.statement.take() {
            Some((rows, statement)) if rows == len => statement,
            _ => AssertSqlSafe(Arc::<str>::from(self.compose(len, to))).into_sql_str(),
        };
        to.connection.query(sqlx::query_with(statement.clone(), mem::take(&mut self.values).0)).await?;
        self.statement = Some((len, statement));
        self.size = 0;
        self.total += len as u64;
        Ok(())
    }

    /// Returns the statement for a number of rows.
    fn compose(&self, len: usize, to: &End) -> String {
        let mut number = 0;
        let mut placeholder = |column: &Column| {
            number += 1;
            match column.kind {
                // SQLite searches the whole list of names for each `$1`, which took 30 % of a backup.
                _ if to.database.connector().is_sqlite() => "?".to_owned(),
                ColumnKind::Json => format!("${number}::jsonb"),
                _ => format!("${number}"),
            }
        };
        let tuple = |_| format!("({})", self.columns.iter().map(&mut placeholder).collect::<Vec<_>>().join(", "));
        let tuples = (0..len).map(tuple).collect::<Vec<_>>().join(", ");
        let names = self.columns.iter().map(|column| column.name.as_str()).collect::<Vec<_>>().join(", ");
        to.dialect.translate(format!("INSERT INTO {} ({names}) OVERRIDING SYSTEM VALUE VALUES {tuples}", self.table))
    }
}

/// Adds a cell to the values of a statement.
fn add_cell(values: &mut Values, row: &AnyRow, place: usize, kind: ColumnKind) -> Result<(), DatabaseError> {
    match kind {
        ColumnKind::Number | ColumnKind::Serial => row.try_get::<Option<i64>, _>(place)?.add_to(values),
        ColumnKind::Text | ColumnKind::Json => row.try_get::<Option<&str>, _>(place)?.add_to(values),
        ColumnKind::Bytes => row.try_get::<&[u8], _>(place)?.add_to(values),
    }
}
