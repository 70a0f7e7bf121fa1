//! The stream of changes for programs, and its retention.

use std::ops::RangeInclusive;

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    change::{Change, ChangeFeed, ChangeQuery},
    item::weight::Weight,
    records::{Page, Token},
};

use crate::changes::history::{self, Bounds, First};
use crate::changes::merge::merge;
use crate::definitions::names;
use crate::query::cursor;
use crate::query::session::{FirstRows, Session};
use crate::query::sweep::{Sweep, sweep};
use crate::query::value::Values;
use crate::store::Store;

/// Looks at the oldest 2,000 changes, which one transaction may delete.
///
/// Returns the `last` of their ids, the first of them that was stored at the time `$1` or later (`young`), and the first
/// change that any alert waits for (`awaited`).
const OLDEST: &str = "
    SELECT MAX(id) AS last, MIN(CASE WHEN stored_at_ms >= $1 THEN id END) AS young,
        (SELECT MIN(change_id) FROM alerts) AS awaited
    FROM (SELECT id, stored_at_ms FROM changes ORDER BY id LIMIT 2000) AS oldest";

/// Returns the id before the latest `$2` changes up to `$1`. It counts rows, because the ids have gaps.
const BEFORE_LATEST: &str = "SELECT id FROM changes WHERE id <= $1 ORDER BY id DESC LIMIT 1 OFFSET $2";
const BEFORE_LATEST_WITH_LATE: &str = "
    SELECT id FROM (SELECT id FROM changes_packed WHERE id <= $1 ORDER BY id DESC LIMIT $2 + 1) AS stream
    UNION ALL SELECT id FROM (
        SELECT id FROM late_changes WHERE is_late = 1 AND id <= $1 AND kind IS NOT NULL ORDER BY id DESC LIMIT $2 + 1) AS late
    ORDER BY id DESC LIMIT 1 OFFSET $2";

/// Returns the changes of late records. The parameters are those of [`history::between`].
const LATE: &str = "
    SELECT id, kind, item_id, site, at_ms, stored_at_ms, detail FROM late_changes
    WHERE is_late = 1 AND id > $1 AND id <= $2 AND kind IS NOT NULL
    AND $4 IN ('', site) AND $5 IN ('', kind) AND COALESCE($6, item_id) = item_id ORDER BY id LIMIT $3";

/// Returns when the change or the late record with the id `$1` was stored.
const MARK: &str = "
    SELECT stored_at_ms FROM changes WHERE id = $1
    UNION ALL SELECT stored_at_ms FROM late_changes WHERE is_late = 1 AND id = $1
    UNION ALL SELECT stored_at_ms FROM erased_changes WHERE id = $1";

/// Deletes what is left of erased changes, once retention has passed them.
const ERASED_EXPIRED: Sweep = sweep! {
    change: "
        DELETE FROM erased_changes WHERE id IN",
    rows: "
        SELECT id FROM erased_changes WHERE id < (SELECT deleted FROM change_ids) LIMIT 2000",
};

/// Deletes rows of `late_changes` that were stored before `$1`, and that no change of the stream precedes, neither in the
/// history nor by its id.
const LATE_EXPIRED: Sweep = sweep! {
    change: "
        DELETE FROM late_changes WHERE arrival IN",
    rows: "
        SELECT arrival FROM late_changes WHERE place <= (SELECT deleted FROM change_ids) AND stored_at_ms < $1
        AND COALESCE(id < (SELECT MIN(id) FROM changes_packed), true) ORDER BY id LIMIT 2000",
};

#[derive(Deserialize)]
struct OldestRow {
    last: Option<i64>,
    young: Option<i64>,
    awaited: Option<i64>,
}

/// Where a reader begins.
struct Start {
    /// The id of the last change that it has.
    after: i64,
    /// When that change was stored, if the cursor says.
    mark: Option<i64>,
    /// Whether the reader has named no id. It then cannot have lost anything.
    is_relative: bool,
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
        loop {
            let ids = stored_ids(&mut session, query).await?;
            let Start { after, mark, is_relative } = Start::new(&mut session, query, ids.clone()).await?;
            // Refuse a cursor of another history. Either its id has no change although retention has not reached it, so it is
            // in the gap that a restore has left. Or the change with this id was stored at another time than the mark says.
            let found: Option<i64> = session.run(MARK, &[&after]).await?.value()?;
            if !is_relative && found.map_or(after > *ids.start(), |found| mark.is_some_and(|mark| mark != found)) {
                return Ok(None);
            }

            // The cursor may be that of a late record, which this reader no longer asks for.
            let last = after.max(*ids.end());
            let selections = names::stored_selections(&mut session, query).await?;
            let FirstRows { rows, is_cut: more, .. } = read(&mut session, &selections, after, last, limit).await?;

            // Retention or a rename may have taken rows away meanwhile.
            let is_lost = after < *stored_ids(&mut session, query).await?.start();
            if is_lost && !is_relative {
                return Ok(None);
            }
            if is_lost || selections != names::stored_selections(&mut session, query).await? {
                continue;
            }

            let next = rows.last().filter(|_| more).map_or(last, |change| change.id);
            // A cursor that does not move keeps its mark, because retention may have deleted its change.
            let mark = match mark.filter(|_| next == after) {
                None => session.run(MARK, &[&next]).await?.value()?,
                kept => kept,
            };
            let marked = mark.map_or_else(|| next.to_string(), |mark| format!("{next}.{mark}"));
            return Ok(Some((ChangeFeed { rows, next: next.to_string(), more }, marked)));
        }
    }

    /// Returns a page of the changes that rules have seen, the latest first. [`Store::history`] has the late records too.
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
        let deleted = self.delete_from_stream(token, before_ms).await? + self.delete_late(token, before_ms).await?;
        Ok(deleted + self.delete_some(token, ERASED_EXPIRED, &[]).await?)
    }

    async fn delete_from_stream(&self, token: &Token, before_ms: i64) -> Result<u64, DatabaseError> {
        let oldest = self.read(OLDEST, &[&before_ms]).await?.first()?;
        let Some(OldestRow { last: Some(last), young, awaited }) = oldest else { return Ok(0) };
        // Stop before the first change that must stay. An id in a gap would refuse the cursor of the change before that gap.
        let end = young.into_iter().chain(awaited).fold(last, |end, kept| end.min(kept - 1));
        let end: Option<i64> =
            self.read("SELECT MAX(id) FROM changes_packed WHERE id <= $1", &[&end]).await?.value()?;
        let Some(end) = end else { return Ok(0) };

        let mut write = self.write(token).await?;
        let deleted = write.session.run("DELETE FROM changes_packed WHERE id <= $1", &[&end]).await?.changed();
        write.finish("UPDATE change_ids SET deleted = $1 WHERE deleted < $1", &[&end]).await.map(|_| deleted)
    }

    async fn delete_late(&self, token: &Token, before_ms: i64) -> Result<u64, DatabaseError> {
        if self.read(LATE_EXPIRED.query, &[&before_ms]).await?.is_empty() {
            return Ok(0);
        }
        let mut write = self.write(token).await?;
        history::lock(&mut write).await?;
        let delete = format!("{} RETURNING id", LATE_EXPIRED.statement);
        let ids: Vec<Option<i64>> = write.session.run_composed(delete, Values::new(&[&before_ms])?).await?.column()?;

        let end = ids.iter().copied().max().flatten();
        write.finish("UPDATE change_ids SET deleted_late = $1 WHERE deleted_late < $1", &[&end]).await?;
        Ok(ids.len() as u64)
    }
}

impl Start {
    /// Reads a cursor: `now`, `ID`, `ID.MARK`, or `-N` for the latest N changes. Without one, the feed begins at the oldest.
    async fn new(session: &mut Session, query: &ChangeQuery, ids: RangeInclusive<i64>) -> Result<Self, DatabaseError> {
        let (deleted, last) = ids.into_inner();
        let relative = |after| Self { after, mark: None, is_relative: true };
        let Some(cursor) = query.cursor.as_deref() else { return Ok(relative(deleted)) };
        if cursor == "now" {
            return Ok(relative(last));
        }
        if let Some((id, mark)) = cursor.split_once('.').filter(|(id, _)| !id.starts_with('-')) {
            return Ok(Self { after: parse_cursor(id)?, mark: Some(parse_cursor(mark)?), is_relative: false });
        }

        match parse_cursor(cursor)? {
            back @ ..0 if last.saturating_add(back) <= deleted => Ok(relative(deleted)),
            back @ ..0 => {
                let select = if query.late { BEFORE_LATEST_WITH_LATE } else { BEFORE_LATEST };
                let before: Option<i64> = session.run(select, &[&last, &-back]).await?.value()?;
                Ok(relative(before.map_or(deleted, |before| before.max(deleted))))
            }
            after => Ok(Self { after, mark: None, is_relative: false }),
        }
    }
}

/// Returns the ids from the last one that retention has deleted to the latest, of the changes that a reader asks for.
async fn stored_ids(session: &mut Session, query: &ChangeQuery) -> Result<RangeInclusive<i64>, DatabaseError> {
    let Bounds { deleted, last, deleted_late, last_late } = history::bounds(session).await?;
    Ok(if query.late { deleted.max(deleted_late)..=last.max(last_late) } else { deleted..=last })
}

/// Returns the first changes of some selections whose ids are above `after` and at most `last`.
async fn read(
    session: &mut Session,
    selections: &[ChangeQuery],
    after: i64,
    last: i64,
    limit: u32,
) -> Result<FirstRows<Change>, DatabaseError> {
    let mut lists = Vec::new();
    for query in selections {
        let stream = history::between(session, query, after, last, First::Oldest, limit + 1, Weight::PAGE_MAX).await?;
        let page_end = stream.rows.get(limit as usize).map_or(last, |change| change.id);
        lists.push(stream);

        if query.late {
            let values = history::values(query, after, page_end, limit as usize + 1)?;
            let mut late = history::read(session, LATE.to_owned(), values, Weight::PAGE_MAX).await?;
            late.rows.iter_mut().for_each(|change| change.values.late = true);
            lists.push(late);
        }
    }
    // A leader of release 0.2.7 may have used the id of a late record again.
    Ok(merge(lists, limit as usize, |change| (change.id, change.values.late)))
}

pub(super) fn parse_cursor(cursor: &str) -> Result<i64, DatabaseError> {
    cursor.parse().map_err(|_| DatabaseError::Invalid("the cursor is not one of this list".into()))
}
