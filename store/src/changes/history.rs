//! The history of items: writing changes, the feed for programs, lists for people, and retention.
//!
//! Ids rise in the order of the commits. So a reader that has seen an id has seen all lower ones, whichever leader wrote
//! them, and an id is all that a cursor needs.

use serde::Serialize;
use sqlx::AssertSqlSafe;
use symphony_model::change::{Change, ChangeFeed, ChangeKind, ChangeQuery};

use super::{Database, DatabaseError, Page, Token, cursor, session::Session, value, write::Write};

/// The columns of a [`ChangeRow`].
pub(super) const COLUMNS: &str = "id, kind, item_id, site, at_ms, stored_at_ms, detail";

/// Most changes that one transaction deletes.
const STEP_ROWS: i64 = 2_000;

pub(super) type ChangeRow = (i64, String, String, String, i64, i64, String);

#[doc(hidden)]
impl Database {
    /// Returns the changes after a cursor, the oldest first. Returns none if retention has deleted some of them, or if
    /// the cursor is ahead of this database.
    pub async fn change_feed(&self, query: &ChangeQuery) -> Result<Option<ChangeFeed>, DatabaseError> {
        let limit = cursor::limit(query.limit)?;
        let mut session = self.session().await?;
        let (first, last) = bounds(&mut session).await?;
        let after = match query.cursor.as_deref() {
            None => first,
            Some("now") => last,
            Some(cursor) => match parse_cursor(cursor)? {
                back @ ..0 => last.saturating_add(back).max(first),
                id => id,
            },
        };
        let mut rows = between(&mut session, query, (after, last), "ASC", limit + 1).await?;
        // Retention may have run meanwhile.
        if after > last || after < bounds(&mut session).await?.0 {
            return Ok(None);
        }
        let more = rows.len() > limit as usize;
        rows.truncate(limit as usize);
        let next = rows.last().filter(|_| more).map_or(last, |change| change.id);
        Ok(Some(ChangeFeed { rows, next: next.to_string(), more }))
    }

    /// Returns a page of changes, the latest first.
    pub async fn latest_changes(&self, query: &ChangeQuery) -> Result<Page<Change>, DatabaseError> {
        let limit = cursor::limit(query.limit)?;
        let last = query.cursor.as_deref().map_or(Ok(i64::MAX), parse_cursor)?;
        let mut rows = between(&mut self.session().await?, query, (0, last), "DESC", limit + 1).await?;
        let next = rows.get(limit as usize).map(|change| change.id.to_string());
        rows.truncate(limit as usize);
        Ok(Page { rows, next })
    }

    /// Deletes some of the oldest changes if they were stored before `before_ms`, and no alert waits for them. Returns
    /// how many. Call it until it returns 0.
    pub async fn delete_changes(&self, token: &Token, before_ms: i64) -> Result<u64, DatabaseError> {
        let select = format!(
            "SELECT MAX(id), MIN(CASE WHEN stored_at_ms >= $1 THEN id END), (SELECT MIN(change_id) FROM alerts) \
             FROM (SELECT id, stored_at_ms FROM changes ORDER BY id LIMIT {STEP_ROWS}) AS oldest"
        );
        let query = sqlx::query(AssertSqlSafe(select)).bind(before_ms);
        let row: Option<(Option<i64>, Option<i64>, Option<i64>)> = self.session().await?.fetch_optional(query).await?;
        let Some((Some(end), young, awaited)) = row else { return Ok(0) };
        let end = young.into_iter().chain(awaited).fold(end, |end, kept| end.min(kept - 1));
        if end <= bounds(&mut self.session().await?).await?.0 {
            return Ok(0);
        }
        let mut write = self.write(token).await?;
        let deleted = write.session.execute(sqlx::query("DELETE FROM changes WHERE id <= $1").bind(end)).await?;
        write.session.execute(sqlx::query("UPDATE change_ids SET deleted = $1 WHERE deleted < $1").bind(end)).await?;
        write.commit().await?;
        Ok(deleted)
    }
}

/// Keeps other transactions from changing items until this one ends. Returns the id of the latest change.
pub(super) async fn lock(write: &mut Write) -> Result<i64, DatabaseError> {
    let select = format!("SELECT last FROM change_ids {}", write.dialect.for_update);
    let row: Option<(i64,)> = write.session.fetch_optional(sqlx::query(AssertSqlSafe(select))).await?;
    row.map(|row| row.0).ok_or_else(|| DatabaseError::Unavailable("the table change_ids has lost its row".into()))
}

/// Stores changes whose ids follow the one that [`lock`] has returned.
pub(super) async fn insert(write: &mut Write, changes: &[Change]) -> Result<(), DatabaseError> {
    #[derive(Serialize)]
    struct NewRow<'a>(i64, ChangeKind, &'a str, &'a str, i64, String);

    let Some(last) = changes.last() else { return Ok(()) };
    let mut rows = Vec::with_capacity(changes.len());
    for Change { id, kind, item_id, site, at_ms, values, .. } in changes {
        rows.push(NewRow(*id, *kind, item_id, site, *at_ms, value::json(values)?));
    }
    let insert = format!(
        "INSERT INTO changes ({COLUMNS}) SELECT CAST(value ->> 0 AS BIGINT), value ->> 1, value ->> 2, value ->> 3, \
         CAST(value ->> 4 AS BIGINT), $2, value ->> 5 FROM {}",
        write.dialect.rows
    );
    write.session.execute(sqlx::query(AssertSqlSafe(insert)).bind(value::rows(&rows)?).bind(write.now_ms)).await?;
    write.session.execute(sqlx::query("UPDATE change_ids SET last = $1").bind(last.id)).await?;
    Ok(())
}

/// Returns the changes with these ids, the oldest first.
pub(super) async fn with_ids(write: &mut Write, ids: &[i64]) -> Result<Vec<Change>, DatabaseError> {
    let rows = write.dialect.rows;
    let select = format!(
        "SELECT {COLUMNS} FROM changes WHERE id IN (SELECT CAST(value ->> 0 AS BIGINT) FROM {rows}) ORDER BY id"
    );
    let rows = write.session.fetch_all(sqlx::query(AssertSqlSafe(select)).bind(value::keys(ids.iter())?)).await?;
    rows.into_iter().map(change).collect()
}

/// Returns the id up to which changes are deleted, and that of the latest.
pub(super) async fn bounds(session: &mut Session) -> Result<(i64, i64), DatabaseError> {
    Ok(session.fetch_optional(sqlx::query("SELECT deleted, last FROM change_ids")).await?.unwrap_or_default())
}

/// Returns the first or the last changes of a selection whose ids are above `after` and at most `last`, in constant
/// time. `direction` is `ASC` or `DESC`.
pub(super) async fn between(
    session: &mut Session,
    ChangeQuery { site, kind, item, .. }: &ChangeQuery,
    (after, last): (i64, i64),
    direction: &'static str,
    limit: u32,
) -> Result<Vec<Change>, DatabaseError> {
    // With `site = …`, PostgreSQL would rather walk the primary key, and read the whole table for a site that has only
    // old changes. IN keeps the column in the order, which only its own index provides. A comparison of rows would not
    // limit the range of the index in either database.
    let part = |column: &str, key: &str, others: &str| {
        format!(
            "SELECT * FROM (SELECT {COLUMNS} FROM changes WHERE {column} IN ({key}, {key}) {others} \
             AND id > $1 AND id <= $2 ORDER BY {column} {direction}, id {direction} LIMIT {limit}) AS part"
        )
    };
    let of_kind = |kind: &ChangeKind| part("site", "$3", &format!("AND kind = '{}'", kind.name()));
    let parts = match (item, site, kind) {
        (Some(_), ..) => {
            let of_kind = kind.map(|kind| format!("AND kind || '' = '{}'", kind.name())).unwrap_or_default();
            vec![part("item_id", "$4", &format!("AND $3 IN ('', site) {of_kind}"))]
        }
        (None, Some(_), Some(kind)) => vec![of_kind(kind)],
        (None, Some(_), None) => ChangeKind::ALL.iter().map(of_kind).collect(),
        (None, None, Some(kind)) => vec![part("kind", &format!("'{}'", kind.name()), "")],
        (None, None, None) => vec![format!("SELECT {COLUMNS} FROM changes WHERE id > $1 AND id <= $2")],
    };
    let select = format!("{} ORDER BY id {direction} LIMIT {limit}", parts.join(" UNION ALL "));
    let mut query = sqlx::query(AssertSqlSafe(select)).bind(after).bind(last);
    if site.is_some() || item.is_some() {
        query = query.bind(value::text(site.as_deref().unwrap_or_default()));
    }
    if let Some(item) = item {
        query = query.bind(value::text(item));
    }
    session.fetch_all(query).await?.into_iter().map(change).collect()
}

pub(super) fn change(
    (id, kind, item_id, site, at_ms, stored_at_ms, detail): ChangeRow,
) -> Result<Change, DatabaseError> {
    Ok(Change { id, kind: parse_kind(&kind)?, item_id, site, at_ms, stored_at_ms, values: value::parse(&detail)? })
}

pub(super) fn parse_kind(name: &str) -> Result<ChangeKind, DatabaseError> {
    ChangeKind::from_name(name).ok_or_else(|| DatabaseError::Unavailable(format!("stored change of the kind {name:?}")))
}

fn parse_cursor(cursor: &str) -> Result<i64, DatabaseError> {
    cursor.parse().map_err(|_| DatabaseError::Invalid("the cursor is not one of this list".into()))
}
