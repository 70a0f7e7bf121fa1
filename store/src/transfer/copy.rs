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
use symphony_protocols::{
    sql::{Connection, Database, DatabaseError},
    tls::Tls,
};

use crate::dialect::Dialect;
use crate::query::{
    row,
    value::{Parameter, Values},
};
use crate::schema::migrations::{self, ADDITIONS_TABLE, BASE_TABLE};
use crate::store::Store;

/// Rows in one statement. A row with bytes has up to 64 MiB, and is copied alone.
const BATCH_LEN: usize = 100;

/// These tell of the database itself, and not of its data.
const OWN_TABLES: [&str; 4] = [BASE_TABLE, ADDITIONS_TABLE, "_sqlx_pulse", "fence"];

/// A view, and a table that triggers fill.
const DERIVED: [&str; 2] = ["changes", "item_texts"];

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

/// One of the two databases, in a transaction.
struct End {
    connection: Connection,
    dialect: &'static Dialect,
}

/// Copies the database `from` as it is at one moment. Either all rows arrive in `to`, or none. Returns their number.
///
/// # Errors
/// [`DatabaseError::Invalid`] if a leader has ever written to `to`, or none to `from`.
pub async fn copy(from: &str, to: &str, tls: Option<&Tls>) -> Result<u64, DatabaseError> {
    let (mut from, mut to) = (End::open(from, tls, true).await?, End::open(to, tls, false).await?);
    if to.fence().await?.is_some() {
        return Err(DatabaseError::Invalid("the target has data already; create an empty database".into()));
    }
    if from.version().await? != to.version().await? {
        return Err(DatabaseError::Invalid("a later version has written the data; use that version".into()));
    }
    let (term, holder) = from.fence().await?.ok_or_else(|| DatabaseError::Invalid("there are no data yet".into()))?;
    to.run(RAISE, Values::of(&[&term, &holder])?).await?;
    to.run(to.dialect.take_token, Values::of(&[&term, &holder])?).await?;
    let mut rows = 0;
    for table in migrations::tables().filter(|table| !OWN_TABLES.contains(table) && !DERIVED.contains(table)) {
        rows += Box::pin(copy_table(&mut from, &mut to, table)).await?;
    }
    to.connection.script(to.dialect.commit).await?;
    to.connection.close().await;
    from.connection.close().await;
    Ok(rows)
}

async fn copy_table(from: &mut End, to: &mut End, table: &str) -> Result<u64, DatabaseError> {
    let columns = to.run(to.dialect.columns, Values::of(&[&table])?).await?;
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
    async fn open(url: &str, tls: Option<&Tls>, only_reads: bool) -> Result<Self, DatabaseError> {
        Store::open(url, tls).await?.close().await;
        let (database, mut connection) = Database::connect(url, tls.and_then(Tls::ca)).await?;
        let dialect = Dialect::of(database.connector());
        connection.script(dialect.migration_setup).await?;
        connection.script(if only_reads { dialect.snapshot } else { database.connector().begin() }).await?;
        Ok(Self { connection, dialect })
    }

    async fn run(&mut self, statement: &str, values: Values) -> Result<Vec<AnyRow>, DatabaseError> {
        let query = sqlx::query_with(AssertSqlSafe(self.dialect.spell(statement.to_owned())), values.0);
        Ok(self.connection.query(query).await?.rows)
    }

    /// Returns term and holder.
    async fn fence(&mut self) -> Result<Option<(i64, i64)>, DatabaseError> {
        Ok(self.connection.script("SELECT term, holder FROM fence WHERE resource = 'leader'").await?.all()?.pop())
    }

    async fn version(&mut self) -> Result<(i64,), DatabaseError> {
        Ok(self.connection.script("SELECT MAX(version) FROM _sqlx_additions").await?.one()?)
    }

    async fn insert(&mut self, table: &str, columns: &[Column], rows: &[AnyRow]) -> Result<u64, DatabaseError> {
        let (mut values, mut tuples) = (Values::default(), Vec::new());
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
