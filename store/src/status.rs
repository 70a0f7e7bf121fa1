//! Numbers of rows.

use sqlx::AssertSqlSafe;

use super::{Counts, Database, DatabaseError, Rates, dialect::Dialect, value};

/// Most rows that are counted. More are estimated.
const COUNTED_MAX: i64 = 10_000;

const MINUTE_MS: i64 = 60_000;

/// Counts and estimates, in the order of the columns of the query.
type CountsRow = (i64, i64, i64, i64, i64, i64, i64, i64);

/// Counts rows in constant time.
pub(super) async fn counts(database: &Database) -> Result<Counts, DatabaseError> {
    let query = sqlx::query(AssertSqlSafe(select(database.dialect)));
    let row: Option<CountsRow> = database.session().await?.fetch_optional(query).await?;
    let (items, items_estimated, files, files_estimated, sent, mails_estimated, waiting, dead) =
        row.unwrap_or_default();
    Ok(Counts {
        items: count(items, items_estimated)?,
        files: count(files, files_estimated)?,
        mails_sent: count(sent, mails_estimated.saturating_sub(waiting).saturating_sub(dead))?,
        mails_waiting: value::unsigned(waiting)?,
        mails_dead: value::unsigned(dead)?,
    })
}

/// Counts the rows of the last minute in constant time.
pub(super) async fn rates(database: &Database) -> Result<Rates, DatabaseError> {
    let query = sqlx::query(AssertSqlSafe(format!("SELECT {}", database.dialect.now_ms)));
    let (now_ms,): (i64,) = database.session().await?.fetch_optional(query).await?.unwrap_or_default();
    Ok(Rates {
        messages: rate(database, now_ms, "SELECT stored_at_ms AS at_ms FROM inbox").await?,
        items: rate(database, now_ms, "SELECT stored_at_ms AS at_ms FROM items").await?,
        files: rate(database, now_ms, "SELECT stored_at_ms AS at_ms FROM files").await?,
        mails: rate(database, now_ms, "SELECT settled_at_ms AS at_ms FROM mails WHERE state = 'sent'").await?,
    })
}

/// Returns how many of the `times` are in the minute before `now_ms`.
async fn rate(database: &Database, now_ms: i64, times: &str) -> Result<u64, DatabaseError> {
    let select = format!(
        "SELECT COUNT(*), COALESCE(MIN(at_ms), 0) FROM \
         (SELECT at_ms FROM ({times}) AS times WHERE at_ms > $1 ORDER BY at_ms DESC LIMIT {COUNTED_MAX}) AS latest"
    );
    let query = sqlx::query(AssertSqlSafe(select)).bind(now_ms - MINUTE_MS);
    let (rows, oldest_ms): (i64, i64) = database.session().await?.fetch_optional(query).await?.unwrap_or_default();
    value::unsigned(if rows < COUNTED_MAX { rows } else { rows * MINUTE_MS / (now_ms - oldest_ms).max(1) })
}

/// Returns the query whose answer is a [`CountsRow`].
fn select(dialect: &Dialect) -> String {
    let first = |rows: &str| format!("(SELECT COUNT(*) FROM (SELECT 1 FROM {rows} LIMIT {COUNTED_MAX} + 1) AS first)");
    let estimate = |table: &str| dialect.rows_estimated.replace("$TABLE", table);
    let columns = [
        first("items"),
        estimate("items"),
        first("files"),
        estimate("files"),
        first("mails WHERE state = 'sent'"),
        estimate("mails"),
        first("mails WHERE state = 'waiting'"),
        first("mails WHERE state = 'dead'"),
    ];
    format!("SELECT {}", columns.join(", "))
}

/// Returns the exact count, or the estimate if there are more rows than were counted.
fn count(counted: i64, estimated: i64) -> Result<u64, DatabaseError> {
    value::unsigned(if counted > COUNTED_MAX { counted.max(estimated) } else { counted })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_counts_are_exact() {
        assert_eq!(count(0, 7).unwrap(), 0);
        assert_eq!(count(COUNTED_MAX, 20_000).unwrap(), 10_000);
        assert_eq!(count(COUNTED_MAX + 1, 20_000).unwrap(), 20_000);
        assert_eq!(count(COUNTED_MAX + 1, -1).unwrap(), 10_001);
    }

    #[tokio::test]
    async fn counting_reads_indexes_only() {
        let folder = tempfile::tempdir().unwrap();
        let database = Database::open(&format!("sqlite:{}", folder.path().join("s.db").display())).await.unwrap();
        let explain = format!("EXPLAIN QUERY PLAN {}", select(database.dialect));
        let query = sqlx::query(AssertSqlSafe(explain));
        let steps = database.session().await.unwrap().fetch_all::<(i64, i64, i64, String)>(query).await.unwrap();
        let scans: Vec<_> = steps.into_iter().map(|step| step.3).filter(|step| step.starts_with("SCAN ")).collect();
        for table in ["items", "files", "mails"] {
            let mut of_table = scans.iter().filter(|scan| scan.starts_with(&format!("SCAN {table}"))).peekable();
            assert!(of_table.peek().is_some(), "{table}: {scans:?}");
            assert!(of_table.all(|scan| scan.contains("INDEX")), "{table}: {scans:?}");
        }
    }
}
