//! Writes and reads changes.
//!
//! Ids rise in the order of the commits. So a reader that has seen an id has seen all lower ones, whichever leader wrote
//! them, and an id is all that a cursor needs. They have gaps where the database was restored, and where late
//! records have taken ids: see `items::late`.
//!
//! A restore loses the latest changes, but readers may still have their ids. So the first change after a restore skips ids.
//! The column `home` of `change_ids` reveals the restore. It holds PostgreSQL's number (OID) for the table
//! `changes_packed`, and a restore from a dump gives the table another number. In SQLite, the number is always 0.
//! Symphony's own restore sets `home` to -1 in both.
//!
//! A change stores each value once, in `changes_packed`. The view `changes` shows the whole JSON of each change, also
//! for the rows that earlier releases have stored unpacked.

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    change::{Change, ChangeKind, ChangeQuery, ChangedValues},
    item::weight::Weight,
};

use crate::changes::packed;
use crate::confirmed::{AddedChanges, ChangeMark};
use crate::query::session::{FirstRows, Session};
use crate::query::value::{self, Values};
use crate::write::Write;

/// Most changes of each kind that are read for a mail.
pub(crate) const EXAMPLES_MAX: u32 = 500;

/// Most changes that [`before`] returns.
const EARLIER_MAX: u32 = 200;

/// Ids that are skipped after a restore, plus one for each millisecond since the latest change was stored. The lost history
/// has had fewer changes than that, so none of its ids is used again.
const RESTORE_GAP: i64 = 1_000_000;

const LOCK: &str = "
    SELECT last, last_late, has_erased, indexed_until_ms, home <> 'changes_packed'::regclass::oid::bigint AS is_restored
    FROM change_ids FOR UPDATE";

const ADVANCE: &str = "UPDATE change_ids SET last = $1, home = 'changes_packed'::regclass::oid::bigint";

const WITH_IDS: &str = "
    SELECT id, kind, item_id, site, at_ms, stored_at_ms, detail FROM changes
    WHERE id = ANY (ARRAY(SELECT CAST(value ->> 0 AS BIGINT) FROM jsonb_array_elements($1::jsonb))) ORDER BY id";

// The first `$3` changes above `$1` and up to `$2`, of the site `$4`, the kind `$5` and the item `$6`.
//
// `site IN ($4, $4)` is no mistake. With `site = $4`, PostgreSQL would drop the column from ORDER BY and walk the primary
// key, which reads the whole table for a site that has only old changes. With IN, the column stays in ORDER BY, and only
// the index on that column provides this order. The same goes for `kind` and `item_id`. A comparison of rows would not
// limit the range of the index in either database.
//
// `select` replaces `$ORDER` by `ASC` or `DESC`. A further condition can take the place of `/* and */`.
const OF_ALL: &str = "
    SELECT id, kind, item_id, site, at_ms, stored_at_ms, detail FROM changes
    WHERE id > $1 AND id <= $2 /* and */ ORDER BY id $ORDER LIMIT $3";
const OF_KIND: &str = "
    SELECT id, kind, item_id, site, at_ms, stored_at_ms, detail FROM changes
    WHERE kind IN ($5, $5) AND id > $1 AND id <= $2 /* and */ ORDER BY kind $ORDER, id $ORDER LIMIT $3";
// PostgreSQL's index by kind leaves out the kind `changed`, so this query is ordered by the primary key alone.
const CHANGED: &str = "
    SELECT id, kind, item_id, site, at_ms, stored_at_ms, detail FROM changes
    WHERE kind = $5 AND id > $1 AND id <= $2 /* and */ ORDER BY id $ORDER LIMIT $3";
const OF_SITE: &str = "
    SELECT * FROM (SELECT id, kind, item_id, site, at_ms, stored_at_ms, detail FROM changes
        WHERE site IN ($4, $4) AND kind = 'new' AND id > $1 AND id <= $2 /* and */ ORDER BY site $ORDER, id $ORDER LIMIT $3) AS added
    UNION ALL SELECT * FROM (SELECT id, kind, item_id, site, at_ms, stored_at_ms, detail FROM changes
        WHERE site IN ($4, $4) AND kind = 'changed' AND id > $1 AND id <= $2 /* and */ ORDER BY site $ORDER, id $ORDER LIMIT $3) AS changed
    UNION ALL SELECT * FROM (SELECT id, kind, item_id, site, at_ms, stored_at_ms, detail FROM changes
        WHERE site IN ($4, $4) AND kind = 'gone' AND id > $1 AND id <= $2 /* and */ ORDER BY site $ORDER, id $ORDER LIMIT $3) AS gone
    UNION ALL SELECT * FROM (SELECT id, kind, item_id, site, at_ms, stored_at_ms, detail FROM changes
        WHERE site IN ($4, $4) AND kind = 'back' AND id > $1 AND id <= $2 /* and */ ORDER BY site $ORDER, id $ORDER LIMIT $3) AS back
    ORDER BY id $ORDER LIMIT $3";
const OF_SITE_AND_KIND: &str = "
    SELECT id, kind, item_id, site, at_ms, stored_at_ms, detail FROM changes
    WHERE site IN ($4, $4) AND kind = $5 AND id > $1 AND id <= $2 /* and */ ORDER BY site $ORDER, id $ORDER LIMIT $3";
const OF_ITEM: &str = "
    SELECT id, kind, item_id, site, at_ms, stored_at_ms, detail FROM changes
    WHERE item_id IN ($6, $6) AND $4 IN ('', site) AND $5 IN ('', kind) AND id > $1 AND id <= $2 /* and */
    ORDER BY item_id $ORDER, id $ORDER LIMIT $3";

#[derive(Deserialize)]
struct ChangeRow {
    id: i64,
    kind: ChangeKind,
    item_id: String,
    site: String,
    at_ms: i64,
    stored_at_ms: i64,
    detail: ChangedValues,
}

/// The ids between which changes are stored.
#[derive(Default, Deserialize)]
pub struct Bounds {
    /// The changes up to this id are deleted.
    pub deleted: i64,
    pub(crate) last: i64,
    /// The same for the changes of late records.
    pub(crate) deleted_late: i64,
    pub(crate) last_late: i64,
}

/// The end of a range at which reading begins.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum First {
    /// The change with the lowest id.
    Oldest,
    /// The change with the highest id.
    Latest,
}

/// Changes as they travel to the database. Their ids follow the one that [`lock`] has returned.
pub(crate) struct NewChanges {
    rows: String,
    first_id: i64,
    last_id: i64,
}

impl NewChanges {
    /// Returns none if there is no change.
    pub(crate) fn new(changes: &[Change]) -> Result<Option<Self>, DatabaseError> {
        let (Some(first), Some(last)) = (changes.first(), changes.last()) else { return Ok(None) };
        Ok(Some(Self { rows: packed::rows(changes)?, first_id: first.id, last_id: last.id }))
    }

    /// Stores the changes.
    pub(crate) async fn insert(self, write: &mut Write) -> Result<(), DatabaseError> {
        let Self { rows, first_id, last_id } = self;
        packed::insert(write, rows).await?;
        write.added = Some(AddedChanges {
            first_id: write.added.map_or(first_id, |earlier| earlier.first_id),
            last: ChangeMark { id: last_id, stored_at_ms: write.now_ms },
        });
        write.session.run(ADVANCE, &[&last_id]).await.map(drop)
    }
}

/// Keeps other transactions from changing items and sites until this one ends. Returns the id after which the next
/// change follows.
pub async fn lock(write: &mut Write) -> Result<i64, DatabaseError> {
    #[derive(Deserialize)]
    struct LockRow {
        last: i64,
        last_late: i64,
        has_erased: bool,
        indexed_until_ms: i64,
        is_restored: bool,
    }
    let row = write.session.run(LOCK, &[]).await?.first()?;
    let LockRow { last, last_late, has_erased, indexed_until_ms, is_restored } =
        row.ok_or_else(|| DatabaseError::Unavailable("the table change_ids has lost its row".into()))?;
    write.has_erased = has_erased;
    write.indexed_until_ms = indexed_until_ms;
    if !is_restored {
        return Ok(last.max(last_late));
    }
    let age_ms = stored_at_ms(&mut write.session, last).await?.map_or(0, |at_ms| write.now_ms - at_ms);
    Ok(last.max(last_late) + RESTORE_GAP + age_ms.max(0))
}

/// Returns when a change was stored, even if it is erased; none if there is no such change.
pub(crate) async fn stored_at_ms(session: &mut Session, id: i64) -> Result<Option<i64>, DatabaseError> {
    let select = "SELECT stored_at_ms FROM changes WHERE id = $1 UNION ALL SELECT stored_at_ms FROM erased_changes WHERE id = $1";
    session.run(select, &[&id]).await?.value()
}

/// Returns a page of the changes of an item before this one, the latest first.
pub async fn before(session: &mut Session, change: &Change) -> Result<Vec<Change>, DatabaseError> {
    let query = ChangeQuery { item: Some(change.item_id.clone()), ..ChangeQuery::default() };
    let last_id = change.id - 1;
    let page = between(session, &query, 0, last_id, First::Latest, EARLIER_MAX, Weight::PAGE_MAX).await?;
    Ok(page.rows)
}

/// Returns the changes with these ids, the oldest first, as many as fit into the weight `max`.
pub(crate) async fn with_ids(write: &mut Write, ids: &[i64], max: Weight) -> Result<FirstRows<Change>, DatabaseError> {
    let values = Values::new(&[&value::keys(ids.iter())?])?;
    read(&mut write.session, WITH_IDS.to_owned(), values, max).await
}

/// Returns which changes are stored.
pub async fn bounds(session: &mut Session) -> Result<Bounds, DatabaseError> {
    Ok(session
        .run("SELECT deleted, last, deleted_late, last_late FROM change_ids", &[])
        .await?
        .first()?
        .unwrap_or_default())
}

/// Returns changes of a selection whose ids are above `after` and at most `last`, as many as fit into the weight `max`.
pub async fn between(
    session: &mut Session,
    query: &ChangeQuery,
    after: i64,
    last: i64,
    first: First,
    limit: u32,
    max: Weight,
) -> Result<FirstRows<Change>, DatabaseError> {
    read(session, select(query, first), values(query, after, last, limit as usize)?, max).await
}

/// Returns the statement of [`between`].
pub(super) fn select(ChangeQuery { site, kind, item, .. }: &ChangeQuery, first: First) -> String {
    let select = match (item, site, kind) {
        (Some(_), ..) => OF_ITEM,
        (None, Some(_), Some(_)) => OF_SITE_AND_KIND,
        (None, Some(_), None) => OF_SITE,
        (None, None, Some(ChangeKind::Changed)) => CHANGED,
        (None, None, Some(_)) => OF_KIND,
        (None, None, None) => OF_ALL,
    };
    select.replace("$ORDER", if first == First::Latest { "DESC" } else { "ASC" })
}

/// Returns the parameters of [`between`].
pub(super) fn values(query: &ChangeQuery, after: i64, last: i64, limit: usize) -> Result<Values, DatabaseError> {
    let site = query.site.as_deref().unwrap_or_default();
    let kind = query.kind.map(ChangeKind::name).unwrap_or_default();
    Values::new(&[&after, &last, &limit, &site, &kind, &query.item.as_deref()])
}

/// Runs a query for the columns of `changes`.
pub(crate) async fn read(
    session: &mut Session,
    select: String,
    values: Values,
    max: Weight,
) -> Result<FirstRows<Change>, DatabaseError> {
    let change = |ChangeRow { id, kind, item_id, site, at_ms, stored_at_ms, detail: values }| Change {
        id,
        kind,
        item_id,
        site,
        at_ms,
        stored_at_ms,
        values,
    };
    Ok(session.read_within(select, values, max).await?.map(change))
}
