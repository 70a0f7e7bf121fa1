//! The stream of changes for programs, their lists for people, and their retention.

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    change::{Change, ChangeFeed, ChangeQuery},
    item::weight::Weight,
    records::{Page, Token},
};

use crate::changes::history::{self, Bounds, First};
use crate::query::cursor;
use crate::query::session::FirstRows;
use crate::store::Store;

/// Looks at the oldest 2,000 changes, which one transaction may delete.
///
/// Returns the `last` of their ids, the first of them that was stored at the time `$1` or later (`young`), and the first
/// change that any alert waits for (`awaited`).
const OLDEST: &str = "
    SELECT MAX(id) AS last, MIN(CASE WHEN stored_at_ms >= $1 THEN id END) AS young,
        (SELECT MIN(change_id) FROM alerts) AS awaited
    FROM (SELECT id, stored_at_ms FROM changes ORDER BY id LIMIT 2000) AS oldest";

/// Returns the id before the latest `$2` changes up to `$1`. It counts rows, because a restore leaves a gap.
const BEFORE_LATEST: &str = "SELECT id FROM changes WHERE id <= $1 ORDER BY id DESC LIMIT 1 OFFSET $2";

#[derive(Deserialize)]
struct OldestRow {
    last: Option<i64>,
    young: Option<i64>,
    awaited: Option<i64>,
}

impl Store {
    /// Returns the changes after a cursor, the oldest first. Returns none if retention has deleted some of them, or if
    /// the cursor is of a history that this database does not have.
    ///
    /// Also returns `next` as `ID.MARK`, where the mark is the time at which the change was stored. Such a cursor is refused
    /// if its id belongs to another change now, as after a restore.
    pub async fn marked_change_feed(&self, query: &ChangeQuery) -> Result<Option<(ChangeFeed, String)>, DatabaseError> {
        let limit = cursor::limit(query.limit)?;
        let mut session = self.session().await?;
        let Bounds { deleted, last } = history::bounds(&mut session).await?;
        // A cursor is `now`, `ID`, `ID.MARK`, or `-N` for the latest N changes. Without one, the feed begins at the oldest.
        let (after, mark) = match query.cursor.as_deref() {
            None => (deleted, None),
            Some("now") => (last, None),
            Some(cursor) => match cursor.split_once('.') {
                Some((id, mark)) if !id.starts_with('-') => (parse_cursor(id)?, Some(parse_cursor(mark)?)),
                _ => match parse_cursor(cursor)? {
                    back @ ..0 if last.saturating_add(back) <= deleted => (deleted, None),
                    back @ ..0 => {
                        (session.run(BEFORE_LATEST, &[&last, &-back]).await?.value()?.unwrap_or(deleted), None)
                    }
                    id => (id, None),
                },
            },
        };
        // Refuse a cursor of another history. Either its id has no change although retention has not reached it, so it is
        // in the gap that a restore has left. Or the change with this id was stored at another time than the mark says.
        let found = history::stored_at_ms(&mut session, after).await?;
        if found.map_or(after > deleted, |found| mark.is_some_and(|mark| mark != found)) {
            return Ok(None);
        }
        let FirstRows { mut rows, is_cut, .. } =
            history::between(&mut session, query, after, last, First::Oldest, limit + 1, Weight::PAGE_MAX).await?;
        // Retention may have run meanwhile.
        if after > last || after < history::bounds(&mut session).await?.deleted {
            return Ok(None);
        }
        let more = is_cut || rows.len() > limit as usize;
        rows.truncate(limit as usize);
        let next = rows.last().filter(|_| more).map_or(last, |change| change.id);
        // A cursor that does not move keeps its mark, because retention may have deleted its change.
        let mark = match mark.filter(|_| next == after) {
            None => history::stored_at_ms(&mut session, next).await?,
            kept => kept,
        };
        let marked = mark.map_or_else(|| next.to_string(), |mark| format!("{next}.{mark}"));
        Ok(Some((ChangeFeed { rows, next: next.to_string(), more }, marked)))
    }

    /// Returns a page of changes, the latest first.
    pub async fn latest_changes(&self, query: &ChangeQuery) -> Result<Page<Change>, DatabaseError> {
        let limit = cursor::limit(query.limit)?;
        let last = query.cursor.as_deref().map_or(Ok(i64::MAX), parse_cursor)?;
        let mut session = self.session().await?;
        let FirstRows { mut rows, is_cut, .. } =
            history::between(&mut session, query, 0, last, First::Latest, limit + 1, Weight::PAGE_MAX).await?;
        let after_cut = rows.last().filter(|_| is_cut).map(|change| change.id - 1);
        let next = rows.get(limit as usize).map(|change| change.id).or(after_cut);
        rows.truncate(limit as usize);
        Ok(Page { rows, next: next.map(|id| id.to_string()) })
    }

    /// Deletes some of the oldest changes if they were stored before `before_ms`, and no alert waits for them. Returns
    /// how many. Call it until it returns 0.
    pub async fn delete_changes(&self, token: &Token, before_ms: i64) -> Result<u64, DatabaseError> {
        let oldest = self.read(OLDEST, &[&before_ms]).await?.first()?;
        let Some(OldestRow { last: Some(last), young, awaited }) = oldest else { return Ok(0) };
        // Stop before the first change that must stay.
        let end = young.into_iter().chain(awaited).fold(last, |end, kept| end.min(kept - 1));
        if end <= history::bounds(&mut self.session().await?).await?.deleted {
            return Ok(0);
        }
        let mut write = self.write(token).await?;
        let deleted = write.session.run("DELETE FROM changes_packed WHERE id <= $1", &[&end]).await?.changed();
        write.finish("UPDATE change_ids SET deleted = $1 WHERE deleted < $1", &[&end]).await.map(|_| deleted)
    }
}

fn parse_cursor(cursor: &str) -> Result<i64, DatabaseError> {
    cursor.parse().map_err(|_| DatabaseError::Invalid("the cursor is not one of this list".into()))
}
