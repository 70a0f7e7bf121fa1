//! The history for people and exports: the stream of changes, with the late records at their own times.
//!
//! The list is ordered by the ids of the stream. A late record stands before the next change of its item, so the changes of
//! each item are in the order of their times.

use std::cmp::Reverse;

use serde::Deserialize;
use sqlx::any::AnyRow;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    change::{Change, ChangeKind, ChangeQuery},
    item::weight::Weight,
    records::Page,
};

use crate::changes::history::{self, First};
use crate::changes::merge::merge;
use crate::changes::scan::RawChange;
use crate::changes::stream::parse_cursor;
use crate::definitions::names;
use crate::query::session::{FirstRows, Session};
use crate::query::value::Values;
use crate::query::{cursor, row};
use crate::store::Store;

/// Leaves out the changes that have an amendment. With `NOT EXISTS`, PostgreSQL might join the whole tables. With
/// `= 0` or `IS NULL`, it would expect few rows to pass, and sort all changes instead of walking an index.
const UNAMENDED: &str = "AND (SELECT COUNT(*) FROM late_changes WHERE arrival = -changes.id) <> 1";

// The last `$3` rows after the change `$1` and before the position `$2`, `$7`, `$8`, `$9`. The other parameters, and the
// reason for `IN ($6, $6)`, are those of `history::between`.
const OF_ALL: &str = "
    SELECT place, is_late, arrival, id, kind, item_id, site, at_ms, stored_at_ms, detail FROM late_changes
    WHERE (place, is_late) > ($1, 0) AND (place, is_late, at_ms, arrival) < ($2, $7, $8, $9)
    AND kind IS NOT NULL AND $4 IN ('', site) AND $5 IN ('', kind)
    ORDER BY place DESC, is_late DESC, at_ms DESC, arrival DESC LIMIT $3";
const OF_ITEM: &str = "
    SELECT place, is_late, arrival, id, kind, item_id, site, at_ms, stored_at_ms, detail FROM late_changes
    WHERE item_id IN ($6, $6) AND (place, is_late) > ($1, 0) AND (place, is_late, at_ms, arrival) < ($2, $7, $8, $9)
    AND kind IS NOT NULL AND $4 IN ('', site) AND $5 IN ('', kind)
    ORDER BY item_id DESC, place DESC, is_late DESC, at_ms DESC, arrival DESC LIMIT $3";

/// Where a row stands in the history. The fields are the columns of `late_changes`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Position {
    place: i64,
    is_late: bool,
    at_ms: i64,
    arrival: i64,
}

/// The most that a page holds.
#[derive(Clone, Copy)]
pub(super) struct PageLimit {
    pub(super) len: usize,
    pub(super) weight: Weight,
    pub(super) weigh: fn(&AnyRow) -> Weight,
}

type Entries = FirstRows<(Position, RawChange)>;

#[derive(Deserialize)]
struct LateRow {
    place: i64,
    is_late: bool,
    arrival: i64,
    id: i64,
    kind: ChangeKind,
    item_id: String,
    site: String,
    at_ms: i64,
    stored_at_ms: i64,
    detail: String,
}

impl Store {
    /// Returns a page of the history, the latest first. It has the late records, whatever `query.late` says.
    pub async fn history(&self, query: &ChangeQuery) -> Result<Page<Change>, DatabaseError> {
        let len = cursor::limit(query.limit)? as usize;
        let before = Position::from_cursor(query.cursor.as_deref())?;
        let limit = PageLimit { len, weight: Weight::PAGE_MAX, weigh: row::weight };

        let FirstRows { rows, is_cut, .. } = read(self, query, before, limit).await?;
        let next = rows.last().filter(|_| is_cut).map(|(position, _)| position.encode());
        Ok(Page { rows: rows.into_iter().map(|(_, change)| change.parse()).collect::<Result<_, _>>()?, next })
    }
}

/// Returns the last rows before a position, the latest first.
pub(super) async fn read(
    store: &Store,
    query: &ChangeQuery,
    before: Position,
    limit: PageLimit,
) -> Result<Entries, DatabaseError> {
    let mut session = store.session().await?;
    let deleted = history::bounds(&mut session).await?.deleted;

    let mut lists = Vec::new();
    for query in names::stored_selections(&mut session, query).await? {
        // An amendment that is stored between the two reads is in both lists, and the later list counts.
        let stream = read_stream(&mut session, &query, before, limit).await?;
        let page_end = stream.rows.get(limit.len).map(|(position, _)| position.place - 1);
        // The late records before the oldest change that retention has left have lost their successors.
        let late = read_late(&mut session, &query, page_end.unwrap_or(deleted), before, limit).await?;
        lists.extend([stream, late]);
    }
    Ok(merge(lists, limit.len, |(position, _)| Reverse(*position)))
}

impl Position {
    /// Returns the position of a change of the stream, or of its amendment.
    fn of_change(id: i64) -> Self {
        Self { place: id, is_late: false, at_ms: i64::MIN, arrival: i64::MIN }
    }

    /// Returns the cursor of the rows before this position: `ID`, or `PLACE.TIME.ARRIVAL` for a late record.
    fn encode(self) -> String {
        let Self { place, is_late, at_ms, arrival } = self;
        if is_late { format!("{place}.{at_ms}.{arrival}") } else { place.to_string() }
    }

    /// Reads the result of [`Position::encode`]. Without a cursor, the history begins at its latest row.
    pub(super) fn from_cursor(cursor: Option<&str>) -> Result<Self, DatabaseError> {
        let Some(cursor) = cursor else { return Ok(Self::of_change(i64::MAX)) };
        let Some((place, (at_ms, arrival))) =
            cursor.split_once('.').and_then(|(id, rest)| Some((id, rest.split_once('.')?)))
        else {
            return parse_cursor(cursor).map(Self::of_change);
        };
        Ok(Self {
            place: parse_cursor(place)?,
            is_late: true,
            at_ms: parse_cursor(at_ms)?,
            arrival: parse_cursor(arrival)?,
        })
    }
}

async fn read_stream(
    session: &mut Session,
    query: &ChangeQuery,
    before: Position,
    limit: PageLimit,
) -> Result<Entries, DatabaseError> {
    let last = if before.is_late { before.place } else { before.place.saturating_sub(1) };
    let select = history::select(query, First::Latest).replace("/* and */", UNAMENDED);
    let values = history::values(query, 0, last, limit.len + 1)?;
    let changes = session.read_weighed(select, values, limit.weight, limit.weigh).await?;
    Ok(changes.map(|change: RawChange| (Position::of_change(change.id), change)))
}

async fn read_late(
    session: &mut Session,
    query: &ChangeQuery,
    after: i64,
    before: Position,
    limit: PageLimit,
) -> Result<Entries, DatabaseError> {
    let mut values: Values = history::values(query, after, before.place, limit.len + 1)?;
    for number in [before.is_late.into(), before.at_ms, before.arrival] {
        values.bind(&number)?;
    }
    let select = if query.item.is_some() { OF_ITEM } else { OF_ALL };
    let rows = session.read_weighed(select.to_owned(), values, limit.weight, limit.weigh).await?;

    Ok(rows.map(|LateRow { place, is_late, arrival, id, kind, item_id, site, at_ms, stored_at_ms, detail }| {
        let position = if is_late { Position { place, is_late, at_ms, arrival } } else { Position::of_change(place) };
        (position, RawChange { id, kind, item_id, site, at_ms, stored_at_ms, detail, is_late })
    }))
}
